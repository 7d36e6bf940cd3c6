use std::io::{Read, Write};
use std::net::TcpListener;

use super::*;

/// A connected socket, a copy of its descriptor as a forked child has it, and the server's end.
async fn connection_with_copy() -> (Socket, socket2::Socket, std::net::TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let socket = Socket::connect(listener.local_addr().expect("its address")).await.expect("connect");
    let copy = SockRef::from(&socket.stream).try_clone().expect("a copy");
    let (server, _) = listener.accept().expect("accept");
    server.set_read_timeout(Some(std::time::Duration::from_secs(30))).expect("a timeout");
    (socket, copy, server)
}

#[tokio::test]
async fn dropping_a_socket_ends_the_connection_although_a_copy_is_open() {
    let (socket, _copy, mut server) = connection_with_copy().await;
    drop(socket);
    assert_eq!(server.read(&mut [0]).expect("the end of the stream"), 0);
}

#[tokio::test]
async fn dropping_the_socket_of_another_process_leaves_the_connection_open() {
    let (mut socket, mut copy, mut server) = connection_with_copy().await;
    socket.opened_by += 1;
    drop(socket);
    copy.write_all(b"x").expect("write");
    assert_eq!(server.read(&mut [0]).expect("a byte"), 1);
}
