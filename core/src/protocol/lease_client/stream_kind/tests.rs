use super::*;

#[test]
fn only_eight_leases_that_can_wait_for_a_move_share_the_socket() {
    for (purpose, min_ttl) in
        [(LeasePurpose::Registration, 15), (LeasePurpose::LockSession, 30), (LeasePurpose::UserKeys, 30)]
    {
        let kind = |ttl, few_count| StreamKind::of(purpose, Duration::from_secs(ttl), few_count);
        assert_eq!(kind(min_ttl, 7), StreamKind::Few);
        assert_eq!([kind(min_ttl - 1, 0), kind(min_ttl, 8)], [StreamKind::Many(purpose); 2]);
    }
}
