//! [`ServerExchange`]: the broker's half of every mechanism.

use std::fmt;

use super::oauth::{Bearer, TokenError};
use super::scram::{Challenge, ClientFirst, Credential, Hash};
use super::{Mechanism, SaslError, plain};
use crate::Principal;

/// What a broker knows of those who may log in.
pub trait Accounts {
    /// Whether this is the password of a PLAIN user.
    fn has_password(&self, user: &str, password: &str) -> bool;
    /// The account of a SCRAM user or of a delegation token; for an unknown name one with [`Credential::decoy`].
    fn scram(&self, hash: Hash, name: &str, is_token: bool) -> ScramAccount;
    /// Whom an identity provider's token stands for.
    fn bearer(&self, token: &str) -> Result<Proved, TokenError>;
    /// Answers the first token of a client that logs in by Kerberos.
    fn ticket(&self, token: &[u8]) -> Result<Step, Refusal>;
}

/// The further steps of a mechanism that another crate implements.
pub trait Continuation: fmt::Debug + Send + Sync {
    /// Takes the client's next message.
    fn step(self: Box<Self>, message: &[u8]) -> Result<Step, Refusal>;
}

/// Which passwords a SCRAM name has, and who a client is that knows one.
#[derive(Debug)]
pub struct ScramAccount {
    /// It gives salt and iterations.
    pub credential: Credential,
    /// Further passwords.
    pub others: Vec<Credential>,
    /// The result of a login.
    pub proved: Proved,
}

/// Who a client has shown that it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proved {
    /// For a delegation token, its owner.
    pub principal: Principal,
    /// Whether the client has used a delegation token.
    pub is_delegated: bool,
    /// When its token expires, in milliseconds since 1970.
    pub expires_ms: Option<i64>,
}

impl Proved {
    /// A user who knows a password.
    pub fn user(name: &str) -> Self {
        Self { principal: Principal::user(name), is_delegated: false, expires_ms: None }
    }
}

/// A login that has failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The name that the client gave, if it got so far.
    pub user: String,
    /// Why, for the broker's log.
    pub cause: String,
    /// The message for the client, where that is more than "invalid credentials".
    pub message: Option<String>,
    /// Another try can succeed, so the connection ends without an answer.
    pub is_temporary: bool,
}

impl Refusal {
    /// A refusal whose cause the client does not learn.
    pub fn new(user: &str, cause: impl fmt::Display) -> Self {
        let user = user.chars().take(256).collect();
        Self { user, cause: cause.to_string(), message: None, is_temporary: false }
    }

    /// The same with a message for the client.
    #[must_use]
    pub fn saying(self, message: String) -> Self {
        Self { message: Some(message), ..self }
    }

    pub(super) fn of(user: &str, error: SaslError) -> Self {
        let message = (error == SaslError::OtherAuthorizationId).then(|| {
            "Authentication failed: Client requested an authorization id that is different from username".to_owned()
        });
        Self { message, ..Self::new(user, error) }
    }
}

/// What follows a client's message.
#[derive(Debug)]
pub enum Step {
    /// The broker sends these bytes, and the exchange goes on.
    Continue(ServerExchange, Vec<u8>),
    /// The broker sends these bytes, and the client is logged in.
    Complete(Proved, Vec<u8>),
}

/// One login at a broker.
#[derive(Debug)]
pub struct ServerExchange(State);

#[derive(Debug)]
enum State {
    New {
        mechanism: Mechanism,
        nonce: String,
    },
    Challenged {
        challenge: Box<Challenge>,
        user: String,
        proved: Proved,
    },
    /// RFC 7628: the client acknowledges the error before the login fails.
    TokenRefused(Refusal),
    Continued(Box<dyn Continuation>),
}

impl ServerExchange {
    /// `nonce` is random, printable, without a comma, and used once.
    pub fn new(mechanism: Mechanism, nonce: String) -> Self {
        Self(State::New { mechanism, nonce })
    }

    /// An exchange whose next message goes to `rest`.
    pub fn continued(rest: Box<dyn Continuation>) -> Self {
        Self(State::Continued(rest))
    }

    /// Whether the next message is the client's first.
    pub fn is_new(&self) -> bool {
        matches!(self.0, State::New { .. })
    }

    /// The refusal that is certain already. Many clients leave without acknowledging it.
    pub fn refusal(&self) -> Option<&Refusal> {
        if let State::TokenRefused(refusal) = &self.0 { Some(refusal) } else { None }
    }

    /// Takes the client's next message.
    pub fn step(self, message: &[u8], accounts: &impl Accounts) -> Result<Step, Refusal> {
        match self.0 {
            State::New { mechanism: Mechanism::OauthBearer, .. } => bearer(message, accounts),
            State::New { mechanism: Mechanism::Gssapi, .. } => accounts.ticket(message),
            State::New { mechanism, nonce } => match mechanism.scram_hash() {
                Some(hash) => challenge(hash, &nonce, message, accounts),
                None => Ok(Step::Complete(plain::verify(message, accounts)?, Vec::new())),
            },
            State::Challenged { challenge, user, proved } => match challenge.verify(message) {
                Ok(signature) => Ok(Step::Complete(proved, signature)),
                Err(error) => Err(Refusal::of(&user, error)),
            },
            State::TokenRefused(refusal) => Err(refusal),
            State::Continued(rest) => rest.step(message),
        }
    }
}

fn challenge(
    hash: Hash,
    nonce: &str,
    message: &[u8],
    accounts: &impl Accounts,
) -> Result<Step, Refusal> {
    let first = ClientFirst::parse(message).map_err(|error| Refusal::of("", error))?;
    let user = first.user().to_owned();
    let ScramAccount { credential, others, proved } = accounts.scram(hash, &user, first.is_token());
    let challenge = Box::new(first.challenge(hash, credential, others, nonce));
    let message = challenge.message().to_vec();
    Ok(Step::Continue(ServerExchange(State::Challenged { challenge, user, proved }), message))
}

fn bearer(message: &[u8], accounts: &impl Accounts) -> Result<Step, Refusal> {
    let bearer = Bearer::parse(message).map_err(|error| Refusal::of("", error))?;
    match accounts.bearer(bearer.token) {
        Ok(proved) if bearer.authorization_id.is_some_and(|id| id != proved.principal.name()) => {
            Err(Refusal::of(proved.principal.name(), SaslError::OtherAuthorizationId))
        }
        Ok(proved) => Ok(Step::Complete(proved, Vec::new())),
        Err(error) => {
            let status = format!(r#"{{"status":"{}"}}"#, error.status());
            let refusal = Refusal::new("", error).saying(status.clone());
            Ok(Step::Continue(ServerExchange(State::TokenRefused(refusal)), status.into_bytes()))
        }
    }
}
