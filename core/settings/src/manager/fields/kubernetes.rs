//! Recognizes the environment variables that Kubernetes sets in each pod for the services of its namespace. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};

/// The services, by what the names of their variables begin with.
pub(super) struct Services<'a>(BTreeSet<&'a str>);

impl<'a> Services<'a> {
    /// `BILLING_PORT_80_TCP` proves a service, also if the pod overrides `BILLING_PORT`.
    pub(super) fn of(variables: &'a BTreeMap<String, OsString>) -> Self {
        let links = variables.iter().filter(|(_, value)| is_link(value));
        let services = links.filter_map(|(name, _)| Some(name.rsplit_once("_PORT")?.0));
        Self(services.filter(|service| variables.contains_key(&format!("{service}_SERVICE_HOST"))).collect())
    }

    /// Whether Kubernetes has set this variable.
    pub(super) fn has_variable(&self, name: &str, value: &OsStr) -> bool {
        name.match_indices('_').filter(|(at, _)| self.0.contains(&name[..*at])).any(|(at, _)| {
            match Vec::from_iter(name[at + 1..].split('_'))[..] {
                ["SERVICE", "HOST"] | ["SERVICE", "PORT", ..] => true,
                ["PORT"] => is_link(value),
                ["PORT", port, "TCP" | "UDP" | "SCTP", ..] => port.parse::<u16>().is_ok(),
                _ => false,
            }
        })
    }
}

pub(super) fn is_link(value: &OsStr) -> bool {
    ["tcp://", "udp://", "sctp://"].iter().any(|scheme| value.as_encoded_bytes().starts_with(scheme.as_bytes()))
}
