use std::pin::pin;

use super::*;
use crate::document::DocumentExt;

fn options() -> CustomSourceOptions {
    CustomSourceOptions { name: "vault".into(), poll_interval: Duration::from_secs(60), ..Default::default() }
}

fn with_port(port: u16) -> Document {
    Document::from_json(&format!(r#"{{"port": {port}}}"#)).expect("JSON")
}

#[tokio::test(start_paused = true)]
async fn a_watch_reports_each_different_outcome_once() {
    let (source, requests) = CustomSource::new(options());
    let down = || Err((ErrorKind::Unavailable, "sealed".to_owned()));
    let answers = [Ok(with_port(1)), Ok(with_port(1)), down(), down(), Ok(with_port(1)), Ok(with_port(2))];
    let answering = requests.zip(stream::iter(answers));
    tokio::spawn(answering.for_each(async |(request, answer)| request.expect("a request").reply(answer)));
    let mut watch = source.watch().expect("it polls");
    assert_eq!(watch.next().await.expect("first").changed, ["port"]);
    assert_eq!(watch.next().await.expect_err("down").key(), Some("vault"));
    assert!(watch.next().await.expect("back").changed.is_empty());
    assert_eq!(watch.next().await.expect("changed").document, Some(with_port(2)));
}

#[tokio::test(start_paused = true)]
async fn a_request_without_an_answer_times_out_and_is_abandoned() {
    let (source, requests) = CustomSource::new(CustomSourceOptions { is_writable: true, ..options() });
    let error = source.save(&with_port(1)).await.expect_err("nobody answers");
    assert_eq!((error.kind(), error.maybe_applied()), (ErrorKind::DeadlineExceeded, true));
    let mut requests = pin!(requests);
    assert!(requests.next().await.expect("queued").expect("a request").is_abandoned());
    drop(source);
    assert!(requests.next().await.is_none());
}

#[test]
fn saved_json_keeps_the_text_of_numbers_and_lists_the_paths_whose_text_changes() {
    let write = |document: Document| {
        let mut changed = Vec::new();
        (json_as_written(&RawValue::Map((*document.raw()).clone()), "", &mut changed), changed)
    };
    let json = r#"{"a":[1.10,{},{"$$float":"inf"}],"id":123456789012345678901234567890,"s":"1.10"}"#;
    assert_eq!(write(Document::from_json(json).unwrap().with_texts_of_json(json)), (json.to_owned(), vec![]));
    let from_yaml = write(Document::from_yaml("{l: [NO], zip: 01234}").unwrap());
    assert_eq!(from_yaml, (r#"{"l":[false],"zip":668}"#.to_owned(), vec!["l.0".to_owned(), "zip".to_owned()]));
}
