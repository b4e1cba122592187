//! The scheme, host and port of one broker.

use super::{Endpoint, Protocol, UrlError};

/// The protocol, whether it has TLS, and its usual port.
pub(super) fn read_scheme(scheme: &str) -> Result<(Protocol, bool, u16), UrlError> {
    match scheme.to_ascii_lowercase().replace("+nio", "").as_str() {
        "amqp" => Ok((Protocol::Amqp, false, 5672)),
        "amqps" | "amqp+ssl" => Ok((Protocol::Amqp, true, 5671)),
        "stomp" => Ok((Protocol::Stomp, false, 61613)),
        "stomp+ssl" => Ok((Protocol::Stomp, true, 61614)),
        "tcp" | "nio" => Err(UrlError::OpenWire),
        "ssl" | "nio+ssl" => Err(UrlError::OpenWireTls),
        _ => Err(UrlError::UnknownScheme),
    }
}

pub(super) fn read_endpoint(authority: &str, default_port: u16) -> Result<Endpoint, UrlError> {
    if authority.contains('@') {
        return Err(UrlError::Credentials);
    }
    let authority = authority.trim_end_matches('/');
    if authority.contains('/') {
        return Err(UrlError::Path);
    }
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => (host, port.parse().ok()),
        _ => (authority, Some(default_port)),
    };
    let port = port.filter(|port| *port > 0).ok_or(UrlError::InvalidPort)?;
    let inner = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let is_host_char = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    match inner {
        Some(host) if host.parse::<std::net::Ipv6Addr>().is_ok() => Ok(host),
        None if !host.is_empty() && host.chars().all(is_host_char) => Ok(host),
        _ => Err(UrlError::InvalidHost),
    }
    .map(|host| Endpoint { host: host.to_owned(), port })
}
