//! [`Turn`]: one message of a mechanism, and its answer.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use security::sasl::{Mechanism, Refusal, ServerExchange};
use tokio::time::sleep;

use super::accounts::Known;
use super::settings::ListenerLogin;
use super::wire::{Encoded, Head, accepted, refused};
use super::{Authenticator, audit, is_current};
use crate::connection::Reply;
use crate::session::login::{Login, Times};
use crate::session::{CloseReason, Identity, Session};

pub(super) const FAILED: &str = "the login has failed";
/// Clients retry after a disconnect, but not after an authentication error.
pub(super) const NOT_YET: &str = "the login cannot be checked yet";

pub(super) struct Turn {
    pub(super) auth: Arc<Authenticator>,
    pub(super) login: Arc<Mutex<Login>>,
    pub(super) identity: Arc<Identity>,
}

impl Turn {
    pub(super) fn listener(&self) -> Result<&ListenerLogin, CloseReason> {
        let found = self.auth.logins.listeners.get(&self.identity.listener);
        found.ok_or(CloseReason::Login("the listener has no mechanisms"))
    }

    pub(super) fn audit(&self, refusal: &Refusal) {
        audit::failed(&self.auth, &self.identity, self.login.lock().mechanism(), refusal);
    }

    /// Answers after `connection.failed.authentication.delay.ms`, and ends the connection.
    pub(super) fn refuse(
        &self,
        session: &mut Session,
        answer: Encoded,
    ) -> Result<Reply, CloseReason> {
        self.login.lock().fail();
        session.close_after_replies(CloseReason::Login(FAILED));
        Ok(Reply::Exclusive(sleep(self.listener()?.failure_delay).map(|()| answer).boxed()))
    }

    /// Answers a message; one without a `head` is raw.
    pub(super) fn message(
        self,
        session: &mut Session,
        head: Option<Head>,
        message: Bytes,
    ) -> Result<Reply, CloseReason> {
        let listener = self.listener()?;
        let Some(wait) = self.wait(listener, &message) else {
            return match self.step(listener, head, &message) {
                Ok(answer) => answer.map(Reply::Now),
                Err(answer) => self.refuse(session, answer),
            };
        };
        Ok(Reply::Exclusive(Box::pin(async move {
            if !wait.await {
                return Err(CloseReason::Login(NOT_YET));
            }
            let listener = self.listener()?;
            match self.step(listener, head, &message) {
                Ok(answer) => answer,
                // The next frame ends the connection.
                Err(answer) => sleep(listener.failure_delay).map(|()| answer).await,
            }
        })))
    }

    /// Returns a wait for the data needed to check a first message. It yields `false` if that never
    /// arrives.
    fn wait(&self, listener: &ListenerLogin, message: &[u8]) -> Option<BoxFuture<'static, bool>> {
        let login = self.login.lock();
        match login.mechanism().filter(|_| login.exchange().is_some_and(ServerExchange::is_new))? {
            Mechanism::Plain | Mechanism::Gssapi => None,
            Mechanism::OauthBearer => {
                listener.oauth.as_ref()?.key_source()?.ask_for(message).map(FutureExt::boxed)
            }
            _ if listener.is_for_nodes || is_current(&self.auth) => None,
            _ => {
                let auth = Arc::clone(&self.auth);
                Some(Box::pin(async move { auth.authorization.wait_to_catch_up().await }))
            }
        }
    }

    /// Advances the exchange. `Err` holds the failure response.
    fn step(
        &self,
        listener: &ListenerLogin,
        head: Option<Head>,
        message: &[u8],
    ) -> Result<Encoded, Encoded> {
        let (auth, mut login) = (&*self.auth, self.login.lock());
        let (known, mechanism) = (Known::new(auth, listener), login.mechanism());
        let times = Times {
            now_ms: auth.cluster.clock.now_ms(),
            monotonic_ms: auth.cluster.clock.monotonic_ms(),
            max_session_ms: mechanism.and_then(|of| listener.mechanisms.get(&of)?.max_session_ms),
        };
        let is_logged = login.exchange().is_some_and(|exchange| exchange.refusal().is_some());
        let outcome = login.step(message, &known, times);
        if let Some(unconfirmed) = known.into_unconfirmed() {
            login.unconfirmed = Some(Box::new(unconfirmed));
        }
        let refusal = outcome.as_ref().err().or_else(|| login.exchange()?.refusal());
        if let Some(refusal) = refusal.filter(|_| !is_logged) {
            audit::failed(auth, &self.identity, mechanism, refusal);
        } else if let Some(proved) = login.proved().filter(|_| login.is_complete()) {
            audit::succeeded(auth, &self.identity, mechanism, proved);
        }
        match (outcome, head) {
            // GSSAPI ends with the client's token, and no frame follows that.
            (Ok(_), None) if mechanism == Some(Mechanism::Gssapi) && login.is_complete() => {
                Ok(Ok(Vec::new()))
            }
            (Ok(answer), _) => Ok(accepted(head, answer)),
            (Err(_), _) if login.unconfirmed.is_some() => Err(Err(CloseReason::Login(NOT_YET))),
            (Err(refusal), Some(head)) if !refusal.is_temporary => {
                Err(refused(head, refusal, &login))
            }
            (Err(_), _) => Err(Err(CloseReason::Login(FAILED))),
        }
    }
}
