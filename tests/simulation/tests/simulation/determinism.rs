//! A seed repeats a run exactly: every message, at the same time.

use gocore_etcd_simulation::log::Detail;
use gocore_etcd_simulation::scenarios;
use gocore_etcd_simulation::world::Options;

#[test]
fn a_seed_repeats_every_message() {
    for scenario in scenarios::ALL {
        for seed in 0..10 {
            let run = |detail| scenario.run(&Options { seed, detail, ..Default::default() });
            let (first, second) = (run(Detail::Messages), run(Detail::Messages));
            for (first, second) in first.log.lines.iter().zip(&second.log.lines) {
                assert_eq!(first, second, "{} with seed {seed}", scenario.name);
            }
            assert_eq!(first, second, "{} with seed {seed}", scenario.name);
            assert_eq!(run(Detail::Checksum).log.checksum, first.log.checksum, "recording changes nothing");
        }
    }
}
