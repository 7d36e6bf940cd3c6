use super::{Line, Table};
use crate::rows::{Kind, ROWS};

/// The indexes of the two sides that a line compares: this library and the Go package.
const OURS: usize = 0;
const GO: usize = 1;

fn tables() -> [Table; 2] {
    [false, true].map(|markdown| Table { environment: "here".to_owned(), other: "Go", markdown })
}

#[test]
fn a_row_that_failed_after_measuring_keeps_its_measurements_and_says_so() {
    let row = ROWS.iter().find(|row| row.kind == Kind::Registrations).expect("there is one");
    let mut lines: Vec<_> = row.lines.iter().map(Line::new).collect();
    for line in &mut lines {
        line.add(OURS, vec![0.002]);
        line.add(GO, vec![0.004]);
    }
    for table in tables() {
        let text = table.row(&lines, &["round 1: not all instances were deregistered: why".to_owned()]);
        assert_eq!(text.lines().count(), lines.len() + 1, "{text}");
        assert!(text.contains("0.50") && text.contains("not all instances were deregistered: why"), "{text}");
    }
}

#[test]
fn a_row_that_could_not_be_measured_says_why() {
    for table in tables() {
        let text = table.failed(&ROWS[0], "the Go package: panic: no");
        assert!(text.contains("get: not measured: the Go package: panic: no"), "{text}");
        assert_eq!(text.lines().count(), 1, "{text}");
    }
}
