//! A real shortage of threads affects the whole process, so the tests of C and Python cause it.

use std::sync::mpsc;

use super::*;

#[tokio::test]
async fn a_panic_of_the_work_is_an_error() {
    assert!(matches!(run(|| panic!("on purpose")).await, Err::<(), _>(Failure::Panicked)));
    assert_eq!(run(|| 7).await.unwrap(), 7);
}

#[test]
fn a_runtime_shuts_down_while_work_hangs() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let ((begin, begun), (release, released)) = (oneshot::channel(), mpsc::channel());
    runtime.spawn(run(move || {
        begin.send(()).unwrap();
        released.recv_timeout(Duration::from_secs(60))
    }));
    runtime.block_on(begun).unwrap();
    drop(runtime);
    release.send(()).expect("the work still waits");
}
