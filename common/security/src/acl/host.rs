//! Binary forms of ACL hosts, so that lookups need not format the client's address.

use std::net::IpAddr;

use ipnet::IpNet;

use super::WILDCARD;

/// The key of [`WILDCARD`].
pub(super) const WILDCARD_HOST: &[u8] = &[];

/// Returns an address's key. An IPv4 address equals its IPv6-mapped form.
pub(super) fn address_key(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

/// Returns an ACL host's key, or `None` if it cannot match. Kafka compares strings, so only Java's
/// format matches.
pub(super) fn host_key(host: &str) -> Option<Vec<u8>> {
    if host == WILDCARD {
        return Some(WILDCARD_HOST.to_vec());
    }
    let address = host.parse().ok()?;
    (format_like_java(address) == host).then(|| address_key(address).to_vec())
}

/// Parses a CIDR range (KIP-1276). An IPv4 range must not be written as a mapped IPv6 range.
pub(super) fn parse_range(host: &str) -> Option<IpNet> {
    host.parse().ok().filter(|range: &IpNet| range.addr() == range.addr().to_canonical())
}

/// Formats an address as Java does, with all eight IPv6 groups: `0:0:0:0:0:0:0:1`.
fn format_like_java(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
    }
}
