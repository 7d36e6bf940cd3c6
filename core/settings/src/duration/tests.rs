use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::Document;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Settings {
    #[serde(with = "super")]
    timeout: Duration,
    #[serde(default, with = "super::option")]
    idle: Option<Duration>,
}

fn read(value: &str) -> Result<Duration, String> {
    let settings = Document::from_yaml(&format!("timeout: {value}")).unwrap().to::<Settings>();
    settings.map(|settings| settings.timeout).map_err(|error| error.to_string())
}

#[test]
fn every_duration_is_read_as_it_was_written() {
    for timeout in [Duration::ZERO, Duration::from_nanos(1500), Duration::from_secs(90), Duration::MAX] {
        for idle in [None, Some(timeout)] {
            let settings = Settings { timeout, idle };
            assert_eq!(Document::from_serialize(&settings).unwrap().to::<Settings>().unwrap(), settings);
        }
    }
}

#[test]
fn the_forms_of_go_and_of_serde_are_read() {
    for value in ["1m30s", "1.5m", "{secs: 90, nanos: 0}"] {
        assert_eq!(read(value), Ok(Duration::from_secs(90)), "{value}");
    }
    assert_eq!(read("0"), Ok(Duration::ZERO));
}

#[test]
fn a_number_without_a_unit_and_a_negative_duration_are_refused() {
    for value in ["30", "1.5", "-1ns", "-30s", "1m 30s", "99999999999999999999h"] {
        assert!(read(value).is_err_and(|why| why.contains("timeout") && why.contains("such as 30s")), "{value}");
    }
}

#[test]
fn the_refusal_of_a_string_for_a_plain_duration_names_this_module() {
    let refusal = |yaml| Document::from_yaml(yaml).unwrap().to::<BTreeMap<String, Duration>>().unwrap_err().to_string();
    assert!(refusal("timeout: 30s").contains("config::duration"), "{}", refusal("timeout: 30s"));
    assert!(!refusal("timeout: {secs: a, nanos: 0}").contains("config::duration"));
}
