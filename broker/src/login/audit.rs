//! Authentication logging and metrics. Client-supplied text is escaped.

use security::sasl::{Mechanism, Proved, Refusal};

use super::Authenticator;
use crate::session::Identity;

pub(super) fn succeeded(
    auth: &Authenticator,
    of: &Identity,
    by: Option<Mechanism>,
    proved: &Proved,
) {
    let mechanism = by.map_or("none", Mechanism::name);
    auth.metrics.login(&of.listener, mechanism, "success");
    tracing::debug!(
        target: "audit", principal = ?proved.principal.as_str(), peer = %of.peer, listener = %of.listener,
        mechanism, delegation_token = proved.is_delegated, "logged in"
    );
}

pub(super) fn failed(
    auth: &Authenticator,
    of: &Identity,
    by: Option<Mechanism>,
    refusal: &Refusal,
) {
    let mechanism = by.map_or("none", Mechanism::name);
    auth.metrics.login(&of.listener, mechanism, "failure");
    let Some(left_out) = auth.logins.failures.admit(auth.cluster.clock.monotonic_ms()) else {
        return;
    };
    tracing::info!(
        target: "audit", user = ?refusal.user, peer = %of.peer, listener = %of.listener, mechanism,
        cause = ?refusal.cause, left_out = Some(left_out).filter(|count| *count > 0), "login failed"
    );
}
