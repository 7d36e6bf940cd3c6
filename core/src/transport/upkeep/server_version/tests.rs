//! Which versions cause a warning.

use super::Version;

#[test]
fn versions_with_known_problems_are_recognised() {
    let affected = [
        "3.3.27", "3.4.21", "3.4.37", "3.5.0", "3.5.2", "3.5.5", "3.5.22", "3.6.0", "3.6.4", "2.3.8", "3.4.41",
        "3.5.27", "3.6.8",
    ];
    for text in affected {
        assert!(Version::parse(text).unwrap().problem().is_some(), "{text}");
    }
    for text in ["3.4.42", "3.5.28", "3.5.30", "3.6.9", "3.7.0", "3.7.3", "3.8.0-alpha.0", "4.0.0"] {
        assert!(Version::parse(text).unwrap().problem().is_none(), "{text}");
    }
}

#[test]
fn an_invalid_version_causes_no_warning() {
    assert_eq!(Version::parse("3.6.0-rc.2"), Some(Version(3, 6, 0)));
    for text in ["", "3", "3.5", "x.y.z", "3.5.", "3..1", "3.5.99999999999999999999", "Cluster version to be decided"] {
        assert_eq!(Version::parse(text), None, "{text}");
    }
}

#[test]
fn a_feature_is_relied_on_from_the_release_that_has_its_fix() {
    let features = |text| Version::parse(text).unwrap().features();
    for (before, fixed) in [("3.4.30", "3.4.31"), ("3.5.12", "3.5.13"), ("3.5.0", "3.6.0"), ("3.3.40", "4.0.0")] {
        assert!(!features(before).has_reliable_progress && features(fixed).has_reliable_progress, "{fixed}");
    }
    for (before, fixed) in [("3.4.35", "3.4.36"), ("3.5.17", "3.5.18")] {
        assert!(!features(before).keeps_compacted_delete && features(fixed).keeps_compacted_delete, "{fixed}");
    }
    for (before, fixed) in [("3.4.41", "3.4.42"), ("3.5.27", "3.5.28"), ("3.6.8", "3.6.9"), ("3.6.0", "3.7.0")] {
        assert!(!features(before).checks_nested_permissions && features(fixed).checks_nested_permissions, "{fixed}");
    }
    let survives = ["3.4.16", "3.5.0", "3.5.4", "3.5.6", "3.5.7"].map(|it| features(it).survives_cancelled_read_txn);
    assert_eq!(survives, [true, false, false, false, true]);
}
