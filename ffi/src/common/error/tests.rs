use super::*;

#[test]
fn the_status_numbers_and_names_are_those_of_the_core() {
    for kind in ErrorKind::ALL {
        assert_eq!(Status::from(kind) as i32, kind as i32, "{kind:?}");
        assert_eq!(status_name(kind as i32).to_str(), Ok(kind.as_str()), "{kind:?}");
    }
    assert_eq!(status_name(ErrorKind::ALL.len() as i32 + 1), c"unknown status");
    assert_eq!(status_name(-1), c"unknown status");
}
