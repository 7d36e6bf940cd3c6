use std::fs::File;
use std::time::SystemTime;

use gocore_etcd_release::paths::workspace;

use super::*;

#[test]
fn every_mutation_applies() -> Result<()> {
    apply(&mut read(&workspace().join(CORE))?, table::ALL)
}

#[test]
fn the_error_names_each_mutation_that_does_not_apply() {
    let mutation = |name, file, old| Mutation { name, scenario: "", file, old, new: "MUTATED" };
    let mut core = Files::from([("src/a.rs".into(), b"once twice twice".to_vec())]);
    let mutations = [
        mutation("valid", "a.rs", "once"),
        mutation("ambiguous", "a.rs", "twice"),
        mutation("outdated", "a.rs", "never"),
        mutation("moved", "b.rs", "once"),
    ];
    let error = apply(&mut core, &mutations).expect_err("three do not apply").to_string();
    let expected = [
        r#"  ambiguous: core/src/a.rs: "twice" occurs 2 times instead of once"#,
        r#"  outdated: core/src/a.rs: "never" occurs 0 times instead of once"#,
        "  moved: core/src/b.rs: no such file",
    ];
    assert_eq!(error.lines().skip(1).collect::<Vec<_>>(), expected);
    assert_eq!(core[Path::new("src/a.rs")], br#"crate::simulation::is_mutated("valid") twice twice"#);
}

#[test]
fn only_files_that_differ_are_written() -> Result<()> {
    let copy = tempfile::tempdir()?;
    let files = |files: &[(&str, &str)]| files.iter().map(|&(path, content)| (path.into(), content.into())).collect();
    write(copy.path(), &files(&[("src/same.rs", "1"), ("src/changed.rs", "1"), ("src/removed.rs", "1")]))?;
    let same = File::open(copy.path().join("src/same.rs"))?;
    same.set_modified(SystemTime::UNIX_EPOCH)?;

    let newer = files(&[("src/same.rs", "1"), ("src/changed.rs", "2"), ("src/new/added.rs", "2")]);
    write(copy.path(), &newer)?;
    assert_eq!(read(copy.path())?, newer);
    assert_eq!(fs::metadata(copy.path().join("src/same.rs"))?.modified()?, SystemTime::UNIX_EPOCH);
    Ok(())
}
