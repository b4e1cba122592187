//! SASL mechanisms, for clients and for brokers.
//!
//! A client steps through a [`ClientExchange`]. A broker steps through a [`ServerExchange`], which asks its [`Accounts`] what
//! is known of the client's name. The steps of GSSAPI are in the crate `kerberos`.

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

/// Why an exchange has failed. No variant holds a part of a message that can be secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SaslError {
    /// A message does not have the form that its mechanism prescribes.
    #[error("malformed SASL message: {0}")]
    Malformed(&'static str),
    /// The client does not know the password, or its name is not known.
    #[error("the user is not known, or the password is wrong")]
    WrongPassword,
    /// The client asked to act as somebody else.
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
