//! Compares names that may differ by one slip of the hand. No I/O.

use crate::manager::fields::variable_names::split_camel_case;

/// Whether two names differ by one slip: a letter more, another letter, or two letters exchanged. Names that differ in
/// a digit or in a short word, as `node-a` and `node-b` or `host` and `post` do, are usually meant.
pub(super) fn is_typo(one: &str, other: &str) -> bool {
    let words = |name: &str| Vec::from_iter(split_camel_case(name).to_lowercase().split('_').map(str::to_owned));
    let (ones, others) = (words(one), words(other));
    let mut differing = ones.iter().zip(&others).filter(|(one, other)| one != other);
    let pair = match (differing.next(), differing.next()) {
        (Some((one, other)), None) if ones.len() == others.len() => [one.clone(), other.clone()],
        _ if ones.len().min(others.len()) == 1 => [ones.concat(), others.concat()],
        _ => return false,
    };
    let [one, other] = pair.map(|word| Vec::from_iter(word.chars()));
    let start = one.iter().zip(&other).take_while(|(one, other)| one == other).count();
    let end = one[start..].iter().rev().zip(other[start..].iter().rev()).take_while(|(a, b)| a == b).count();
    let length = one.len().max(other.len());
    match (&one[start..one.len() - end], &other[start..other.len() - end]) {
        ([more], []) | ([], [more]) => more.is_alphabetic() && length >= 4 && ones.len() == others.len(),
        ([a], [b]) => a.is_alphabetic() && b.is_alphabetic() && length >= 5,
        ([a, b], [c, d]) => (a, b) == (d, c) && a.is_alphabetic() && b.is_alphabetic() && length >= 3,
        _ => false,
    }
}

/// A summary of the letters and digits of a name. It rules out most pairs of names in a few instructions.
#[derive(Clone, Copy, Default)]
pub(super) struct Outline {
    letters: usize,
    /// One bit for each letter from `a` to `z`, and one for all others.
    alphabet: u32,
    /// A hash of the digits.
    digits: u32,
}

impl Outline {
    pub(super) fn of(name: &str) -> Self {
        Self::default().followed_by(name)
    }

    pub(super) fn followed_by(mut self, name: &str) -> Self {
        for c in name.chars() {
            if c.is_ascii_digit() {
                self.digits = self.digits.wrapping_mul(31).wrapping_add(c.into());
            } else if c.is_alphabetic() {
                self.letters += 1;
                self.alphabet |= 1 << (u32::from(c.to_ascii_lowercase()) - u32::from('a')).min(26);
            }
        }
        self
    }

    /// False only if the names neither have the same letters and digits, nor differ by one slip.
    pub(super) fn is_near(self, other: Self) -> bool {
        self.digits == other.digits
            && self.letters.abs_diff(other.letters) <= 1
            && (self.alphabet ^ other.alphabet).count_ones() <= 2
    }
}

#[test]
fn a_slip_is_one_letter_of_a_word_that_is_not_short() {
    for (one, other) in
        [("wokers", "workers"), ("max_cons", "maxConns"), ("prot", "port"), ("timeoot", "timeout"), ("größe", "gröse")]
    {
        assert!(is_typo(one, other) && is_typo(other, one), "{one}");
        assert!(Outline::of(one).is_near(Outline::of(other)), "{one}");
    }
    for (one, other) in [
        ("host", "post"),
        ("node_a", "node_b"),
        ("worker1", "worker2"),
        ("ipv", "ipv4"),
        ("min_size", "max_size"),
        ("a", "a"),
        ("", "_"),
    ] {
        assert!(!is_typo(one, other) && !is_typo(other, one), "{one}");
    }
}
