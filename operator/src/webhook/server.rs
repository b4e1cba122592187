//! The webhook server, which runs on every operator replica.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::Uri;
use axum::routing::post;
use axum::{Json, Router};
use http_server::Limits;
use kube::Client;
use serde_json::Value;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::configuration::ServiceRef;
use super::review::Review;
use super::token;
use crate::clients::kafka::KafkaClients;
use crate::config::extensions::Extensions;
use crate::config::{OperatorConfig, WebhookConfig};
use crate::metrics::Metrics;
use crate::pki::{self, Serving};
use crate::webhook::eviction::EvictionHandler;
use crate::webhook::preview::Previewer;
use crate::webhook::validation::Validator;

/// Paths of the webhooks.
pub(super) const EVICT: &str = "/evict";
pub(super) const PREVIEW: &str = "/preview";
pub(super) const VALIDATE: &str = "/validate";
/// Certificate reload intervals before and after the first successful read.
const INITIAL_RELOAD_INTERVAL: Duration = Duration::from_secs(2);
const RELOAD_INTERVAL: Duration = Duration::from_secs(30);

/// Connection limits. API servers keep their connections alive between requests.
const LIMITS: Limits = Limits { connections: 256, request_timeout: Duration::from_secs(30) };

/// The webhook cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum ServerError {
    /// The port could not be opened.
    #[error("failed to listen on {address} for admission requests")]
    Listen {
        /// The listen address.
        address: SocketAddr,
        /// The underlying error.
        #[source]
        source: io::Error,
    },
    /// The HTTP client could not be created.
    #[error("failed to create the HTTP client")]
    Http(#[from] reqwest::Error),
}

pub(crate) struct WebhookServer {
    pub(crate) address: SocketAddr,
    pub(crate) serving: Serving,
    pub(crate) service_ref: ServiceRef,
    /// Ends after shutdown, once the requests in progress are answered.
    pub(crate) task: JoinHandle<()>,
}

struct Shared {
    eviction_handler: EvictionHandler,
    previewer: Previewer,
    validator: Validator,
    serving: Serving,
}

impl WebhookServer {
    /// Opens the port and serves it in the background until `stop`.
    pub(crate) async fn start(
        client: &Client,
        config: &OperatorConfig,
        extensions: Extensions,
        webhook: &WebhookConfig,
        metrics: Arc<Metrics>,
        stop: CancellationToken,
    ) -> Result<Self, ServerError> {
        let serving = Serving::default();
        let to_error = |source| ServerError::Listen { address: webhook.listen, source };
        let listener = TcpListener::bind(webhook.listen).await.map_err(to_error)?;
        let address = listener.local_addr().map_err(to_error)?;
        let http = transport::http::plain().build()?;
        let previewer = Previewer {
            client: client.clone(),
            http: http.clone(),
            kafka: KafkaClients::default(),
            default_image: config.image.clone(),
            check_broker_config: extensions.check_broker_config,
        };
        let kafka = KafkaClients::default();
        let validator = Validator {
            client: client.clone(),
            http: http.clone(),
            kafka: KafkaClients::default(),
        };
        let eviction_handler = EvictionHandler { client: client.clone(), http, kafka, metrics };
        let router = routes().with_state(Arc::new(Shared {
            eviction_handler,
            previewer,
            validator,
            serving: serving.clone(),
        }));
        let service_ref =
            ServiceRef { namespace: config.own_namespace.clone(), name: webhook.name.clone() };
        tokio::spawn(reload_certificate(
            client.clone(),
            service_ref.clone(),
            serving.clone(),
            stop.clone(),
        ));
        let secured = serving.clone();
        let handshake = move |stream| secured.clone().handshake(stream);
        let task =
            tokio::spawn(http_server::serve_secured(listener, handshake, router, LIMITS, stop));
        Ok(Self { address, serving, service_ref, task })
    }
}

/// Reads the certificate that the leader has written.
async fn reload_certificate(
    client: Client,
    service_ref: ServiceRef,
    serving: Serving,
    stop: CancellationToken,
) {
    loop {
        match pki::read(&client, &service_ref.namespace, &service_ref.name).await {
            Ok(Some(material)) => {
                if let Err(error) = serving.set(material) {
                    let error = &error as &dyn std::error::Error;
                    tracing::warn!(error, "the webhook's certificate is unusable");
                }
            }
            Ok(None) => tracing::debug!("there is no certificate for the webhook yet"),
            Err(failure) => tracing::warn!(%failure, "the webhook has no certificate"),
        }
        let pause = if serving.is_set() { RELOAD_INTERVAL } else { INITIAL_RELOAD_INTERVAL };
        tokio::select! {
            () = stop.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
        }
    }
}

fn routes() -> Router<Arc<Shared>> {
    // During an upgrade, an older leader registers the paths without a token.
    Router::new()
        .route(EVICT, post(evict))
        .route(PREVIEW, post(preview))
        .route(&format!("{EVICT}/{{token}}"), post(evict))
        .route(&format!("{PREVIEW}/{{token}}"), post(preview))
        .route(&format!("{VALIDATE}/{{token}}"), post(validate))
}

async fn evict(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    Json(review): Json<Review>,
) -> Json<Value> {
    if !token::is_in(&uri, &shared.serving) {
        // `kubectl drain` retries this status.
        return Json(review.request.deny(429, "TooManyRequests", token::MISSING));
    }
    Json(shared.eviction_handler.handle(&review.request).await)
}

async fn preview(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    Json(review): Json<Review>,
) -> Json<Value> {
    if !token::is_in(&uri, &shared.serving) {
        let warning = format!("cannot preview this change: {}", token::MISSING);
        return Json(review.request.allow(&[warning]));
    }
    Json(shared.previewer.handle(&review.request).await)
}

async fn validate(
    State(shared): State<Arc<Shared>>,
    uri: Uri,
    Json(review): Json<Review>,
) -> Json<Value> {
    if !token::is_in(&uri, &shared.serving) {
        return Json(review.request.allow(&[]));
    }
    Json(shared.validator.handle(&review.request).await)
}

#[cfg(test)]
mod tests;
