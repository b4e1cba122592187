//! The REST API's listeners and advertised URL.
//!
//! A listener without a host binds to 127.0.0.1, not to all interfaces as in Kafka, because the API
//! is unauthenticated by default.

use std::net::{Ipv4Addr, SocketAddr, ToSocketAddrs};

use super::Mode;
use crate::config::{ConfigDef, ConfigKey, ConfigProblem, ConfigType, Parsed, Validator};
use crate::settings::worker::ADMIN_LISTENERS;

const LISTENERS: &str = "listeners";
/// Kafka's legacy predecessor of `listeners`.
const HOST: &str = "rest.host.name";
const PORT: &str = "rest.port";
const DEFAULT_PORT: u16 = 8083;
const ADVERTISED_HOST: &str = "rest.advertised.host.name";
const ADVERTISED_PORT: &str = "rest.advertised.port";
const ADVERTISED_LISTENER: &str = "rest.advertised.listener";
pub(super) const NO_TLS: &str = "the REST API requires TLS only with rest.authentication=cluster and listeners.https.ssl.* or ssl.*";

/// An invalid entry of `listeners` or `admin.listeners`.
#[derive(Debug, thiserror::Error)]
enum ListenerError {
    #[error("a listener is http://HOST:PORT")]
    Malformed,
    #[error("{NO_TLS}")]
    TlsNotConfigured,
    #[error("the protocol is http or https")]
    UnknownProtocol,
}

pub(super) struct RestListeners {
    pub listen: SocketAddr,
    pub advertised_url: Option<String>,
    /// The `admin.listeners` entry with resolved addresses, if set.
    pub admin_listeners: Option<(String, String)>,
}

pub(super) fn def() -> ConfigDef {
    let port = || Validator::Range { min: Some(0), max: Some(u16::MAX.into()) };
    ConfigDef::new()
        .define(ConfigKey::with_default(LISTENERS, ConfigType::List, ""))
        .define(ConfigKey::optional(HOST, ConfigType::String))
        .define(ConfigKey::optional(PORT, ConfigType::Int).check(port()))
        .define(ConfigKey::optional(ADVERTISED_HOST, ConfigType::String))
        .define(ConfigKey::optional(ADVERTISED_PORT, ConfigType::Int).check(port()))
        .define(ConfigKey::optional(ADVERTISED_LISTENER, ConfigType::String))
}

/// Blocks while it looks up host names.
pub(super) fn read(
    mode: Mode,
    parsed: &Parsed,
    warnings: &mut Vec<ConfigProblem>,
) -> Result<RestListeners, ConfigProblem> {
    let port_setting = |key| parsed.int(key).and_then(|port| u16::try_from(port).ok());
    if let Some(protocol) = parsed.text(ADVERTISED_LISTENER) {
        check_protocol(parsed, protocol)
            .map_err(|reason| ConfigProblem::invalid(ADVERTISED_LISTENER, reason))?;
    }
    let listeners = parse_listeners(parsed, LISTENERS)?;
    let (key, (host, port)) = match listeners.as_slice() {
        [] => (
            HOST,
            (parsed.text(HOST).unwrap_or_default(), port_setting(PORT).unwrap_or(DEFAULT_PORT)),
        ),
        [listener] => (LISTENERS, *listener),
        _ => return Err(ConfigProblem::invalid(LISTENERS, "this worker takes one listener")),
    };
    if key == LISTENERS {
        let legacy_keys = [parsed.text(HOST).map(|_| HOST), parsed.int(PORT).map(|_| PORT)];
        warnings.extend(legacy_keys.into_iter().flatten().map(|key| ConfigProblem {
            key: key.to_owned(),
            message: format!("{key} has no effect: the file has {LISTENERS}"),
        }));
    }
    let listen = resolve(key, host, port)?;
    let configured_host = parsed.text(ADVERTISED_HOST).filter(|name| !name.is_empty());
    let is_advertised_remotely =
        configured_host.is_some_and(|name| !["localhost", "127.0.0.1"].contains(&name));
    if host.is_empty() && (is_advertised_remotely || mode == Mode::Distributed) {
        let message = format!(
            "other machines cannot reach this worker, which listens on {listen}; set \
             listeners=http://0.0.0.0:{port} for them, or listeners=http://{listen} for this machine alone"
        );
        let key = if is_advertised_remotely { ADVERTISED_HOST } else { LISTENERS };
        warnings.push(ConfigProblem { key: key.to_owned(), message });
    }
    let hostname = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let advertised_host = configured_host.unwrap_or(match host {
        "" => "127.0.0.1",
        _ if listen.ip().is_unspecified() => &hostname,
        _ => host,
    });
    // With port 0, the actual port is known only after binding.
    let advertised_port =
        Some(port_setting(ADVERTISED_PORT).unwrap_or(port)).filter(|port| *port != 0);
    let advertised_url = advertised_port.map(|port| url(advertised_host, port));
    Ok(RestListeners { listen, advertised_url, admin_listeners: admin_listeners(parsed)? })
}

fn admin_listeners(parsed: &Parsed) -> Result<Option<(String, String)>, ConfigProblem> {
    let mut urls = Vec::new();
    for (host, port) in parse_listeners(parsed, ADMIN_LISTENERS)? {
        urls.push(format!("http://{}", resolve(ADMIN_LISTENERS, host, port)?));
    }
    Ok((!urls.is_empty()).then(|| (ADMIN_LISTENERS.to_owned(), urls.join(","))))
}

fn parse_listeners<'a>(
    parsed: &'a Parsed,
    key: &str,
) -> Result<Vec<(&'a str, u16)>, ConfigProblem> {
    let listeners = parsed.list(key).iter().map(|listener| host_and_port(parsed, listener));
    listeners.collect::<Result<_, _>>().map_err(|reason| ConfigProblem::invalid(key, reason))
}

fn host_and_port<'a>(parsed: &Parsed, listener: &'a str) -> Result<(&'a str, u16), ListenerError> {
    let (protocol, address) = listener.split_once("://").ok_or(ListenerError::Malformed)?;
    check_protocol(parsed, protocol)?;
    let (host, port) =
        address.trim_end_matches('/').rsplit_once(':').ok_or(ListenerError::Malformed)?;
    Ok((host, port.parse().map_err(|_| ListenerError::Malformed)?))
}

/// A secured port uses TLS regardless of the configured protocol.
fn check_protocol(parsed: &Parsed, protocol: &str) -> Result<(), ListenerError> {
    let authentication = parsed.text(http_login::AUTHENTICATION).unwrap_or_default();
    match protocol.to_ascii_lowercase().as_str() {
        "http" => Ok(()),
        "https" if authentication.eq_ignore_ascii_case("cluster") => Ok(()),
        "https" => Err(ListenerError::TlsNotConfigured),
        _ => Err(ListenerError::UnknownProtocol),
    }
}

/// Resolves a host, preferring IPv4 as Java does.
fn resolve(key: &str, host: &str, port: u16) -> Result<SocketAddr, ConfigProblem> {
    if host.is_empty() {
        return Ok((Ipv4Addr::LOCALHOST, port).into());
    }
    let found = (host.trim_matches(['[', ']']), port).to_socket_addrs();
    let address = found.ok().and_then(|found| found.min_by_key(SocketAddr::is_ipv6));
    address.ok_or_else(|| ConfigProblem::invalid(key, format!("the host {host} is not known")))
}

fn url(host: &str, port: u16) -> String {
    match host.trim_matches(['[', ']']) {
        ipv6 if ipv6.contains(':') => format!("http://[{ipv6}]:{port}"),
        host => format!("http://{host}:{port}"),
    }
}
