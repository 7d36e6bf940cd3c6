use super::*;
use common::error::ErrorKind;

#[test]
fn the_last_problem_is_reported_until_all_are_solved() {
    let mut problems = Problems::default();
    let last = |problems: &Problems| problems.last().map(|error| error.kind());
    problems.add(Problem::ConfigRefused, Error::new(ErrorKind::Malformed, "test"));
    problems.add(Problem::Source(1), Error::new(ErrorKind::Unavailable, "test"));
    assert_eq!(last(&problems), Some(ErrorKind::Unavailable));
    problems.add(Problem::ConfigRefused, Error::new(ErrorKind::InvalidArgument, "test"));
    assert_eq!(last(&problems), Some(ErrorKind::InvalidArgument));
    problems.remove(Problem::ConfigRefused);
    assert_eq!(last(&problems), Some(ErrorKind::Unavailable));
    problems.remove(Problem::Source(1));
    assert_eq!(last(&problems), None);
}
