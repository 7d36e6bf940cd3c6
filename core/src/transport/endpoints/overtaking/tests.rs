use super::*;

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

#[test]
fn slow_work_gets_four_times_as_long_as_a_later_answer() {
    assert_eq!((allowed_silence(ms(100)), silence_after_answer(ms(100))), (ms(400), ms(300)));
}

#[test]
fn a_new_connection_overtakes_if_it_is_quick_or_sixteen_times_as_fast() {
    assert!(has_connection_overtaken(ms(250), ms(500)) && !has_connection_overtaken(ms(251), ms(500)));
    assert!(has_connection_overtaken(ms(500), ms(8000)) && !has_connection_overtaken(ms(500), ms(7999)));
}

#[test]
fn the_head_start_of_a_renewal_grows_with_each_fourth_failure_up_to_a_limit() {
    let head_starts = [0, 3, 4, 64, u32::MAX].map(|failures| head_start_of_renewal(failures, ms(1)));
    assert_eq!(head_starts, [301, 301, 601, 5101, 5101].map(ms));
}
