//! [`Sender`]: the network source of a request.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use axum::http::HeaderMap;
use axum::http::request::Parts;
use http_server::login::User;
use ipnet::IpNet;

#[derive(Clone, Copy)]
pub(crate) struct Sender {
    /// The browser's address, for the audit log.
    pub(crate) address: IpAddr,
    /// Whether the connection comes from this machine.
    pub(crate) is_local: bool,
    /// Whether the connection comes from a trusted proxy.
    pub(crate) is_trusted_proxy: bool,
}

impl Sender {
    pub(crate) fn of(request: &Parts, proxies: &[IpNet]) -> Self {
        let peer = User::anonymous(request).map_or(Ipv4Addr::UNSPECIFIED.into(), |it| it.address);
        Self::new(peer, &request.headers, proxies)
    }

    fn new(peer: IpAddr, headers: &HeaderMap, proxies: &[IpNet]) -> Self {
        let is_proxy = |address: IpAddr| proxies.iter().any(|network| network.contains(&address));
        // Each proxy appends the address of its client, which may have invented the earlier ones.
        let lines = headers.get_all("x-forwarded-for").iter();
        let mut hops = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b','));
        let mut address = peer;
        while is_proxy(address)
            && let Some(client) = hops.next_back().and_then(parse_hop)
        {
            address = client;
        }
        Self { address, is_local: peer.is_loopback(), is_trusted_proxy: is_proxy(peer) }
    }
}

fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    let hop = str::from_utf8(hop).ok()?.trim();
    let address = hop.parse().or_else(|_| hop.parse::<SocketAddr>().map(|it| it.ip()));
    Some(address.ok()?.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uses_only_the_addresses_that_trusted_proxies_appended() {
        let proxies = ["10.0.0.0/8".parse().unwrap()];
        for (peer, forwarded, expected) in [
            ("192.0.2.1", "192.0.2.2", "192.0.2.1"),
            ("10.0.0.1", "192.0.2.2, 192.0.2.3, 10.0.0.2", "192.0.2.3"),
            ("10.0.0.1", "é, [2001:db8::1]:80", "2001:db8::1"),
            ("10.0.0.1", "192.0.2.2, unknown", "10.0.0.1"),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert("x-forwarded-for", forwarded.as_bytes().try_into().unwrap());
            let sender = Sender::new(peer.parse().unwrap(), &headers, &proxies);
            assert_eq!(sender.address.to_string(), expected, "{forwarded}");
        }
    }
}
