//! When the messages of a request stream are handed to h2.

use std::task::Waker;

use h2::client;
use http::Request;

use super::*;

#[tokio::test]
async fn a_single_message_is_passed_to_h2_before_the_connection_is_polled() {
    let (ours, _theirs) = tokio::io::duplex(1 << 16);
    let (mut requests, _connection) = client::handshake(ours).await.unwrap();
    let head = Request::post("http://etcd/etcdserverpb.KV/Put").body(()).unwrap();
    let (_response, stream) = requests.send_request(head, false).unwrap();
    let message = Body::new(http_body_util::Full::new(Bytes::from_static(b"put")));
    let mut upload = Upload::new(message, stream);
    let handed_over = Pin::new(&mut upload).poll(&mut Context::from_waker(Waker::noop()));
    assert!(matches!(handed_over, Poll::Ready(Ok(()))), "else it would need a task, and a write of its own");
}
