//! Detects addresses of service instances that other machines cannot connect to, such as `0.0.0.0:80` or `:80`.

use std::net::{IpAddr, Ipv6Addr};

/// Why no other machine can reach `address`, which is usually `host:port` or a URL. None if it may be right.
pub(super) fn why_unreachable(address: &str) -> Option<&'static str> {
    let (scheme, rest) = address.split_once("://").unwrap_or(("", address));
    // After a scheme, the host ends before the path. Without a host, as in `unix:///run/a.sock`, only the path matters.
    let authority = if scheme.is_empty() { rest } else { rest.split(['/', '?', '#']).next().unwrap_or(rest) };
    if authority.is_empty() || authority.starts_with('/') {
        return None;
    }
    let authority = authority.rsplit_once('@').map_or(authority, |(_, host)| host);
    let host = match authority.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or(rest),
        None if authority.parse::<Ipv6Addr>().is_ok() => authority,
        None => authority.rsplit_once(':').map_or(authority, |(host, _)| host),
    };
    if host.is_empty() || (host == authority && host.bytes().all(|byte| byte.is_ascii_digit())) {
        return Some("has no host");
    }
    let is_unspecified = host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_unspecified());
    is_unspecified.then_some("is one that servers only listen on")
}
