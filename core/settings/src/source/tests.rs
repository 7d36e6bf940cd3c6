use futures_util::future::{BoxFuture, FutureExt};
use proptest::prelude::*;

use super::{Source, SourceWatch, changed_paths};
use crate::{Document, Map};
use common::error::{ErrorKind, Result};

struct LoadsOnly;

impl Source for LoadsOnly {
    fn name(&self) -> &str {
        "defaults"
    }

    fn load(&self) -> BoxFuture<'_, Result<Document>> {
        async { Ok(Document::default()) }.boxed()
    }
}

#[tokio::test]
async fn a_source_that_only_loads_refuses_saving_and_watching() {
    let source: Box<dyn Source> = Box::new(LoadsOnly);
    let document = source.load().await.unwrap();
    let watch = source.watch().map(|_: Box<dyn SourceWatch>| ());
    for (error, kind) in [
        (source.save(&document).await.unwrap_err(), ErrorKind::ReadOnly),
        (source.save_if(&document, 0).await.unwrap_err(), ErrorKind::Unsupported),
        (watch.unwrap_err(), ErrorKind::Unsupported),
    ] {
        assert_eq!(error.kind(), kind, "{error}");
        assert_eq!(error.key(), Some("defaults"), "{error}");
    }
}

fn any_flat_map() -> impl Strategy<Value = Map> {
    prop::collection::btree_map("[a-c]", (0..3i64).prop_map_into(), 0..4)
}

proptest! {
    #[test]
    fn changed_paths_are_those_whose_values_differ(before in any_flat_map(), after in any_flat_map()) {
        let changed = changed_paths(&before, &after);
        prop_assert!(changed.is_sorted());
        for path in ["a", "b", "c"].map(str::to_owned) {
            prop_assert_eq!(changed.contains(&path), before.get(&path) != after.get(&path));
        }
    }
}
