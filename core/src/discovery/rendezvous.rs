//! Chooses an instance for a key, by weighted rendezvous hashing. No I/O.
//!
//! Each instance draws a number `u` between 0 and 1 from the key and its id. Its score is `ln(u) / weight`. The highest
//! score wins, and of equal ones the last. Every process and version must make the same choice.

use std::hash::Hasher;

use siphasher::sip::SipHasher13;

use super::listed_instance::ListedInstance;

/// Far more than the rounding errors of a score, so that these never exclude a winner.
const ROUNDING_MARGIN: f64 = 1.0 + 1e-9;

/// What the scores need of some instances, in consecutive memory. Reading it from 10,000 instances would take longer
/// than hashing it, because they are not in the processor's cache.
#[derive(Debug, Default)]
pub(super) struct Entrants {
    ids: Vec<u8>,
    /// The length of each id, and the weight, which is above 0.
    lens_and_weights: Vec<(usize, f64)>,
}

impl Entrants {
    pub(super) fn new<'a>(instances: impl Iterator<Item = &'a ListedInstance>, is_weighted: bool) -> Self {
        let mut ids = Vec::new();
        let add = |instance: &ListedInstance| {
            ids.extend_from_slice(instance.id.as_bytes());
            (instance.id.len(), if is_weighted { instance.weight() } else { 1.0 })
        };
        let lens_and_weights = instances.map(add).collect();
        ids.shrink_to_fit();
        Self { ids, lens_and_weights }
    }

    /// How many bytes it has allocated.
    pub(super) fn size(&self) -> usize {
        self.ids.len() + size_of_val(self.lens_and_weights.as_slice())
    }
}

/// The search for the instance of one key.
pub(super) struct Contest<T> {
    after_key: SipHasher13,
    best: Option<T>,
    best_score: f64,
}

impl<T> Contest<T> {
    pub(super) fn new(key: &str) -> Self {
        let mut after_key = SipHasher13::new();
        after_key.write(key.as_bytes());
        after_key.write(b"\0");
        Self { after_key, best: None, best_score: f64::NEG_INFINITY }
    }

    /// `if_usable` gets the index of an entrant that would take the lead, and returns None to pass it over.
    pub(super) fn enter(&mut self, entrants: &Entrants, if_usable: impl Fn(usize) -> Option<T>) {
        let after_key = self.after_key;
        let mut rest = entrants.ids.as_slice();
        for (index, &(len, weight)) in entrants.lens_and_weights.iter().enumerate() {
            let id;
            (id, rest) = rest.split_at(len);
            let mut hasher = after_key;
            hasher.write(id);
            let drawn = to_unit_interval(hasher.finish());
            // `ln(u)` is at most `u - 1`. That excludes nearly all instances without a logarithm.
            if drawn - 1.0 < self.best_score * weight * ROUNDING_MARGIN {
                continue;
            }
            let score = drawn.max(f64::MIN_POSITIVE).ln() / weight;
            if score >= self.best_score
                && let Some(usable) = if_usable(index)
            {
                self.best = Some(usable);
                self.best_score = score;
            }
        }
    }

    pub(super) fn winner(self) -> Option<T> {
        self.best
    }
}

/// Maps a number to the interval [0, 1), using its upper 53 bits, the precision of an `f64`.
pub(super) fn to_unit_interval(number: u64) -> f64 {
    (number >> 11) as f64 / (1_u64 << 53) as f64
}
