//! Routes the frames of a SASL connection through its [`Login`].

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use protocol::messages::{
    ApiVersionsResponse, SaslAuthenticateRequest, SaslHandshakeRequest, SaslHandshakeResponse,
};
use protocol::{ApiKey, Decoder, ErrorCode, Str};
use ring::rand::{SystemRandom, generate};
use security::sasl::Refusal;

use super::accounts::Known;
use super::turn::{FAILED, NOT_YET, Turn};
use super::wire::{Head, read};
use super::{Authenticator, audit, is_current};
use crate::connection::Reply;
use crate::session::login::{Framing, Route};
use crate::session::{CloseReason, Session};

/// Handles authentication frames and rejects disallowed ones. Returns `None` to dispatch the frame.
pub(crate) fn intercept(
    auth: &Arc<Authenticator>,
    session: &mut Session,
    frame: &Bytes,
) -> Option<Reply> {
    let login = session.login()?;
    let number = |at: usize| Some(i16::from_be_bytes(*frame.get(at..)?.first_chunk()?));
    let api = number(0).and_then(|key| ApiKey::try_from(key).ok());
    let (route, is_unconfirmed) = {
        let mut login = login.lock();
        let route = login.route(api, number(2).unwrap_or(-1), auth.cluster.clock.monotonic_ms());
        (route, login.unconfirmed.is_some())
    };
    if route == Route::Dispatch && !is_unconfirmed {
        session.take_up_login();
        return None;
    }
    let (login, identity) = (Arc::clone(login), Arc::clone(session.identity()));
    let turn = Turn { auth: Arc::clone(auth), login, identity };
    let reply = match route {
        Route::Dispatch => match confirm(&turn) {
            Ok(()) => {
                session.take_up_login();
                return None;
            }
            Err(reason) => Err(reason),
        },
        Route::Handshake => handshake(&turn, session, frame),
        Route::Message(Framing::Raw) => turn.message(session, None, frame.clone()),
        Route::Message(Framing::Requests) => read::<SaslAuthenticateRequest>(frame)
            .and_then(|(head, request)| turn.message(session, Some(head), request.auth_bytes)),
        Route::Interrupts => interruption(&turn, session, api, frame),
        Route::Ended => Err(CloseReason::Login(FAILED)),
        Route::Close(why) => {
            turn.audit(&Refusal::new("", why));
            Err(CloseReason::Login(why))
        }
    };
    Some(reply.unwrap_or_else(Reply::Close))
}

/// If the login used possibly stale metadata, waits to catch up and rechecks it.
pub(crate) fn unconfirmed(
    auth: &Arc<Authenticator>,
    session: &Session,
) -> Option<BoxFuture<'static, Result<(), CloseReason>>> {
    let login = Arc::clone(session.login().filter(|login| login.lock().unconfirmed.is_some())?);
    let turn = Turn { auth: Arc::clone(auth), login, identity: Arc::clone(session.identity()) };
    Some(Box::pin(async move {
        let has_caught_up = turn.auth.authorization.wait_to_catch_up().await;
        if has_caught_up { confirm(&turn) } else { Err(CloseReason::Login(NOT_YET)) }
    }))
}

/// Rechecks a login against current metadata.
fn confirm(turn: &Turn) -> Result<(), CloseReason> {
    if !is_current(&turn.auth) {
        return Ok(());
    }
    let known = Known::new(&turn.auth, turn.listener()?);
    match turn.login.lock().unconfirmed.take() {
        Some(earlier) if !known.confirms(&earlier) => {
            Err(CloseReason::Login("the user's credential has changed"))
        }
        _ => Ok(()),
    }
}

fn handshake(turn: &Turn, session: &mut Session, frame: &Bytes) -> Result<Reply, CloseReason> {
    let (head, request) = read::<SaslHandshakeRequest>(frame)?;
    let enabled = turn.listener()?.mechanisms.keys();
    let mechanisms = enabled.clone().map(|mechanism| Str::from(mechanism.name())).collect();
    let mut response = SaslHandshakeResponse { error_code: 0, mechanisms };
    let Some(mechanism) = enabled.copied().find(|known| request.mechanism == known.name()) else {
        let asked: String = request.mechanism.chars().take(32).collect();
        turn.audit(&Refusal::new("", format!("the mechanism {asked} is not enabled")));
        response.error_code = ErrorCode::UNSUPPORTED_SASL_MECHANISM.0;
        return turn.refuse(session, head.answer(ApiKey::SaslHandshake, &response));
    };
    let random = generate::<[u8; 16]>(&SystemRandom::new());
    let random =
        random.map_err(|_| CloseReason::Login("the system's random number generator failed"))?;
    let nonce = format!("{:032x}", u128::from_be_bytes(random.expose()));
    let framing = if head.version == 0 { Framing::Raw } else { Framing::Requests };
    if let Err(refusal) = turn.login.lock().begin(mechanism, framing, nonce) {
        audit::failed(&turn.auth, &turn.identity, Some(mechanism), &refusal);
    }
    head.answer(ApiKey::SaslHandshake, &response).map(Reply::Now)
}

/// The two requests that a confused client may repeat get an answer before the connection ends.
fn interruption(
    turn: &Turn,
    session: &mut Session,
    api: Option<ApiKey>,
    frame: &Bytes,
) -> Result<Reply, CloseReason> {
    const WHY: &str = "another request came within the SASL exchange";
    turn.audit(&Refusal::new("", WHY));
    let (head, error_code) =
        (Head::read(&mut Decoder::new(frame.clone()))?, ErrorCode::ILLEGAL_SASL_STATE.0);
    let answer = match api {
        Some(key @ ApiKey::SaslHandshake) => {
            head.answer(key, &SaslHandshakeResponse { error_code, ..Default::default() })
        }
        Some(key @ ApiKey::ApiVersions) => {
            head.answer(key, &ApiVersionsResponse { error_code, ..Default::default() })
        }
        _ => Err(CloseReason::Login(WHY)),
    };
    turn.refuse(session, answer)
}
