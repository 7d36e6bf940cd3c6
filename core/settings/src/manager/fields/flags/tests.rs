use super::*;
use crate::Document;

fn flags(options: &FlagOptions) -> Result<Vec<Flag>> {
    let json = r#"{"debug": false, "hosts": ["a"], "server": {"maxConns": 5, "name": "x"}, "pin": "1234",
        "db": {"password": "hunter2", "url": "postgres://me:hunter2@db"}, "api_key": "hunter2"}"#;
    flags_of_fields(&Field::of_defaults(Document::from_json(json).expect("JSON").nested()), options)
}

type FlagValues = Vec<(String, Value)>;

fn parse_flags(args: &[&'static str]) -> Result<(FlagValues, Vec<&'static str>)> {
    let flags = flags(&FlagOptions::new())?;
    let (given, rest) = split(&flags, args.iter().copied())?;
    Ok((given.into_iter().map(|(flag, value)| (flag.field.path.join("."), value.value())).collect(), rest))
}

#[test]
fn only_given_flags_have_values_and_the_other_arguments_keep_their_order() {
    let args = ["a", "--server.max-conns", "-10", "--debug", "b", "--help", "--pin=01=2", "--", "--server.name", "y"];
    let (values, rest) = parse_flags(&args).expect("valid");
    let expected = [("server.maxConns", Value::Int(-10)), ("debug", true.into()), ("pin", "01=2".into())];
    assert_eq!(values, expected.map(|(path, value)| (path.to_owned(), value)));
    assert_eq!(rest, ["a", "b", "--help", "--", "--server.name", "y"]);
    let (values, rest) = parse_flags(&["--debug=false", "--server.max_conns=1", "debug", "-debug"]).expect("valid");
    assert_eq!((values.len(), &values[0].1, rest), (2, &false.into(), vec!["debug", "-debug"]));
}

#[test]
fn an_error_names_the_flag_and_not_the_value() {
    for (args, flag) in [
        (&["--server.max-conns", "hunter2"][..], "--server.max-conns"),
        (&["--debug=hunter2"], "--debug"),
        (&["--hosts", "hunter2"], "--hosts"),
        (&["--server.name"], "--server.name"),
        (&["--server.name", "--debug"], "--server.name"),
    ] {
        let error = parse_flags(args).expect_err("invalid").to_string();
        assert!(error.contains(&format!(" {flag}: ")) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn the_help_has_descriptions_and_defaults_but_no_secrets() {
    let options = FlagOptions::new().describe("server.max_conns", "the most connections").secret("pin");
    let help = help(&flags(&options).expect("valid"));
    assert!(help.contains("  --server.max-conns INT  the most connections (default: 5)\n"), "{help}");
    assert!(help.contains("--db.password STRING\n") && !help.contains("hunter2") && !help.contains("1234"), "{help}");
    assert!(flags(&FlagOptions::new().secret("pim")).expect_err("misspelled").to_string().contains("pim"));
}

#[test]
fn a_duration_has_its_own_placeholder() {
    for default in ["30s", "1h30m0s", "5m", "0s", "PT5S", "P1D"] {
        assert_eq!(placeholder(Kind::of(&default.into())), "DURATION", "{default}");
    }
    for default in ["", "0", "512m", "P1", "PST", "localhost"] {
        assert_eq!(placeholder(Kind::of(&default.into())), "STRING", "{default}");
    }
}
