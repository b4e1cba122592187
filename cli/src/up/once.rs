//! Detects a drained pipeline: all source input is acknowledged, apps have caught up and sinks have
//! written everything. Stages are checked in flow order, so one round suffices.

use std::collections::BTreeMap;
use std::time::Duration;

use connect::Idle;

use super::action::Action;
use super::desired::Desired;
use super::object::{Kind, ObjectKey};
use super::plan::Plan;
use super::platform::Platform;
use super::reconcile::connector;
use super::status::{State, Status};
use super::topological_sort::{Stage, sort_upstream_first};
use super::totals::Totals;
use super::{drops, join_misses};

/// Maximum wait for an app before the next pass.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The cause of a failure can quote a large record.
const MAX_FAILURE_CHARS: usize = 500;

/// Returns whether every Ready stage is drained. The others are stalled and never finish.
pub(crate) async fn is_drained(
    platform: &Platform,
    desired: &Desired,
    statuses: &BTreeMap<ObjectKey, Status>,
) -> bool {
    let is_ready = |stage: &Stage| statuses.get(&stage.key).is_some_and(Status::is_ready);
    for stage in sort_upstream_first(stages(desired)).iter().filter(|stage| is_ready(stage)) {
        if !is_done(platform, desired, &stage.key).await {
            tracing::debug!(stage = %stage.key, "is still processing");
            return false;
        }
    }
    true
}

/// Delays the start of each app until the stages that feed it are drained or stalled, so that its
/// results do not depend on their speed. `statuses` are those of the previous pass.
pub(crate) async fn delay_apps(
    plan: &mut Plan,
    platform: &Platform,
    desired: &Desired,
    statuses: &BTreeMap<ObjectKey, Status>,
) {
    for (key, action) in std::mem::take(&mut plan.actions) {
        if matches!(action, Action::StartApp { .. })
            && let Some(wait) = wait_for_upstream(&key, platform, desired, statuses).await
        {
            plan.statuses.insert(key, wait);
        } else {
            plan.actions.push((key, action));
        }
    }
}

/// Returns the status of an app while a stage that feeds it is neither drained nor stalled.
pub(crate) async fn wait_for_upstream(
    app: &ObjectKey,
    platform: &Platform,
    desired: &Desired,
    statuses: &BTreeMap<ObjectKey, Status>,
) -> Option<Status> {
    let stages = sort_upstream_first(stages(desired));
    let index = stages.iter().position(|stage| stage.key == *app)?;
    for Stage { key, .. } in stages[..index].iter().filter(|stage| stage.may_feed(&stages[index])) {
        let has_ended = match statuses.get(key).map(|status| &status.state) {
            Some(State::Ready) => is_done(platform, desired, key).await,
            Some(State::Stalled(_)) => true,
            Some(State::Reconciling) | None => false,
        };
        if !has_ended {
            return Some(Status::reconciling(format!("waiting for {key} to finish")));
        }
    }
    None
}

/// Returns the record counts of all apps in this run as the end of the final message, if there are apps.
pub(crate) fn totals(platform: &Platform) -> Option<String> {
    let totals = Totals::of(platform.apps.values().map(|app| &app.worker));
    let joins = platform.apps.values().map(|app| app.worker.join_counts());
    let misses: String = joins.map(|joins| join_misses::describe(&joins)).collect();
    let drops = drops::describe(platform.apps.values().flat_map(|app| app.worker.drops()));
    (!platform.apps.is_empty()).then(|| format!("; {totals}{misses}{drops}"))
}

/// Returns an error message for each app that has lost most of its input.
pub(crate) fn errors(platform: &Platform) -> Vec<String> {
    let errors = platform.apps.iter().filter_map(|(name, app)| {
        let totals = Totals::of([&app.worker]);
        let mut error = format!("error: StreamsApp/{name}: {totals}: {}", totals.problem()?);
        if let Some(failure) = app.worker.first_dead_letter() {
            error.push_str("\nfirst failure: ");
            error.extend(failure.chars().take(MAX_FAILURE_CHARS));
        }
        Some(error)
    });
    errors.collect()
}

/// Returns whether there are apps, and none has read a record in this run.
pub(crate) fn has_read_nothing(platform: &Platform) -> bool {
    !platform.apps.is_empty()
        && platform.apps.values().all(|app| app.worker.record_counts().read == 0)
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
    let pending_apps = desired.pending_apps.values().map(|app| Stage {
        key: ObjectKey::new(Kind::StreamsApp, app.declared.name.clone()),
        inputs: app.topics.inputs.iter().cloned().collect(),
        outputs: app.topics.outputs.iter().cloned().collect(),
        reads_any: false,
        writes_any: false,
    });
    connectors.chain(apps).chain(pending_apps).collect()
}

async fn is_done(platform: &Platform, desired: &Desired, key: &ObjectKey) -> bool {
    match key.kind {
        Kind::Connector => {
            let is_suspended = desired
                .connectors
                .get(&key.name)
                .is_some_and(|object| object.spec.state != crds::ConnectorState::Running);
            let Some(worker) = platform.connect.native() else { return is_suspended };
            is_suspended || matches!(worker.herder().idle(&key.name).await, Ok(Idle::Idle))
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
