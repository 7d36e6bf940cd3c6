use super::Creation;

#[test]
fn an_answer_about_progress_holds_for_a_watch_only_if_it_cannot_be_from_before_its_creation() {
    let sent = Creation { earlier_progress_requests: 3, ..Creation::default() };
    assert!(!sent.is_covered_by(4, 200), "its events wait for the answer to its creation");
    let created = Creation { answered_at: Some(100), ..sent };
    assert!(!created.is_covered_by(3, 100));
    assert!(created.is_covered_by(4, 100) && created.is_covered_by(3, 101));
}
