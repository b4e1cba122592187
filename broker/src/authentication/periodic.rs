//! Periodic authentication tasks: refreshing keys and, on the active controller, adding initial
//! users and removing expired tokens.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use quorum::controller::{AddInitialUsers, RemoveExpiredTokens};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::Authenticator;
use crate::cluster::SubmitError;
use crate::config::keys;

const RETRY_DELAY: Duration = Duration::from_millis(100);

pub(crate) async fn run(auth: Arc<Authenticator>, stop: CancellationToken) {
    let listeners = auth.sasl.listeners.values();
    let sources = listeners.filter_map(|listener| listener.oauth.as_ref()?.key_source());
    let mut refreshes = Vec::new();
    for source in sources {
        refreshes.push(source.run());
    }
    let all =
        async { tokio::join!(join_all(refreshes), add_initial_users(&auth), remove_tokens(&auth)) };
    stop.run_until_cancelled(all).await;
}

/// Writes the initial users to the metadata, unless that has happened. Only the active controller
/// can do so.
pub(crate) async fn store_initial_users(auth: &Authenticator) -> Result<(), SubmitError> {
    let users = auth.sasl.initial_credentials(&auth.cluster.id);
    if users.is_empty() || auth.cluster.image().credentials().has_initial_users() {
        return Ok(());
    }
    auth.cluster.controller.submit_on_standby(AddInitialUsers(users.to_vec())).await
}

async fn add_initial_users(auth: &Authenticator) {
    let users = auth.sasl.initial_credentials(&auth.cluster.id);
    while !users.is_empty() && !auth.cluster.image().credentials().has_initial_users() {
        if auth.cluster.quorum.leads() {
            // The leadership may have ended meanwhile; its successor does this as well.
            store_initial_users(auth).await.ok();
        }
        sleep(RETRY_DELAY).await;
    }
    let image = auth.cluster.image();
    for (user, ..) in users.iter().filter(|user| image.credentials().get(&user.0, user.1).is_none())
    {
        tracing::warn!(
            ?user,
            "this user of --add-scram does not exist: the flag creates users only once per cluster"
        );
    }
}

async fn remove_tokens(auth: &Authenticator) {
    let interval =
        auth.cluster.configs.static_value(keys::DELEGATION_TOKEN_EXPIRY_CHECK_INTERVAL_MS);
    let interval = Duration::from_millis(interval.unsigned_abs()).max(RETRY_DELAY);
    loop {
        sleep(interval).await;
        let command = RemoveExpiredTokens { now_ms: auth.cluster.clock.now_ms() };
        while auth.cluster.quorum.leads()
            && let Ok(tokens @ 1..) = auth.cluster.controller.submit_without_apply(command).await
        {
            tracing::info!(tokens, "removed delegation tokens that had expired");
        }
    }
}
