//! Watches that leave out puts or deletes.

use gocore_etcd_core::{Change, ErrorKind, Op, Range, Txn, WatchOptions, WatchUpdate};
use gocore_etcd_tests::Server;
use gocore_etcd_tests::fixtures::client_of;

use crate::next;

#[tokio::test]
async fn a_watch_leaves_out_puts_or_deletes_and_revisions_that_have_nothing_else() {
    let server = Server::plain().await;
    let kv = client_of(&server).await.kv();
    let first = kv.put("/w/a", "").await.expect("put");
    kv.commit(Txn::new().then(Op::delete("/w/a")).then(Op::put("/w/b", ""))).await.expect("commit");
    kv.delete("/w/b").await.expect("delete");
    kv.put("/w/c", "").await.expect("put");
    for prev_kv in [false, true] {
        let options = WatchOptions::new().start_revision(first).prev_kv(prev_kv);
        for (options, is_put, revision_offsets) in
            [(options.no_delete(true), true, &[0, 1, 3][..]), (options.no_put(true), false, &[1, 2])]
        {
            let mut watch = kv.watch_with(Range::prefix("/w/"), options).expect("watch");
            for wanted in revision_offsets {
                let WatchUpdate::Changes { revision, changes, .. } = next(&mut watch).await else { panic!("changes") };
                assert_eq!((revision - first, changes.len()), (*wanted, 1), "{options:?}");
                assert_eq!(matches!(changes[0], Change::Put(_) | Change::PutWithPrev { .. }), is_put);
            }
        }
    }
    let error = kv.watch_with("/w", WatchOptions::new().no_put(true).no_delete(true)).expect_err("nothing is left");
    assert!(error.kind() == ErrorKind::InvalidArgument && error.to_string().contains("no_put"), "{error}");
}
