//! Each function of the header says what a caller must know, and does not repeat the rules of the opening comment.

use std::collections::BTreeSet;

use crate::fixtures::root;
use crate::header::header;
use crate::parse::{Function, Header, TypedName};

/// What a function's documentation says under a heading, up to the next one.
fn section<'a>(function: &'a Function, heading: &str) -> Option<&'a str> {
    let (_, rest) = function.doc.split_once(&format!(" {heading}: "))?;
    let end = ["Ownership: ", "Threads: ", "Errors: "].iter().filter_map(|next| rest.find(next)).min();
    Some(rest[..end.unwrap_or(rest.len())].trim())
}

fn required_section<'a>(function: &'a Function, heading: &str) -> &'a str {
    section(function, heading).unwrap_or_else(|| panic!("{}: no section {heading}", function.name))
}

fn can_fail(function: &Function) -> bool {
    function.parameters.last().is_some_and(|last| last.name == "err")
}

/// Whether the function must have all three sections. The opening comment has the contract of the other functions.
fn has_own_contract(function: &Function) -> bool {
    can_fail(function) && function.blocking_form().is_none()
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && c != '_')
}

/// Whether a word has the form of a status, such as DEADLINE_EXCEEDED.
fn looks_like_a_status(word: &str) -> bool {
    let is_upper_case = word.len() > 4 && word.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    is_upper_case && !word.starts_with("GOCORE_")
}

#[test]
fn each_function_says_who_owns_what_and_that_the_caller_frees_its_outputs() {
    let header = Header::new(header());
    for function in &header.functions {
        if function.returns.ends_with('*') || has_own_contract(function) {
            required_section(function, "Ownership");
        }
        let outputs = function.parameters.iter().filter(|one| one.output_type().is_some_and(|ty| ty.ends_with('*')));
        // The arguments of `main` remain owned by the caller.
        let outputs = outputs.filter(|one| one.name != "argv");
        // The opening comment says who frees the error of an `_async` function.
        let outputs = outputs.filter(|one| one.name != "err" || has_own_contract(function));
        for TypedName { name, .. } in outputs {
            // The parser removes the `*` of an output parameter together with the asterisks of the C comment.
            let ownership = required_section(function, "Ownership");
            let caller_frees = ownership.split("the caller frees").nth(1).unwrap_or_default();
            assert!(caller_frees.contains(&format!("` {name}`")), "{}: who frees {name}: {ownership}", function.name);
        }
        if has_own_contract(function) && function.parameters.iter().any(|one| one.name == "user_free") {
            assert!(
                required_section(function, "Ownership").contains("`user_data` is freed by `user_free`"),
                "{}",
                function.name
            );
        }
        if function.name.ends_with("_free") {
            assert!(function.doc.contains("NULL is allowed"), "{}", function.name);
        }
    }
}

/// The rule at the beginning of the header: a function blocks if it has a timeout and no callback, or if it connects.
/// The timeout of stopping jobs is its wait.
#[test]
fn exactly_the_functions_block_that_say_so() {
    let header = Header::new(header());
    let mut blocking = 0;
    for function in &header.functions {
        let threads = section(function, "Threads").unwrap_or_default();
        let has = |name: &str| function.parameters.iter().any(|one| one.name == name);
        let blocks = ((has("timeout_ms") || has("wait_ms")) && !has("callback"))
            || function.name == "gocore_etcd_client_connect";
        assert_eq!(threads.contains("blocks"), blocks, "{}: {threads}", function.name);
        assert!(!(blocks && threads.contains("never waits")), "{}: {threads}", function.name);
        let says_no_wait = threads.contains("never waits") || threads.contains("waits only for the first read");
        assert!(blocks || !has_own_contract(function) || says_no_wait, "{}: {threads}", function.name);
        let documented = function.doc.contains("`timeout_ms`") || function.doc.contains("parameters are those of");
        let needs_it = has("timeout_ms") && has_own_contract(function);
        assert!(documented || !needs_it, "{}: what its timeout means", function.name);
        blocking += usize::from(blocks);
    }
    assert!(blocking > 15, "{blocking} functions block");
}

#[test]
fn each_function_says_with_which_status_it_fails() {
    let header = Header::new(header());
    for function in &header.functions {
        let errors = section(function, "Errors").unwrap_or_default();
        assert!(can_fail(function) || errors.is_empty(), "{} has no status: {errors}", function.name);
        for status in words(errors).filter(|word| looks_like_a_status(word)) {
            assert!(header.has_status(status), "{}: there is no {status}", function.name);
        }
        // A reference to the errors of any request, or of another function, is enough.
        let refers = errors.contains("those of any request") || words(errors).any(|word| header.has_function(word));
        let names_errors = refers || errors.contains("INVALID_ARGUMENT");
        assert!(names_errors || !has_own_contract(function), "{}: {errors}", function.name);
    }
}

#[test]
fn each_async_function_names_its_blocking_form_and_the_rules_for_its_callback() {
    let text = header();
    assert!(text.contains("\n * CALLS WITH A CALLBACK\n"));
    let header = Header::new(text);
    let mut checked = 0;
    for function in &header.functions {
        let Some(blocking) = function.blocking_form() else { continue };
        let Function { name, doc, .. } = function;
        assert!(header.has_function(blocking), "{name}");
        assert!(doc.starts_with(&format!("As {blocking}, with a callback that ")), "{name}: {doc}");
        assert!(doc.contains(" frees its ") && doc.contains("See CALLS WITH A CALLBACK."), "{name}: {doc}");
        checked += 1;
    }
    assert!(checked > 50, "{checked} functions were found");
}

#[test]
fn ownership_threads_and_errors_each_begin_a_line() {
    for line in header().lines() {
        let text = line.trim_start_matches([' ', '/', '*']);
        for label in ["Ownership:", "Threads:", "Errors:"] {
            assert!(text.rfind(label).is_none_or(|at| at == 0), "{line}");
        }
    }
}

#[test]
fn each_call_that_waits_has_an_async_form_or_the_manual_says_what_replaces_it() {
    let header = Header::new(header());
    let waits = |function: &&Function| {
        let threads = section(function, "Threads").unwrap_or_default();
        threads.contains("blocks") || threads.contains("never waits, except")
    };
    let waiting = header.functions.iter().filter(waits).map(|function| function.name.clone());
    let without_form: BTreeSet<_> = waiting.filter(|name| !header.has_function(&format!("{name}_async"))).collect();

    let page = std::fs::read_to_string(root().join("docs/reference/c-rules.md")).expect("the page");
    let table = page.split_once("| blocking call | in an event loop |\n|---|---|\n").expect("the table").1;
    let names = |cell: &str| -> Vec<_> {
        cell.split('`').filter_map(|code| code.strip_prefix('…')).map(|name| format!("gocore_etcd{name}")).collect()
    };
    let mut listed = BTreeSet::new();
    for row in table.lines().take_while(|line| line.starts_with('|')) {
        let (calls, replacement) = row.split_once(" | ").expect("two cells");
        listed.extend(names(calls));
        assert!(names(replacement).iter().all(|name| header.has_function(name)), "{row}");
    }
    assert_eq!(listed, without_form);
}
