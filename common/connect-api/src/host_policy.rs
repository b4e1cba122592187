//! The hosts that a worker's owner lets HTTP connectors reach. No I/O.

use std::net::{IpAddr, Ipv4Addr};
use std::str::FromStr;
use std::sync::Arc;

use ipnet::IpNet;

/// A list of allowed hosts, such as `public,*.shop.svc,10.1.0.0/16,localhost:8080`. The default is
/// `public`.
///
/// Check the address that a connection uses, not the result of an earlier lookup: a name can resolve
/// differently each time.
#[derive(Clone, Debug)]
pub struct HostPolicy(Arc<[Rule]>);

/// An entry of a [`HostPolicy`] that cannot be parsed.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0:?} is not a host name, *.domain, IP address, CIDR range, public, private, loopback or *, \
     with an optional :port"
)]
pub struct InvalidHostRule(String);

impl HostPolicy {
    /// The worker setting that holds the policy.
    pub const KEY: &str = "connector.http.allowed.hosts";

    /// Returns whether a connection to `host` is allowed. Its `address` is unknown if a proxy
    /// resolves the name, and then only rules for names apply.
    pub fn allows(&self, host: &str, address: Option<IpAddr>, port: u16) -> bool {
        let name = normalize(host);
        let address = address.map(|address| address.to_canonical());
        let scope = address.map(Scope::of);
        let mut rules = self.0.iter().filter(|rule| rule.port.is_none_or(|only| only == port));
        rules.any(|rule| match &rule.hosts {
            Hosts::Any => true,
            Hosts::Scope(allowed) => scope == Some(*allowed),
            Hosts::Network(network) => address.is_some_and(|address| network.contains(&address)),
            Hosts::Name(allowed) => *allowed == name,
            // Tenants can often create names in a domain, and point them at the worker's machine.
            Hosts::Suffix(suffix) => {
                name.ends_with(suffix) && !matches!(scope, Some(Scope::Loopback | Scope::Reserved))
            }
        })
    }
}

impl Default for HostPolicy {
    fn default() -> Self {
        Self(Arc::new([Rule { hosts: Hosts::Scope(Scope::Public), port: None }]))
    }
}

impl FromStr for HostPolicy {
    type Err = InvalidHostRule;

    fn from_str(text: &str) -> Result<Self, InvalidHostRule> {
        let entries = text.split(',').map(str::trim).filter(|entry| !entry.is_empty());
        let parse = |entry: &str| Rule::parse(entry).ok_or_else(|| InvalidHostRule(entry.into()));
        entries.map(parse).collect::<Result<_, _>>().map(Self)
    }
}

#[derive(Debug)]
struct Rule {
    hosts: Hosts,
    port: Option<u16>,
}

impl Rule {
    fn parse(entry: &str) -> Option<Rule> {
        if let Some(hosts) = Hosts::parse(entry) {
            return Some(Rule { hosts, port: None });
        }
        let (hosts, port) = entry.rsplit_once(':')?;
        Some(Rule { hosts: Hosts::parse(hosts)?, port: Some(port.parse().ok()?) })
    }
}

#[derive(Debug)]
enum Hosts {
    Any,
    Scope(Scope),
    Network(IpNet),
    Name(String),
    /// A domain with its leading dot.
    Suffix(String),
}

impl Hosts {
    fn parse(text: &str) -> Option<Hosts> {
        let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
        if let Ok(network) = bare.parse().or_else(|_| bare.parse::<IpAddr>().map(IpNet::from)) {
            return Some(Hosts::Network(network));
        }
        match normalize(text).as_str() {
            "*" => Some(Hosts::Any),
            "public" => Some(Hosts::Scope(Scope::Public)),
            "private" => Some(Hosts::Scope(Scope::Private)),
            "loopback" => Some(Hosts::Scope(Scope::Loopback)),
            name => match name.strip_prefix("*.") {
                Some(domain) => is_name(domain).then(|| Hosts::Suffix(format!(".{domain}"))),
                None => is_name(name).then(|| Hosts::Name(name.to_owned())),
            },
        }
    }
}

fn normalize(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}

