use super::*;

#[test]
fn the_message_has_the_operation_the_kind_the_key_and_the_flags() {
    let error = Error::new(ErrorKind::DeadlineExceeded, "lock.acquire")
        .with_key("/go-core/locks/a")
        .with_maybe_applied(true)
        .with_source(std::io::Error::other("no answer"));
    assert_eq!(
        error.to_string(),
        "lock.acquire: deadline exceeded key=/go-core/locks/a (retryable, may have been applied): no answer"
    );
}

#[test]
fn the_causes_of_an_error_follow_its_message_unless_it_quotes_them() {
    #[derive(Debug)]
    struct Context(&'static str, Box<dyn StdError>);
    impl fmt::Display for Context {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }
    }
    impl StdError for Context {
        fn source(&self) -> Option<&(dyn StdError + 'static)> {
            Some(&*self.1)
        }
    }
    let error = Context("no report", Box::new(Context("cannot write: no disk", "no disk".into())));
    assert_eq!(with_causes(&error), "no report: cannot write: no disk");
    let error = Context("no report", "cannot connect to postgres://shop:hunter2@db/shop".into());
    assert_eq!(with_causes(&error), "no report: ***");
}

#[test]
fn the_numbers_of_error_kinds_are_fixed_and_without_gap() {
    for (index, kind) in ErrorKind::ALL.iter().enumerate() {
        assert_eq!(*kind as i32, index as i32 + 1, "{kind}");
    }
}

#[test]
fn a_key_of_any_bytes_stays_one_short_line() {
    let error = Error::new(ErrorKind::Malformed, "kv.get").with_key([b'\n', 0xff].repeat(1000));
    let text = error.to_string();
    assert!(text.len() < 1500 && !text.contains('\n'), "{text}");
}

#[test]
fn different_binary_keys_look_different() {
    assert_eq!(printable(b"/\xc3\xa9\xfe\xc3\0"), r"/é\xfe\xc3\0");
    assert_eq!(printable(br"/\xfe"), r"/\\xfe");
    assert_eq!(printable(&[0xff; 201]), r"\xff".repeat(200) + "…");
}

#[test]
fn the_innermost_key_is_kept() {
    let error = Error::new(ErrorKind::Lost, "lock.put").with_key("inner").with_key_if_missing("outer");
    assert_eq!(error.key(), Some("inner"));
}

/// What `anyhow` and similar crates print: the error, then each source in the chain.
fn chain(error: &Error) -> Vec<String> {
    std::iter::successors(Some(error as &dyn StdError), |error| (*error).source()).map(ToString::to_string).collect()
}

#[test]
fn a_chain_of_causes_is_printed_with_each_cause_once() {
    #[derive(Debug)]
    struct ChainedError(&'static str, Option<Box<ChainedError>>);
    impl fmt::Display for ChainedError {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str(self.0)
        }
    }
    impl StdError for ChainedError {
        fn source(&self) -> Option<&(dyn StdError + 'static)> {
            self.1.as_deref().map(|cause| cause as _)
        }
    }
    let cause = ChainedError(
        "cannot read",
        Some(Box::new(ChainedError("disk full", Some(Box::new(ChainedError("too many logs", None)))))),
    );
    let inner = Error::new(ErrorKind::Malformed, "config.load").with_source(cause);
    assert_eq!(chain(&inner), ["config.load: malformed: cannot read", "disk full", "too many logs"]);
    let outer = Error::new(ErrorKind::Lost, "run").with_source(inner);
    assert_eq!(chain(&outer), ["run: lost: config.load: malformed: cannot read", "disk full", "too many logs"]);
}
