//! Decides how to respond to the messages that precede a login.

use std::mem;

use bytes::Buf as _;
use pgwire::messages::startup::NegotiateProtocolVersion;
use sql_types::{Error, Result, SqlState};

use crate::wire::{CancelKey, utf8, violation};

const CANCEL_REQUEST: u32 = version(1234, 5678);
const SSL_REQUEST: u32 = version(1234, 5679);
const GSSENC_REQUEST: u32 = version(1234, 5680);
const MAJOR_VERSION: u32 = 3;
/// The newest version. It differs from 3.0 only in the size of a cancel key.
const VERSION_3_2: u32 = version(3, 2);
/// The prefix of the startup parameters that request an extension of the protocol.
const EXTENSION_PREFIX: &str = "_pq_.";

const fn version(major: u32, minor: u32) -> u32 {
    major << 16 | minor
}

/// The state of a connection before its startup message.
#[derive(Debug)]
pub(crate) struct Negotiation {
    requires_tls: bool,
    is_encrypted: bool,
    has_requested_tls: bool,
    has_requested_gss: bool,
}

/// The response to a packet.
pub(crate) enum Step {
    DeclineEncryption,
    StartTls,
    Cancel(CancelKey),
    LogIn(Startup),
}

impl Negotiation {
    /// An endpoint either requires TLS, or has no certificate.
    pub(crate) fn new(requires_tls: bool) -> Self {
        Self {
            requires_tls,
            is_encrypted: false,
            has_requested_tls: false,
            has_requested_gss: false,
        }
    }

    pub(crate) fn set_encrypted(&mut self) {
        self.is_encrypted = true;
    }

    /// Handles a packet. `has_more_input` tells whether further bytes have arrived after it.
    pub(crate) fn step(&mut self, mut packet: &[u8], has_more_input: bool) -> Result<Step> {
        let incomplete = |_| violation("invalid length of startup packet");
        let code = packet.try_get_u32().map_err(incomplete)?;
        match code {
            // Clients before libpq 17 send it in plaintext. It contains no credentials.
            CANCEL_REQUEST => {
                let process_id = packet.try_get_i32().map_err(incomplete)?;
                Ok(Step::Cancel(CancelKey { process_id, secret: packet.to_vec() }))
            }
            SSL_REQUEST | GSSENC_REQUEST => {
                let is_tls = code == SSL_REQUEST;
                let has_requested =
                    if is_tls { &mut self.has_requested_tls } else { &mut self.has_requested_gss };
                if mem::replace(has_requested, true) || self.is_encrypted {
                    return Err(violation("the encryption has already been negotiated"));
                }
                // The bytes would appear to be encrypted, although anyone could have inserted them.
                if has_more_input || !packet.is_empty() {
                    return Err(violation("received unencrypted data after a request to encrypt"));
                }
                Ok(if is_tls && self.requires_tls {
                    Step::StartTls
                } else {
                    Step::DeclineEncryption
                })
            }
            _ if code >> 16 != MAJOR_VERSION => {
                let protocol = format!("frontend protocol {}.{}", code >> 16, code & 0xffff);
                Err(Error::unsupported(protocol, "use protocol 3.0 or 3.2"))
            }
            _ if self.requires_tls && !self.is_encrypted => {
                let message = "this endpoint requires TLS";
                Err(Error::new(SqlState::InvalidAuthorizationSpecification, message)
                    .with_hint("connect with sslmode=verify-full"))
            }
            _ => Startup::parse(code, packet).map(Step::LogIn),
        }
    }
}

/// A client's startup message.
#[derive(Debug, Default)]
pub(crate) struct Startup {
    version: u32,
    /// The name that the client claims.
    pub(crate) user: String,
    database: String,
    /// Settings for the session. A later one replaces an earlier one.
    pub(crate) settings: Vec<(String, String)>,
    extensions: Vec<String>,
}

impl Startup {
    fn parse(version: u32, parameters: &[u8]) -> Result<Self> {
        let malformed = || violation("invalid startup packet layout");
        let mut rest = utf8(parameters)?;
        let mut startup = Self { version, ..Self::default() };
        while rest != "\0" {
            let (name, after_name) = rest.split_once('\0').ok_or_else(malformed)?;
            let (value, after_value) = after_name.split_once('\0').ok_or_else(malformed)?;
            rest = after_value;
            match name {
                "" => return Err(malformed()),
                "user" => value.clone_into(&mut startup.user),
                "database" => value.clone_into(&mut startup.database),
                // As in PostgreSQL, a separate parameter has precedence over an option.
                "options" => drop(startup.settings.splice(..0, options(value)?)),
                "replication" if sql_types::text::parse_bool(value) == Ok(false) => {}
                "replication" => return Err(Error::unsupported("replication", "use SUBSCRIBE")),
                _ if name.starts_with(EXTENSION_PREFIX) => startup.extensions.push(name.to_owned()),
                _ => startup.settings.push((name.to_owned(), value.to_owned())),
            }
        }
        if startup.user.is_empty() {
            let message = "no user name specified in startup packet";
            return Err(Error::new(SqlState::InvalidAuthorizationSpecification, message));
        }
        Ok(startup)
    }

    /// Returns the response to a client that requested a newer version, or any extension.
    pub(crate) fn downgrade(&self) -> Option<NegotiateProtocolVersion> {
        (self.version > VERSION_3_2 || !self.extensions.is_empty()).then(|| {
            let version = self.version.min(VERSION_3_2).cast_signed();
            NegotiateProtocolVersion::new(version, self.extensions.clone())
        })
    }