fn is_name(text: &str) -> bool {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    text.split('.').all(|label| !label.is_empty() && label.chars().all(is_legal))
        && text.contains(char::is_alphabetic)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    Public,
    Private,
    Loopback,
    /// Link-local and other special addresses, including the metadata services of clouds.
    Reserved,
}

impl Scope {
    fn of(address: IpAddr) -> Scope {
        match address {
            _ if address.is_loopback() => Scope::Loopback,
            IpAddr::V4(address) => match address.octets() {
                // Alibaba Cloud and Azure have services outside the link-local range.
                [100, 100, 100, 200] | [168, 63, 129, 16] => Scope::Reserved,
                [0 | 224..=255, ..] | [169, 254, ..] | [192, 0, 0, _] => Scope::Reserved,
                [100, 64..=127, ..] | [198, 18 | 19, ..] => Scope::Private,
                // GKE's default range for Services.
                [34, 118, 224..=239, _] => Scope::Private,
                _ if address.is_private() || address.is_documentation() => Scope::Private,
                _ => Scope::Public,
            },
            IpAddr::V6(address) => match address.segments() {
                // NAT64 embeds an IPv4 address.
                [0x64, 0xff9b, 0, 0, 0, 0, ..] => {
                    Scope::of(Ipv4Addr::from_bits(address.to_bits() as u32).into())
                }
                // The metadata services of AWS and Google Cloud.
                [0xfd00, 0xec2, ..] | [0xfd20, 0xce, ..] => Scope::Reserved,
                // Teredo and 6to4 tunnels.
                [0x2001, 0, ..] | [0x2002, ..] => Scope::Reserved,
                [0xfc00..=0xfdff, ..] | [0x2001, 0xdb8, ..] => Scope::Private,
                [0x2000..=0x3fff, ..] => Scope::Public,
                _ => Scope::Reserved,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allows(policy: &str, host: &str, address: &str) -> bool {
        let address = (!address.is_empty()).then(|| address.parse().unwrap());
        policy.parse::<HostPolicy>().unwrap().allows(host, address, 80)
    }

    #[test]
    fn each_address_has_one_scope() {
        for (scope, addresses) in [
            ("public", "8.8.8.8 172.32.0.1 2606:4700::1 64:ff9b::808:808"),
            ("private", "10.0.0.1 172.16.0.1 192.168.1.1 100.64.0.1 fd12::1 ::ffff:10.0.0.1"),
            ("loopback", "127.0.0.1 127.9.9.9 ::1 ::ffff:127.0.0.1"),
            ("none", "0.0.0.0 :: 169.254.169.254 64:ff9b::a9fe:a9fe fe80::1 fd00:ec2::254"),
            ("none", "100.100.100.200 168.63.129.16 240.0.0.1 2002:7f00:1:: ::127.0.0.1"),
        ] {
            for address in addresses.split(' ') {
                for rule in ["public", "private", "loopback"] {
                    assert_eq!(allows(rule, "a.test", address), rule == scope, "{rule} {address}");
                }
            }
        }
    }

    #[test]
    fn matches_names_networks_and_ports() {
        for (policy, host, address, expected) in [
            ("", "a.test", "8.8.8.8", false),
            ("*", "a.test", "", true),
            ("public", "a.test", "", false),
            ("A.test", "a.test.", "127.0.0.1", true),
            ("a.test:81", "a.test", "10.0.0.1", false),
            ("b.test, a.test:80", "a.test", "", true),
            ("*.shop.svc", "api.shop.svc", "10.0.0.1", true),
            ("*.shop.svc", "workshop.svc", "10.0.0.1", false),
            ("*.shop.svc", "api.shop.svc", "127.0.0.1", false),
            ("*.shop.svc", "api.shop.svc", "169.254.1.1", false),
            ("10.1.0.0/16:80", "a.test", "10.1.2.3", true),
            ("10.1.0.0/16", "a.test", "10.2.2.3", false),
            ("[::1]:80", "[::1]", "::1", true),
        ] {
            assert_eq!(allows(policy, host, address), expected, "{policy} {host} {address}");
        }
    }

    #[test]
    fn rejects_malformed_entries() {
        for entry in ["http://a.test", "a.test/x", "a.*", "*.1", "10.0.0.0/33", "a:99999", "a b"] {
            assert!(entry.parse::<HostPolicy>().is_err(), "{entry}");
        }
    }
}
