use proptest::prelude::*;

use super::*;

#[test]
fn durations_have_the_notation_of_go() {
    for (text, nanoseconds) in
        [("0s", 0), ("10s", 10_000_000_000), ("1m30.5s", 90_500_000_000), ("-1.5ms", -1_500_000), ("1µs", 1_000)]
    {
        assert_eq!((parse_duration(text), format_duration(nanoseconds).as_str()), (Some(nanoseconds), text));
    }
    for text in ["1h30m", "1h30m0s", "1.5h", "+90m", ".5h60m"] {
        assert_eq!(parse_duration(text).map(format_duration).as_deref(), Some("1h30m0s"), "{text}");
    }
    for text in ["", "-", "30", "s", ".s", "1.2.3s", "1d", "1h30", "1h 30m", "--1s", &format!("{}h", "9".repeat(38))] {
        assert_eq!(parse_duration(text), None, "{text}");
    }
}

proptest! {
    #[test]
    fn what_is_formatted_is_parsed_again(nanoseconds: i64, shift in 0..63) {
        let nanoseconds = i128::from(nanoseconds >> shift);
        prop_assert_eq!(parse_duration(&format_duration(nanoseconds)), Some(nanoseconds));
    }
}
