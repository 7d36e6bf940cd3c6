//! Counts the tests in the output of cargo and the test harness.

use gocore_etcd_release::test_report::{Totals, VOID_ATTEMPT};

use super::failures::{Failures, failed_target};

/// The results of all test programs so far.
#[derive(Debug, Default)]
pub(super) struct Results {
    pub(super) totals: Totals,
    /// A line `name: reason` for each ignored test.
    pub(super) ignored: String,
    /// How often a test has failed during a stall of the machine.
    pub(super) void_attempts: usize,
    pub(super) failures: Failures,
}

impl Results {
    /// Reads the whole output of a command, which may have run several programs.
    pub(super) fn read<'a>(&mut self, output: impl IntoIterator<Item = &'a str>) {
        // Some tests run their program again, and its output may stand within theirs. Only the outermost one counts.
        let mut depth = 0_usize;
        let mut has_counted_failure = false;
        // For a program that crashes before it prints its result.
        let mut passed_so_far = 0;
        for line in output {
            self.failures.read_line(line);
            self.void_attempts += usize::from(line.contains(VOID_ATTEMPT));
            if line.starts_with("running ") && (line.ends_with(" test") || line.ends_with(" tests")) {
                depth += 1;
            } else if line.starts_with("test result: ") {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    let totals = Totals::parse(line);
                    has_counted_failure |= totals.failed > 0;
                    self.totals += totals;
                    passed_so_far = 0;
                }
            } else if failed_target(line).is_some() {
                // A program that has crashed is one failure.
                self.totals.failed += i64::from(!has_counted_failure);
                self.totals.passed += passed_so_far;
                (depth, has_counted_failure, passed_so_far) = (0, false, 0);
            } else if depth == 1 && line.starts_with("test ") && line.ends_with(" ... ok") {
                passed_so_far += 1;
            } else if let Some((name, why)) = line.strip_prefix("test ").and_then(|it| it.split_once(" ... ignored, "))
            {
                self.ignored += &format!("{name}: {why}\n");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_test_counts_once_and_a_crash_is_a_failure() {
        let output = "\
running 4 tests
void attempt 1 of one, because etcd or the machine has stalled for 1.1s: late
test one ... ok
test long::one ... ignored, takes long
---- runs_itself stdout ----
running 1 test
test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured; 3 filtered out
test result: FAILED. 2 passed; 1 failed; 1 ignored; 0 measured; 0 filtered out
error: test failed, to rerun pass `--test first`
running 9 tests
test before_the_crash ... ok
error: test failed, to rerun pass `--test crashes`
running 5 tests
test result: ok. 5 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out";
        let mut results = Results::default();
        results.read(output.lines());
        assert_eq!(results.totals.to_string(), "8 passed, 2 failed, 1 skipped");
        assert_eq!(results.void_attempts, 1);
        assert_eq!(results.ignored, "long::one: takes long\n");
    }
}
