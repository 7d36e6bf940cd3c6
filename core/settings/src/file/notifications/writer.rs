//! Tells from the events of a file whether a program is writing it, and whether its close can be expected. No I/O.

/// What has happened to a file. Only Linux tells more than `Changed`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(any(target_os = "linux", test)), expect(dead_code))]
pub(super) enum Action {
    Opened,
    ClosedByReader,
    Written,
    /// Closed by a writer, created, renamed or removed.
    Finished,
    /// Anything else, such as a new mode.
    Changed,
}

/// What is known of a program that writes the file. Opens are not counted, because the system merges equal events.
#[derive(Clone, Copy, Default)]
pub(in crate::file) struct Writer {
    /// Grows with each write.
    pub(in crate::file) write_count: u64,
    /// Whether the file was written, and not closed or replaced since.
    pub(in crate::file) is_unfinished: bool,
    /// Whether an open is newer than the last close.
    is_open: bool,
    was_open_at_write: bool,
}

impl Writer {
    /// Whether a close will follow the write. None does after `truncate`, or an edit on the host of Docker Desktop.
    /// The open may come second: on older kernels, it does for `>`.
    pub(in crate::file) fn has_opened(self) -> bool {
        self.was_open_at_write || self.is_open
    }

    pub(super) fn note(&mut self, action: Action) {
        match action {
            Action::Opened => self.is_open = true,
            Action::ClosedByReader => self.is_open = false,
            Action::Written => {
                self.write_count += 1;
                self.is_unfinished = true;
                self.was_open_at_write = self.has_opened();
            }
            Action::Finished => *self = Self { write_count: self.write_count, ..Self::default() },
            Action::Changed => {}
        }
    }
}

#[test]
fn a_close_is_expected_only_of_a_writer_that_was_seen_to_open_the_file() {
    use Action::{Changed, ClosedByReader, Finished, Opened, Written};

    for (actions, is_expected) in [
        (&[Opened, Written][..], true),
        (&[Written, Opened], true),
        (&[Opened, Written, Opened, ClosedByReader, Written], true),
        (&[Changed, Written], false),
        (&[Opened, Opened, ClosedByReader, Written], false),
        (&[Written, Opened, ClosedByReader], false),
        (&[Opened, Written, Finished, Written], false),
    ] {
        let mut writer = Writer::default();
        actions.iter().for_each(|action| writer.note(*action));
        assert!(writer.is_unfinished, "{actions:?}");
        assert_eq!(writer.has_opened(), is_expected, "{actions:?}");
    }
}
