//! FindCoordinator: returns the leader of a key's partition of `__consumer_offsets`,
//! `__transaction_state` or `__share_group_state`. The first lookup creates the topic.

use std::sync::Arc;

use groups::partition_for;
use protocol::messages::find_coordinator_response::Coordinator;
use protocol::messages::{FindCoordinatorRequest, FindCoordinatorResponse};
use protocol::{ErrorCode, Str};
use quorum::MetadataImage;
use quorum::image::BrokerImage;

use super::coordinator_topic::{self, CoordinatorTopic, OFFSETS, SHARE_STATE, TRANSACTIONS};
use crate::cluster::Cluster;
use crate::listener::Listeners;
use crate::session::RequestContext;
use crate::share::{self, ShareKey};
use crate::transactions::{DISABLED_MESSAGE, is_disabled};

/// Key types.
const GROUP: i8 = 0;
const TRANSACTIONAL_ID: i8 = 1;
const SHARE_PARTITION: i8 = 2;
/// First version with share partitions.
const SHARE_FROM: i16 = 6;
/// First version that asks for several keys.
const BATCHED_FROM: i16 = 4;

pub(crate) async fn handle(
    cluster: &Cluster,
    listeners: &Listeners,
    ctx: &RequestContext,
    request: FindCoordinatorRequest,
    version: i16,
) -> FindCoordinatorResponse {
    let keys = if version >= BATCHED_FROM { request.coordinator_keys } else { vec![request.key] };
    let mut coordinators = Vec::with_capacity(keys.len());
    for key in keys {
        let found = match request.key_type {
            GROUP => find(cluster, listeners, ctx, &OFFSETS, &key).await,
            TRANSACTIONAL_ID if transactions_never_enabled(&cluster.image()) => {
                Err((ErrorCode::COORDINATOR_NOT_AVAILABLE, DISABLED_MESSAGE.to_owned()))
            }
            TRANSACTIONAL_ID => find(cluster, listeners, ctx, &TRANSACTIONS, &key).await,
            SHARE_PARTITION if version >= SHARE_FROM => {
                find_share(cluster, listeners, ctx, &key).await
            }
            other => Err((
                ErrorCode::INVALID_REQUEST,
                format!("version {version} has no key type {other}"),
            )),
        };
        coordinators.push(coordinator(key, found));
    }
    if version >= BATCHED_FROM {
        return FindCoordinatorResponse { coordinators, ..Default::default() };
    }
    let single = coordinators.pop().unwrap_or_default();
    FindCoordinatorResponse {
        error_code: single.error_code,
        error_message: single.error_message,
        node_id: single.node_id,
        host: single.host,
        port: single.port,
        ..Default::default()
    }
}

/// Returns whether transactions were never used. Open ones must be able to end after the feature is
/// disabled.
fn transactions_never_enabled(image: &MetadataImage) -> bool {
    is_disabled(image) && image.topic(TRANSACTIONS.name).is_none()
}

type Lookup = Result<(i32, Str, u16), (ErrorCode, String)>;

fn coordinator(key: Str, found: Lookup) -> Coordinator {
    match found {
        Ok((node_id, host, port)) => {
            Coordinator { key, node_id, host, port: i32::from(port), ..Default::default() }
        }
        Err((error, message)) => Coordinator {
            key,
            node_id: -1,
            port: -1,
            error_code: error.into(),
            error_message: Some(Str::from(message)),
            ..Default::default()
        },
    }
}

async fn find_share(
    cluster: &Cluster,
    listeners: &Listeners,
    ctx: &RequestContext,
    key: &str,
) -> Lookup {
    let Some(key) = ShareKey::parse(key) else {
        return Err((
            ErrorCode::INVALID_REQUEST,
            "the key must be group:topicId:partition".to_owned(),
        ));
    };
    if !share::is_enabled(&cluster.image()) {
        let message = "share groups are disabled; raise the feature share.version";
        return Err((ErrorCode::COORDINATOR_NOT_AVAILABLE, message.to_owned()));
    }
    find(cluster, listeners, ctx, &SHARE_STATE, &key.to_string()).await
}

async fn find(
    cluster: &Cluster,
    listeners: &Listeners,
    ctx: &RequestContext,
    topic: &CoordinatorTopic,
    key: &str,
) -> Lookup {
    let mut image = cluster.image();
    if image.topic(topic.name).is_none() {
        coordinator_topic::create(cluster, topic).await?;
        image = cluster.image();
    }
    let found = leader(&image, topic.name, key).and_then(|leader| {
        let (host, port) = listeners.address_of(&image, leader, &ctx.identity.listener)?;
        Some((leader.id, host, port))
    });
    found.ok_or_else(|| {
        let error = ErrorCode::COORDINATOR_NOT_AVAILABLE;
        (error, error.message().to_owned())
    })
}

fn leader<'a>(image: &'a MetadataImage, topic: &str, key: &str) -> Option<&'a Arc<BrokerImage>> {
    let topic = image.topic(topic)?;
    let partition = partition_for(key, i32::try_from(topic.partitions.len()).ok()?);
    image.broker(topic.partition(partition)?.leader)
}
