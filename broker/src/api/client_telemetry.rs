//! GetTelemetrySubscriptions and PushTelemetry (KIP-714). They compile regular expressions and
//! decompress, so they run on a blocking thread.

use std::sync::Arc;

use protocol::messages::{
    GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse, PushTelemetryRequest,
    PushTelemetryResponse,
};
use protocol::records::Compression;
use protocol::{ErrorCode, Str, Uuid};
use tokio::task::spawn_blocking;

use crate::session::RequestContext;
use crate::telemetry::Telemetry;

/// In order of preference.
const CODECS: [Compression; 4] =
    [Compression::Zstd, Compression::Lz4, Compression::Gzip, Compression::Snappy];

pub(crate) async fn subscriptions(
    telemetry: &Arc<Telemetry>,
    ctx: &RequestContext,
    request: GetTelemetrySubscriptionsRequest,
    _version: i16,
) -> GetTelemetrySubscriptionsResponse {
    let mut client_instance_id = request.client_instance_id;
    if client_instance_id.is_zero() {
        client_instance_id = Uuid::from_random(fastrand::u128(..));
    }
    let telemetry = Arc::clone(telemetry);
    let ctx = ctx.clone();
    let respond = move || {
        let subscription = telemetry.subscription(client_instance_id, &ctx);
        GetTelemetrySubscriptionsResponse {
            client_instance_id,
            subscription_id: subscription.id(),
            accepted_compression_types: CODECS.map(|codec| codec.code() as i8).into(),
            push_interval_ms: subscription.interval_ms,
            telemetry_max_bytes: telemetry.max_bytes.try_into().unwrap_or(i32::MAX),
            // Prometheus expects cumulative counters.
            delta_temporality: false,
            requested_metrics: subscription.prefixes.into_iter().map(Str::from).collect(),
            ..Default::default()
        }
    };
    spawn_blocking(respond).await.unwrap_or_else(|_| GetTelemetrySubscriptionsResponse {
        error_code: ErrorCode::UNKNOWN_SERVER_ERROR.0,
        ..Default::default()
    })
}

pub(crate) async fn push(
    telemetry: &Arc<Telemetry>,
    ctx: &RequestContext,
    request: PushTelemetryRequest,
    _version: i16,
) -> PushTelemetryResponse {
    let telemetry = Arc::clone(telemetry);
    let ctx = ctx.clone();
    let pushed = spawn_blocking(move || telemetry.push(&request, &ctx)).await;
    let error = pushed.unwrap_or(Err(ErrorCode::UNKNOWN_SERVER_ERROR)).err();
    PushTelemetryResponse { error_code: error.unwrap_or(ErrorCode::NONE).0, ..Default::default() }
}
