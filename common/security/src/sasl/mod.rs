//! SASL mechanisms, for clients and for brokers.
//!
//! A client drives a [`ClientExchange`]. A broker drives a [`ServerExchange`], which looks up
//! credentials in [`Accounts`]. GSSAPI is implemented in the `kerberos` crate.

mod client;
pub mod jaas;
mod mechanism;
pub mod oauth;
pub mod plain;
pub mod scram;
mod server;

pub use client::ClientExchange;
pub use mechanism::Mechanism;
pub use server::{Accounts, Continuation, Proved, Refusal, ScramAccount, ServerExchange, Step};

/// Error of a SASL exchange. No variant contains secret data.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SaslError {
    /// A message is malformed.
    #[error("malformed SASL message: {0}")]
    Malformed(&'static str),
    /// The password is wrong or the user is unknown.
    #[error("the user is not known, or the password is wrong")]
    WrongPassword,
    /// The authorization id differs from the authenticated user.
    #[error("the authorization id is not the authenticated name")]
    OtherAuthorizationId,
    /// The server could not show that it knows the user's credential.
    #[error("the server's signature is wrong: it does not know this user's credential")]
    WrongServerSignature,
    /// The server asks for a hash that is too weak or too costly.
    #[error("the server asks for {0} iterations, which is outside what SCRAM clients accept")]
    Iterations(u32),
    /// The server sent an error in place of a challenge.
    #[error("the server rejected the login: {0:?}")]
    Refused(String),
}
