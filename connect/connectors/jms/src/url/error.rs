//! Errors in a broker URL.

use super::{MAX_ENDPOINTS, SCHEMES};

/// An invalid URL. No message quotes it, since it may contain a password.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UrlError {
    #[error(
        "tcp:// stands for OpenWire or Artemis's core protocol, which are not supported; write \
         amqp://host:5672 or stomp://host:61613, with the port on which the broker takes that \
         protocol"
    )]
    OpenWire,
    #[error(
        "ssl:// stands for OpenWire, which is not supported; write amqps://host:5671 or \
         stomp+ssl://host:61614, with the port on which the broker takes that protocol"
    )]
    OpenWireTls,
    #[error("each broker must begin with {SCHEMES}")]
    UnknownScheme,
    #[error("give the user and the password in their own keys")]
    Credentials,
    #[error("a broker has no path; name a virtual host with ?vhost=name")]
    Path,
    #[error("a port must be a number from 1 to 65535")]
    InvalidPort,
    #[error("a host must be a name, an IPv4 address, or an IPv6 address in brackets")]
    InvalidHost,
    #[error("all brokers of a list must have the same scheme")]
    MixedSchemes,
    #[error("it names no broker; write {SCHEMES} and a host")]
    NoBrokers,
    #[error("it names more than {MAX_ENDPOINTS} brokers")]
    TooManyBrokers,
    #[error("the list of brokers has no closing bracket")]
    UnclosedList,
    #[error("only ?options may follow the list")]
    TrailingText,
    #[error("an option with \"{part}\" in its name is not supported; {instead}")]
    UnsupportedOption { part: &'static str, instead: &'static str },
}
