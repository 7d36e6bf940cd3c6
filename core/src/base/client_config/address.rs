//! Parses endpoints: `host:port`, with or without a scheme, and nothing else.

use std::borrow::Cow;
use std::fmt;
use std::net::Ipv6Addr;

const LIST_ADVICE: &str = "a list of endpoints is written as host1:2379,host2:2379";

/// The address of a member. Displayed as `http://host:port` or `https://host:port`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Address {
    tls: bool,
    authority: String,
}

impl Address {
    pub(crate) fn is_tls(&self) -> bool {
        self.tls
    }

    /// `host:port`.
    pub(crate) fn authority(&self) -> &str {
        &self.authority
    }

    /// The host; an IPv6 address comes without its brackets.
    pub(crate) fn host(&self) -> &str {
        let host = self.authority.rsplit_once(':').map_or(&*self.authority, |(host, _)| host);
        host.trim_matches(['[', ']'])
    }

    /// Parses one endpoint. `default_tls` says whether an endpoint without a scheme uses TLS.
    pub(crate) fn parse(text: &str, default_tls: bool) -> Result<Self, String> {
        if text.is_empty() {
            return Err("the item is empty: remove it, or the separator beside it".to_string());
        }
        // The text before an @ may be a password, so it is neither accepted nor repeated in the message.
        if text.contains('@') {
            return Err("must not contain a user; user name and password are settings of their own".to_string());
        }
        check_list_notation(text)?;
        let (tls, authority) = match text.split_once("://") {
            None => (default_tls, text),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (false, rest),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => (true, rest),
            Some(_) => return Err("the scheme must be http or https".to_string()),
        };
        if authority.split_once("://").is_some_and(|(before, _)| !before.contains(['/', '?', '#'])) {
            return Err("has more than one scheme: write http:// or https:// only once".to_string());
        }
        let authority = authority.strip_suffix('/').unwrap_or(authority);
        if authority.contains(['/', '?', '#']) {
            return Err("must not contain a path, query or fragment".to_string());
        }
        // The colons of an IPv6 address start no port.
        let host_and_port = authority.rsplit_once(':').filter(|(_, port)| !port.ends_with(']'));
        let (host, port) = host_and_port.ok_or("the port is missing")?;
        check_host(host)?;
        check_port(port)?;
        Ok(Self { tls, authority: authority.to_ascii_lowercase() })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}", if self.tls { "https" } else { "http" }, self.authority)
    }
}

/// Refuses what remains of a list that is written as in JSON, in a shell or in etcdctl's help. The other checks would
/// blame the scheme or the host for it.
fn check_list_notation(text: &str) -> Result<(), String> {
    let problem = if text.contains(['"', '\'']) {
        "must not contain quotes"
    } else if text.contains(char::is_whitespace) {
        "must not contain spaces"
    } else if without_host_in_brackets(text).iter().any(|part| part.contains(['[', ']'])) {
        "brackets are only for an IPv6 address, as in [::1]:2379"
    } else {
        return Ok(());
    };
    Err(format!("{problem}; {LIST_ADVICE}"))
}

/// The text before and after a host in brackets, which is followed by a port or is an IPv6 address. Else all of it.
fn without_host_in_brackets(text: &str) -> [&str; 2] {
    let parts = text.rsplit_once('[').and_then(|(before, rest)| Some((before, rest.split_once(']')?)));
    match parts {
        Some((before, (host, after))) if after.starts_with(':') || host.parse::<Ipv6Addr>().is_ok() => [before, after],
        _ => [text, ""],
    }
}

fn check_host(host: &str) -> Result<(), String> {
    if let Some(inner) = host.strip_prefix('[') {
        let inner = inner.strip_suffix(']').ok_or("the bracket of the IPv6 address is not closed")?;
        return inner.parse::<Ipv6Addr>().map(drop).map_err(|_| "the host in brackets is not an IPv6 address".into());
    }
    match host {
        "" => Err("the host is missing".to_string()),
        _ if host.contains(':') => Err("an IPv6 address must be in brackets: [::1]:2379".to_string()),
        _ if host.len() > 253 => Err("the host is longer than 253 bytes".to_string()),
        _ if !host.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._".contains(&b)) => {
            Err("the host may contain letters, digits, '-', '.' and '_'".to_string())
        }
        _ => Ok(()),
    }
}

fn check_port(port: &str) -> Result<(), String> {
    match port.parse::<u16>() {
        Ok(1..) if port.bytes().all(|b| b.is_ascii_digit()) => Ok(()),
        _ if port.is_empty() => Err("the port is missing".to_string()),
        _ => Err("the port must be a number from 1 to 65535".to_string()),
    }
}

/// Parses all endpoints and returns the valid ones without duplicates. Adds what is wrong to `problems`.
pub(super) fn parse_all(endpoints: &[String], tls_is_set: bool, problems: &mut Vec<String>) -> Vec<Address> {
    if endpoints.is_empty() {
        problems.push("endpoints: must not be empty".to_string());
    }
    let mut addresses: Vec<Address> = Vec::with_capacity(endpoints.len());
    // One string may list several endpoints, with commas as in ETCDCTL_ENDPOINTS or with semicolons as in other
    // libraries. A string with an @ is not split: it is refused as a whole, and a password that contains a separator
    // must not be taken for an endpoint and printed.
    let indexed_endpoints = endpoints.iter().enumerate().flat_map(|(index, text)| {
        let parts = if text.contains('@') { vec![text.as_str()] } else { text.split([',', ';']).collect() };
        parts.into_iter().map(move |endpoint| (index, endpoint.trim()))
    });
    for (index, endpoint) in indexed_endpoints {
        match Address::parse(endpoint, tls_is_set) {
            Ok(address) if addresses.contains(&address) => {}
            Ok(address) => addresses.push(address),
            Err(why) => problems.push(format!("endpoints[{index}] {:?}: {why}", redacted(endpoint))),
        }
    }
    let has_http = addresses.iter().any(|address| !address.is_tls());
    if tls_is_set && has_http {
        problems.push("endpoints: TLS is set, but there is an http:// endpoint".to_string());
    } else if has_http && addresses.iter().any(Address::is_tls) {
        problems.push("endpoints: http:// and https:// must not be mixed".to_string());
    }
    addresses
}

/// An endpoint for messages: everything before an @ is replaced, because it may be a password.
pub(super) fn redacted(endpoint: &str) -> Cow<'_, str> {
    match endpoint.rsplit_once('@') {
        None => Cow::Borrowed(endpoint),
        Some((_, host)) => Cow::Owned(format!("***@{host}")),
    }
}
