//! [`KerberosError`]: why a login or a request for a ticket has failed.

/// A Kerberos error. No variant contains a key.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KerberosError {
    /// The input is malformed.
    #[error("malformed: {0}")]
    Malformed(&'static str),
    /// The encryption type is not supported.
    #[error(
        "the encryption type {} ({}) is not supported: use aes256-cts-hmac-sha1-96 or aes128-cts-hmac-sha1-96",
        type_name(*.0), .0
    )]
    EncryptionType(i64),
    /// The keytab lacks a principal.
    #[error("the keytab has no key of {0}")]
    NoKeys(String),
    /// The keytab lacks the key of a message.
    #[error("the keytab has no key of version {version} and type {}", type_name(*.kind))]
    NoSuchKey {
        /// The key version number.
        version: i64,
        /// The encryption type.
        kind: i64,
    },
    /// A checksum is wrong.
    #[error("a message was encrypted with another key, or has been changed")]
    Integrity,
    /// The ticket is for another service.
    #[error("the ticket is for another service, {0}")]
    OtherService(String),
    /// The ticket has expired.
    #[error("the ticket has expired")]
    Expired,
    /// The ticket is not yet valid.
    #[error("the ticket is not valid yet")]
    NotYetValid,
    /// Seconds between the client's clock and the broker's.
    #[error("the client's clock differs from the broker's by {0} s")]
    ClockSkew(u64),
    /// The token was replayed.
    #[error("the token has been used before")]
    Replay,
    /// One side wants GSSAPI to sign or encrypt all further messages.
    #[error("only the quality of protection `auth` is supported: use TLS for more")]
    Protection,
    /// The KDC's error code.
    #[error("the KDC rejected the request: {} (error {})", kdc_error_text(*.0), .0)]
    Kdc(i64),
    /// The random number generator failed.
    #[error("the system's random number generator failed")]
    Random,
}

impl KerberosError {
    /// Returns whether a retry may succeed.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::NotYetValid | Self::Replay | Self::Kdc(21 | 29 | 33 | 34))
    }
}

fn type_name(kind: i64) -> &'static str {
    match kind {
        1..=3 => "des-cbc",
        16 => "des3-cbc-sha1",
        17 => "aes128-cts-hmac-sha1-96",
        18 => "aes256-cts-hmac-sha1-96",
        19 => "aes128-cts-hmac-sha256-128",
        20 => "aes256-cts-hmac-sha384-192",
        23 | 24 => "arcfour-hmac",
        25 => "camellia128-cts-cmac",
        26 => "camellia256-cts-cmac",
        _ => "without a name",
    }
}

fn kdc_error_text(code: i64) -> &'static str {
    match code {
        6 => "it does not know the client's principal",
        7 => "it does not know the service's principal",
        14 => "there is no encryption type in common",
        18 => "the client's principal is disabled or locked",
        23 => "the client's key has expired",
        24 | 25 | 31 => "it does not accept the keytab's key",
        37 => "its clock differs too much from the client's",
        _ => "see RFC 4120, 7.5.9",
    }
}
