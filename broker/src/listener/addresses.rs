//! Per-address limits (`max.connections.per.ip.overrides`).

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use tokio::time::Instant;

use crate::config::list_items;

/// Timeout for a DNS lookup, which blocks accepting.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// When a name that was not found is looked up again.
const RETRY_AFTER: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Addresses {
    /// The value that was read last.
    value: String,
    max_connections: HashMap<IpAddr, usize>,
    /// When to retry unresolved names.
    retry_at: Option<Instant>,
}

impl Addresses {
    /// The limit of an address, or `default`.
    pub(super) fn max_connections(&self, ip: IpAddr, default: usize) -> usize {
        self.max_connections.get(&ip).copied().unwrap_or(default)
    }

    /// Reads the value if it has changed. Names are looked up until they are found, and not again,
    /// as in Kafka.
    pub(super) async fn read(&mut self, value: &str) {
        let is_same = self.value == value;
        if is_same && self.retry_at.is_none_or(|at| Instant::now() < at) {
            return;
        }
        self.retry_at = None;
        if !is_same {
            value.clone_into(&mut self.value);
            self.max_connections.clear();
        }
        for (host, max_connections) in list_items(value).filter_map(parse_override) {
            if let Ok(ip) = host.parse::<IpAddr>() {
                self.max_connections.insert(ip.to_canonical(), max_connections);
                continue;
            }
            let found = tokio::time::timeout(LOOKUP_TIMEOUT, tokio::net::lookup_host((host, 0)));
            match found.await {
                Ok(Ok(found)) => {
                    self.max_connections.extend(
                        found.map(|address| (address.ip().to_canonical(), max_connections)),
                    );
                }
                Ok(Err(_)) | Err(_) => {
                    self.retry_at = Some(Instant::now() + RETRY_AFTER);
                    tracing::warn!(
                        host,
                        "cannot resolve a host in max.connections.per.ip.overrides: the default \
                         limit applies to it for now"
                    );
                }
            }
        }
    }
}

/// `host:number`; an IPv6 address may be in brackets.
fn parse_override(item: &str) -> Option<(&str, usize)> {
    let (host, number) = item.rsplit_once(':')?;
    let host = host.trim().trim_start_matches('[').trim_end_matches(']');
    Some((host, number.trim().parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn applies_per_address_overrides() {
        let mut addresses = Addresses::default();
        addresses.read("10.0.0.1:7, [::1]:8,::2:9").await;
        let max_connections =
            |addresses: &Addresses, ip: &str| addresses.max_connections(ip.parse().unwrap(), 5);
        assert_eq!(max_connections(&addresses, "10.0.0.1"), 7);
        assert_eq!(max_connections(&addresses, "::1"), 8);
        assert_eq!(max_connections(&addresses, "::2"), 9);
        assert_eq!(max_connections(&addresses, "10.0.0.2"), 5);
        addresses.read("").await;
        assert_eq!(max_connections(&addresses, "10.0.0.1"), 5);
    }
}
