//! The sources change while a program decides to refuse what it has read.

use settings::manager::{Engine, Setup};

use crate::fixtures::Directory;

#[tokio::test]
async fn a_refusal_leaves_no_error_if_the_repair_was_applied_meanwhile() {
    for is_repaired in [true, false] {
        let directory = Directory::with("port: 0");
        let setup = Setup { name: "app".into(), path: Some(directory.path()), ..Setup::default() };
        let engine = Engine::new(setup, ()).expect("an engine");
        let wrong = engine.read().await.expect("a candidate");
        directory.write("port: 1");
        let newer = engine.read().await.expect("a candidate");
        if is_repaired {
            let document = newer.document().clone();
            engine.accept(newer, document, ()).await.expect("accepted");
        }
        drop(wrong.refuse("port: must not be 0"));
        assert_eq!(engine.last_error().is_none(), is_repaired);
    }
}
