//! Reads and compares the metrics of a server.

use std::collections::BTreeMap;
use std::ops::Sub;

/// The metrics of a server at one time, or the difference between two times.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Metrics {
    /// The value of each sample, by its name and labels as the server writes them.
    samples: BTreeMap<String, f64>,
}

impl Metrics {
    /// Parses the Prometheus text format.
    pub fn parse(text: &str) -> Metrics {
        let sample = |line: &str| {
            let (name, value) = line.rsplit_once(' ')?;
            Some((name.to_owned(), value.parse().ok()?))
        };
        Metrics { samples: text.lines().filter(|line| !line.starts_with('#')).filter_map(sample).collect() }
    }

    /// The value of one sample, with its labels as the server writes them; 0 if it does not exist.
    pub fn get(&self, sample: &str) -> f64 {
        self.samples.get(sample).copied().unwrap_or(0.0)
    }

    /// The sum of a metric over all labels.
    pub fn sum(&self, name: &str) -> f64 {
        self.samples_of(name).map(|(_, value)| value).sum()
    }

    /// The number of calls that the server has started, by method: `Put`, `Range`, `Txn`, `LeaseGrant`,
    /// `LeaseKeepAlive`, `Watch`… A stream counts once, when it is opened. Methods without calls are omitted, so a
    /// difference contains only what was called.
    pub fn requests(&self) -> BTreeMap<String, u64> {
        let mut requests = BTreeMap::new();
        for (labels, count) in self.samples_of("grpc_server_started_total") {
            if let (Some(method), true) = (label(labels, "grpc_method"), count != 0.0) {
                *requests.entry(method.to_owned()).or_default() += count as u64;
            }
        }
        requests
    }

    /// The methods with calls that have ended with another code than OK, each with that code.
    pub fn failed_requests(&self) -> Vec<(&str, &str)> {
        let ended = self.samples_of("grpc_server_handled_total").filter(|(_, count)| *count != 0.0);
        let ended = ended.filter_map(|(labels, _)| label(labels, "grpc_method").zip(label(labels, "grpc_code")));
        ended.filter(|(_, code)| *code != "OK").collect()
    }

    /// The number of calls of one method that have ended with this gRPC code.
    pub fn requests_ended_with(&self, method: &str, code: &str) -> u64 {
        let is_meant =
            |labels| (label(labels, "grpc_method"), label(labels, "grpc_code")) == (Some(method), Some(code));
        let ended = self.samples_of("grpc_server_handled_total").filter(|(labels, _)| is_meant(labels));
        ended.map(|(_, count)| count as u64).sum()
    }

    /// The number of calls of one method that the server has started.
    pub fn requests_of(&self, method: &str) -> u64 {
        self.requests().get(method).copied().unwrap_or(0)
    }

    /// The number of messages that the server has received on streams of one method, such as renewals for
    /// `LeaseKeepAlive`.
    pub fn messages_received_on(&self, method: &str) -> u64 {
        self.sum_for_method("grpc_server_msg_received_total", method)
    }

    /// The number of messages that the server has sent on streams of one method, such as events for `Watch`.
    pub fn messages_sent_on(&self, method: &str) -> u64 {
        self.sum_for_method("grpc_server_msg_sent_total", method)
    }

    fn sum_for_method(&self, name: &str, method: &str) -> u64 {
        self.samples_of(name)
            .filter(|(labels, _)| label(labels, "grpc_method") == Some(method))
            .map(|(_, count)| count as u64)
            .sum()
    }

    /// The number of committed raft proposals. Every write is one, and so is a refused transaction that contains a put.
    pub fn proposals(&self) -> u64 {
        self.get("etcd_server_proposals_committed_total") as u64
    }

    /// Whether this member is the leader.
    pub fn is_leader(&self) -> bool {
        self.get("etcd_server_is_leader") == 1.0
    }

    /// Whether this member knows a leader.
    pub fn has_leader(&self) -> bool {
        self.get("etcd_server_has_leader") == 1.0
    }

    /// The number of open watches.
    pub fn watchers(&self) -> u64 {
        self.get("etcd_debugging_mvcc_watcher_total") as u64
    }

    fn samples_of<'a>(&'a self, name: &'a str) -> impl Iterator<Item = (&'a str, f64)> {
        self.samples.iter().filter_map(move |(sample, value)| {
            let labels = sample.strip_prefix(name)?;
            (labels.is_empty() || labels.starts_with('{')).then_some((labels, *value))
        })
    }
}

/// The difference between two times.
impl Sub for &Metrics {
    type Output = Metrics;

    fn sub(self, earlier: &Metrics) -> Metrics {
        let delta = |(name, value): (&String, &f64)| (name.clone(), value - earlier.get(name));
        Metrics { samples: self.samples.iter().map(delta).collect() }
    }
}

fn label<'a>(labels: &'a str, name: &str) -> Option<&'a str> {
    labels.trim_matches(['{', '}']).split(',').find_map(|pair| {
        let (key, value) = pair.split_once('=')?;
        (key == name).then_some(value.trim_matches('"'))
    })
}