    pub(crate) fn cancel_secret_bytes(&self) -> usize {
        if self.version >= VERSION_3_2 { 32 } else { 4 }
    }

    /// Accepts the only database, and the user's name, which clients send by default.
    pub(crate) fn check_database(&self, database: &str) -> Result<()> {
        if ["", database, &self.user].contains(&self.database.as_str()) {
            return Ok(());
        }
        let message = format!("database \"{}\" does not exist", self.database);
        Err(Error::new(SqlState::InvalidCatalogName, message)
            .with_hint(format!("connect to the database \"{database}\"")))
    }
}

/// Parses the parameter `options`, such as `-c timezone=UTC --statement-timeout=5s`.
fn options(text: &str) -> Result<Vec<(String, String)>> {
    let mut settings = Vec::new();
    let mut words = words(text).into_iter();
    while let Some(word) = words.next() {
        let setting = match word.as_str() {
            "-c" => words.next(),
            _ => word.strip_prefix("--").or(word.strip_prefix("-c")).map(str::to_owned),
        };
        let Some((name, value)) = setting.as_deref().and_then(|it| it.split_once('=')) else {
            let message = format!("invalid command-line argument for server process: {word}");
            return Err(Error::new(SqlState::SyntaxError, message).with_hint("write -c NAME=VALUE"));
        };
        settings.push((name.replace('-', "_"), value.to_owned()));
    }
    Ok(settings)
}

/// Splits at spaces, unless a backslash precedes them.
fn words(text: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut chars = text.chars();
    while let Some(next) = chars.next() {
        match next {
            '\\' => word.extend(chars.next()),
            _ if next.is_ascii_whitespace() => words.push(mem::take(&mut word)),
            _ => word.push(next),
        }
    }
    words.push(word);
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet(code: u32, rest: &str) -> Vec<u8> {
        [&code.to_be_bytes(), rest.as_bytes()].concat()
    }

    fn startup(minor: u32, parameters: &str) -> Result<Startup> {
        Startup::parse(version(3, minor), parameters.as_bytes())
    }

    fn rejection(result: Result<Step>) -> SqlState {
        result.err().unwrap().state()
    }

    #[test]
    fn requires_tls_for_a_login_but_not_for_a_cancel_request() {
        let login = packet(version(3, 0), "user\0ann\0\0");
        let mut negotiation = Negotiation::new(true);
        let mut step = |packet: &[u8]| negotiation.step(packet, false);
        assert_eq!(rejection(step(&login)), SqlState::InvalidAuthorizationSpecification);
        assert!(matches!(step(&packet(CANCEL_REQUEST, "12345678")), Ok(Step::Cancel(_))));
        assert!(matches!(step(&packet(GSSENC_REQUEST, "")), Ok(Step::DeclineEncryption)));
        assert!(matches!(step(&packet(SSL_REQUEST, "")), Ok(Step::StartTls)));
        negotiation.set_encrypted();
        assert!(matches!(negotiation.step(&login, false), Ok(Step::LogIn(_))));
    }

    #[test]
    fn rejects_repeated_negotiation_and_data_before_the_handshake() {
        let request = packet(SSL_REQUEST, "");
        assert_eq!(
            rejection(Negotiation::new(true).step(&request, true)),
            SqlState::ProtocolViolation
        );
        let mut negotiation = Negotiation::new(false);
        assert!(matches!(negotiation.step(&request, false), Ok(Step::DeclineEncryption)));
        assert_eq!(rejection(negotiation.step(&request, false)), SqlState::ProtocolViolation);
        let old = packet(version(2, 0), "");
        assert_eq!(rejection(negotiation.step(&old, false)), SqlState::FeatureNotSupported);
    }

    #[test]
    fn downgrades_newer_versions_and_declines_extensions() {
        let response = |minor, parameters| {
            let startup = startup(minor, parameters).unwrap();
            (startup.downgrade(), startup.cancel_secret_bytes())
        };
        let offer = |version, extensions| Some(NegotiateProtocolVersion::new(version, extensions));
        assert_eq!(response(0, "user\0a\0\0"), (None, 4));
        assert_eq!(response(2, "user\0a\0\0"), (None, 32));
        assert_eq!(response(9999, "user\0a\0\0"), (offer(0x3_0002, vec![]), 32));
        assert_eq!(
            response(0, "user\0a\0_pq_.x\0\0\0"),
            (offer(0x3_0000, vec!["_pq_.x".into()]), 4)
        );
    }

    #[test]
    fn applies_options_before_other_parameters() {
        let parameters = "user\0a\0x\0last\0options\0 -c x=a\\ b\\\\  -cy= --z-z=1=2\0\0";
        let expected = [("x", "a b\\"), ("y", ""), ("z_z", "1=2"), ("x", "last")];
        let expected = expected.map(|(name, value)| (name.to_owned(), value.to_owned()));
        assert_eq!(startup(0, parameters).unwrap().settings, expected);
        for invalid in ["-c", "-c x", "x=1", "-B 5"] {
            assert_eq!(options(invalid).unwrap_err().state(), SqlState::SyntaxError, "{invalid}");
        }
    }

    #[test]
    fn accepts_only_terminated_parameters_with_a_user() {
        let parts = ["user\0a\0", "options\0", "replication\0", "-c", " ", "\\", "=", "é", "\0"];
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..20_000 {
            let text: String = (0..rng.u8(..8)).filter_map(|_| rng.choice(parts)).collect();
            if let Ok(startup) = startup(0, &text) {
                assert!(text.ends_with("\0\0") && startup.user == "a", "{text:?}");
            }
        }
    }
}
