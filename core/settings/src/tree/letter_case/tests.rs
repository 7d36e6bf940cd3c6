use super::*;

fn capitals() -> impl Iterator<Item = (char, char)> {
    (char::MIN..=char::MAX).map(|c| (c, lower_char(c))).filter(|(c, lower)| c != lower)
}

/// The figures are those of `simple_lowercase` in icu_casemap 2.4, with which version 0.4 made its keys.
#[test]
fn every_code_point_has_the_lower_case_of_stored_keys() {
    let add = |sum: u64, (c, lower)| sum.wrapping_mul(1_000_003).wrapping_add(u64::from(c) << 32 | u64::from(lower));
    assert_eq!((capitals().count(), capitals().fold(0, add)), (1508, 0x5db2_598e_5c49_551f));
    assert_eq!(lower("İΟΔΟΣẞ\u{a7dd}"), "iοδοσß\u{277}");
}

#[test]
fn the_standard_library_agrees_on_the_letters_that_it_knows() {
    for (c, lower) in capitals().filter(|(c, _)| !c.to_lowercase().eq([*c])) {
        assert_eq!(c.to_lowercase().next(), Some(lower), "{c:?}");
    }
}
