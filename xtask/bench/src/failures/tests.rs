use std::fs;
use std::time::Duration;

use gocore_etcd_release::paths::workspace;

use super::libraries::{COLUMNS, Installed, Library, columns};
use super::situations::SITUATIONS;
use super::table::{self, Observation, Outcome};

fn seen(library: &'static str, text: &str, millis: u64) -> Observation {
    Observation { library, outcome: Outcome::timed(text, Duration::from_millis(millis)) }
}

#[test]
fn a_row_shows_each_outcome_with_its_libraries_runs_and_times() {
    let observations = [
        seen("gocore_etcd", "early by {}", 300),
        seen("gocore_etcd", "early by {}", 120),
        seen("go-core/etcd", "late by {}", 2010),
        seen("go-core/etcd", "early by {}", 10),
        seen("etcd3", "fails", 0),
        seen("aetcd", "fails", 0),
        seen("etcd3", "fails", 0),
        seen("aetcd", "waits", 0),
        seen("etcetra", "fails after {}", 2010),
        seen("etcd-client-py", "fails after {}", 1990),
    ];
    assert_eq!(
        table::row(&columns(false), "x", &observations),
        "| x | early by 0.12–0.30 s | in 1 of 2 runs: late by 2.0 s; in 1 of 2 runs: early by 0.01 s \
         | etcd3, aetcd in 1 of 2 runs: fails; aetcd in 1 of 2 runs: waits | fails after 2.0 s |\n"
    );
}

#[test]
fn the_manual_has_the_situations_and_the_versions_that_are_compared() {
    let page = fs::read_to_string(workspace().join("docs/reference/comparison.md")).unwrap();
    let (_, rows) = page.split_once(&table::head(&COLUMNS)).expect("the head of the table");
    let titles: Vec<_> = rows.lines().map_while(|row| row.strip_prefix("| ")?.split(" | ").next()).collect();
    assert_eq!(titles, SITUATIONS.map(|situation| situation.title));
    for library in COLUMNS.into_iter().flatten() {
        if let Library::Other(package, _) = library {
            let has_both =
                |line: &str| line.contains(package.name) && line.contains(&format!(" {} |", package.version));
            assert!(page.lines().any(has_both), "{} {}", package.name, package.version);
        }
    }
}

#[tokio::test]
async fn our_programs_catch_up_after_a_compaction() {
    let situation = SITUATIONS.iter().find(|situation| situation.title.contains("compacted")).unwrap();
    for library in [Library::Ours, Library::OursInCpp] {
        let ours = Installed::of(&library, None).unwrap();
        assert_eq!((situation.run)(&ours).await.unwrap().text, "catches up", "{}", library.name());
    }
}
