use super::*;

#[test]
fn an_address_is_used_only_if_both_ids_are_those_of_the_list() {
    let ids = |cluster_id, member_id| PbResponseHeader { cluster_id, member_id, ..PbResponseHeader::default() };
    let [first, second] = ["a:1", "b:1"].map(|address| Address::parse(address, false).unwrap());
    let addresses = [(first, vec![1]), (second.clone(), vec![2])].into();
    let advertised = AdvertisedAddresses { sender: ids(7, 1), addresses, has_several_members: true };
    assert!(advertised.is_listed_at(&second, &ids(7, 2)));
    for other in [ids(7, 1), ids(7, 3), ids(7, 0), ids(8, 2), ids(0, 2), ids(0, 0)] {
        assert!(!advertised.is_listed_at(&second, &other), "{other:?}");
    }
}
