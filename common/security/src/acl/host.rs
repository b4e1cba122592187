//! Hosts of ACLs as keys, so that a client's address is looked up without being written as text.

use std::net::IpAddr;

use super::WILDCARD;

/// The key of [`WILDCARD`].
pub(super) const EVERY_HOST: &[u8] = &[];

/// The key of an address: an IPv4 address is the same as its IPv6 form.
pub(super) fn key_of_address(address: IpAddr) -> [u8; 16] {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped().octets(),
        IpAddr::V6(address) => address.octets(),
    }
}

/// The key of an ACL's host; none if no client can have it. Kafka compares texts, so an address counts only as Java writes it.
pub(super) fn key_of_text(host: &str) -> Option<Vec<u8>> {
    if host == WILDCARD {
        return Some(EVERY_HOST.to_vec());
    }
    let address = host.parse().ok()?;
    (as_java_writes(address) == host).then(|| key_of_address(address).to_vec())
}

/// IPv6 with all eight groups: `0:0:0:0:0:0:0:1`.
fn as_java_writes(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
    }
}
