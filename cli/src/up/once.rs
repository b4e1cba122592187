//! Detects a drained pipeline: all source input is acknowledged, apps have caught up and sinks have
//! written everything. Stages are checked in flow order, so one round suffices.

use std::collections::BTreeMap;
use std::time::Duration;

use connect::Idle;

use super::desired::Desired;
use super::flow::{Stage, downstream};
use super::object::{Kind, ObjectKey};
use super::platform::Platform;
use super::reconcile::connector;
use super::status::Status;

/// Maximum wait for an app before the next pass.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Returns whether every Ready stage is drained. The others are stalled and never finish.
pub(crate) async fn is_used_up(
    platform: &Platform,
    desired: &Desired,
    statuses: &BTreeMap<ObjectKey, Status>,
) -> bool {
    let ready = |stage: &Stage| statuses.get(&stage.key).is_some_and(Status::is_ready);
    for stage in downstream(stages(desired)).iter().filter(|stage| ready(stage)) {
        if !is_done(platform, desired, &stage.key).await {
            tracing::debug!(stage = %stage.key, "is still processing");
            return false;
        }
    }
    true
}

fn stages(desired: &Desired) -> Vec<Stage> {
    let connectors = desired.connectors.values().map(|object| Stage {
        key: ObjectKey::new(Kind::Connector, object.name.clone()),
        inputs: connector::inputs(object).into_iter().collect(),
        outputs: connector::outputs(object).into_iter().collect(),
        reads_any: connector::has_unknown_inputs(object),
        writes_any: connector::is_source(object),
    });
    let apps = desired.apps.values().map(|app| Stage {
        key: ObjectKey::new(Kind::StreamsApp, app.declared.name.clone()),
        inputs: app.input_topics().into_iter().collect(),
        outputs: app.output_topics().into_iter().collect(),
        reads_any: false,
        writes_any: false,
    });
    connectors.chain(apps).collect()
}

async fn is_done(platform: &Platform, desired: &Desired, key: &ObjectKey) -> bool {
    match key.kind {
        Kind::Connector => {
            let suspended = desired
                .connectors
                .get(&key.name)
                .is_some_and(|object| object.spec.state != crds::ConnectorState::Running);
            suspended || matches!(platform.connect.herder().idle(&key.name).await, Ok(Idle::Idle))
        }
        _ => match platform.apps.get(&key.name) {
            Some(app) => {
                let caught_up = tokio::time::timeout(TIMEOUT, app.worker.caught_up()).await;
                matches!(caught_up, Ok(Ok(())))
            }
            None => true,
        },
    }
}
