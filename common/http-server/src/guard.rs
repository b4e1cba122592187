//! Keeps web pages from using an API that their visitor can reach.
//!
//! * A page of another origin may change nothing, unless its origin is allowed.
//! * A page may give the server's address a name of its own (DNS rebinding). A server that listens to its own machine alone
//!   therefore answers only to names of that machine and its advertised one; others look at the name only when a browser
//!   says that a page sends the request, since a proxy may serve them under any name.

use std::net::{IpAddr, SocketAddr};

use axum::http::{HeaderMap, HeaderValue, Method, header};

/// Ends of names that nobody can register.
const PRIVATE: [&str; 5] = ["localhost", "local", "internal", "svc", "test"];

/// Which requests an API answers.
#[derive(Clone, Debug)]
pub struct Guard {
    /// Only this machine can reach the server.
    is_local: bool,
    /// The host under which others reach it.
    advertised: Option<String>,
    /// Origins whose pages may use the API; `*` stands for all.
    origins: Vec<String>,
    /// The methods that they may use.
    methods: Vec<String>,
}

/// Why a request is answered with 403.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    /// A stranger could own the name in `Host`.
    #[error(
        "this server does not answer to the host name {0}; advertise a URL with it, or use the address"
    )]
    Host(String),
    /// A page of this origin, which is not allowed, wants to change something.
    #[error("changes from pages of {0} are not allowed")]
    Change(String),
    /// A page of this origin, which is allowed, uses a method that is not.
    #[error("this method is not allowed for pages of {0}")]
    Method(String),
}

impl Guard {
    /// For a server that listens on `listen`, and that others reach at the URL `advertised`.
    pub fn new(listen: SocketAddr, advertised: Option<&str>) -> Guard {
        let authority = advertised.map(|url| url.split_once("://").map_or(url, |(_, rest)| rest));
        let authority = authority.and_then(|rest| rest.split('/').next());
        Guard {
            is_local: listen.ip().is_loopback(),
            advertised: authority.map(|authority| host(authority).to_ascii_lowercase()),
            origins: Vec::new(),
            methods: Vec::new(),
        }
    }

    /// Lets pages of these origins use these methods; the origin `*` stands for all.
    #[must_use]
    pub fn allowing(self, origins: Vec<String>, methods: Vec<String>) -> Guard {
        Guard { origins, methods, ..self }
    }

    /// # Errors
    /// When the request must not reach the API.
    pub fn check(&self, method: &Method, headers: &HeaderMap) -> Result<(), Forbidden> {
        let of = |name| {
            headers.get(name).map(|value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()))
        };
        let (authority, origin) = (of(header::HOST), of(header::ORIGIN));
        let (authority, origin) = (authority.as_deref(), origin.as_deref());
        let foreign = origin.filter(|origin| {
            origin.split_once("://").is_none_or(|(_, rest)| Some(rest) != authority)
        });
        if let Some(origin) = foreign.filter(|origin| self.allows(origin)) {
            let is_allowed = self.methods.iter().any(|allowed| allowed == method.as_str());
            return if is_allowed { Ok(()) } else { Err(Forbidden::Method(origin.to_owned())) };
        }
        if let Some(authority) = authority
            && (self.is_local || origin.is_some())
            && !self.is_known(host(authority))
        {
            return Err(Forbidden::Host(authority.to_owned()));
        }
        match foreign {
            Some(origin) if !matches!(*method, Method::GET | Method::HEAD) => {
                Err(Forbidden::Change(origin.to_owned()))
            }
            _ => Ok(()),
        }
    }

    /// Whether pages of this origin may use the API.
    pub fn allows(&self, origin: &str) -> bool {
        self.origins.iter().any(|allowed| allowed == "*" || allowed == origin)
    }

    /// Whether a host is an address, or a name that no stranger can have.
    fn is_known(&self, host: &str) -> bool {
        let name = host.to_ascii_lowercase();
        let last = name.rsplit('.').next().unwrap_or_default();
        host.parse::<IpAddr>().is_ok()
            || last == name
            || PRIVATE.contains(&last)
            || self.advertised.as_ref() == Some(&name)
    }
}

/// The host of `host:port`, without the brackets of an IPv6 address.
fn host(authority: &str) -> &str {
    match authority.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or(rest),
        None => authority.split(':').next().unwrap_or(authority),
    }
}

#[cfg(test)]
mod tests;
