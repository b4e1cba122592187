//! The values of `listeners`, `advertised.listeners` and `listener.security.protocol.map`.

use std::collections::BTreeMap;

use transport::SecurityProtocol;

use super::error::LayoutError;
use crate::config::list_items;

/// One item of a list of listeners: `NAME://host:port`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Entry {
    /// In upper case.
    pub(super) name: String,
    /// Without brackets; empty for every address of the machine.
    pub(super) host: String,
    pub(super) port: u16,
}

/// The names in a list of listeners, whatever follows them.
pub(super) fn names(list: &str) -> impl Iterator<Item = String> {
    list_items(list).map(|item| item.split("://").next().unwrap_or(item).to_ascii_uppercase())
}

pub(super) fn entries(key: &'static str, list: &str) -> Result<Vec<Entry>, LayoutError> {
    let mut entries: Vec<Entry> = Vec::new();
    for item in list_items(list) {
        let entry = entry(item)
            .ok_or_else(|| LayoutError::MalformedEntry { key, item: item.to_owned() })?;
        if entries.iter().any(|other| other.name == entry.name) {
            return Err(LayoutError::DuplicateName { key, name: entry.name });
        }
        entries.push(entry);
    }
    Ok(entries)
}

fn entry(item: &str) -> Option<Entry> {
    let (name, address) = item.split_once("://")?;
    let (host, port) = address.rsplit_once(':')?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let is_host = host.chars().all(|c| c.is_ascii_alphanumeric() || "-._:%".contains(c));
    let entry =
        Entry { name: name.to_ascii_uppercase(), host: host.to_owned(), port: port.parse().ok()? };
    (is_host && !name.is_empty()).then_some(entry)
}

/// Reads `listener.security.protocol.map`.
pub(super) fn protocols(map: &str) -> Result<BTreeMap<String, SecurityProtocol>, LayoutError> {
    let mut protocols = BTreeMap::new();
    for item in list_items(map) {
        let pair = item.split_once(':');
        let pair =
            pair.and_then(|(name, protocol)| Some((name, SecurityProtocol::named(protocol)?)));
        let Some((name, protocol)) = pair else {
            return Err(LayoutError::MalformedProtocol(item.to_owned()));
        };
        let name = name.trim().to_ascii_uppercase();
        if protocols.insert(name.clone(), protocol).is_some() {
            return Err(LayoutError::DuplicateProtocol(name));
        }
    }
    Ok(protocols)
}

/// An item as [`entries`] reads it.
pub(super) fn item(name: &str, host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("{name}://[{host}]:{port}")
    } else {
        format!("{name}://{host}:{port}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_round_trip() {
        let mut random = fastrand::Rng::with_seed(18);
        for _ in 0..200 {
            let host = ["", "a.example", "::1", "10.0.0.1"][random.usize(..4)].to_owned();
            let name = format!("L_{}", random.u8(..));
            let entry = Entry { name, host, port: random.u16(..) };
            let text = item(&entry.name.to_lowercase(), &entry.host, entry.port);
            assert_eq!(entries("listeners", &text), Ok(vec![entry]));
        }
    }

    #[test]
    fn reports_malformed_entries() {
        for bad in ["a:1", "A://a", "://a:1", "A://a:70000", "A://a b:1"] {
            assert!(entries("listeners", bad).unwrap_err().to_string().contains(bad), "{bad}");
        }
        let duplicate = entries("listeners", "a://:1,A://:2").unwrap_err();
        assert!(duplicate.to_string().contains("two listeners"));
        assert!(protocols("A:TLS").unwrap_err().to_string().contains("`A:TLS`"));
        assert!(protocols("a:SSL,A:PLAINTEXT").unwrap_err().to_string().contains("twice"));
    }
}
