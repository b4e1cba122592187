//! Connects [`crate::manifest`] to the cluster: takes over the existing state when a session starts.
//!
//! Nothing is changed before the edit is accepted, so that a rejected one can be undone. A rebuild is
//! stored before its first topic is deleted, so that any worker can continue it.

use super::context::WorkerContext;
use super::error::SessionError;
use super::manifest_topic::ManifestTopic;
use super::plan::{KnownTopics, Plan, PlanError};
use super::thread::StreamThread;
use super::{internal_topics, limits, scan};
use crate::manifest::{self, Contents, Edit, Manifest, Observed, Rebuild, Scope, TopicOffsets};
use crate::platform::{Admin, Client, RealClient, planted, runtime_client, timeout};
use crate::task::Reason;
use crate::watermark::Stamp;
use crate::{Input, Topology};
use client::{ClientError, ConsumerRecord, OffsetSpec};
use protocol::ErrorCode;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

/// Time after which [`Topology::preview_edit`] leaves the decision to the workers.
const PREVIEW_TIMEOUT: Duration = Duration::from_secs(5);

/// Time after which an app starts without knowing whether other apps write its views.
const OTHER_WRITERS_TIMEOUT: Duration = Duration::from_secs(10);

/// The effect that a version of an app would have on the existing state.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EditPreview {
    /// The error with which workers would reject the version.
    pub rejection: Option<String>,
    /// The internal topics that a rebuild would delete.
    pub deleted_topics: BTreeSet<String>,
}

impl Topology {
    /// Compares a declared app with its state in the cluster, as its workers would, and changes
    /// nothing. The result is empty if the cluster does not provide the facts in time.
    pub async fn preview_edit(&self, client: &RealClient, application_id: &str) -> EditPreview {
        let Some(client) = runtime_client(client) else { return EditPreview::default() };
        let preview = async {
            let stored = ManifestTopic::new(client, application_id).read().await?;
            if stored == Manifest::default() {
                return Ok(None);
            }
            decide(client, self, application_id, &stored)
                .await
                .map(|decision| decision.next.rebuild)
        };
        match timeout(PREVIEW_TIMEOUT, Box::pin(preview)).await {
            Ok(Ok(Some(rebuild))) => EditPreview {
                rejection: None,
                deleted_topics: rebuild.obsolete.into_keys().collect(),
            },
            Ok(Err(SessionError::Edit(rejection))) => {
                EditPreview { rejection: Some(rejection.to_string()), ..EditPreview::default() }
            }
            _ => EditPreview::default(),
        }
    }
}

/// The reason that [`read_manifest`] has failed.
pub(crate) struct UnreadableManifest {
    pub(crate) reason: String,
    pub(crate) is_retriable: bool,
}

/// Returns the manifest of an app that is to be reset, if it has one.
pub(crate) async fn read_manifest(
    client: &RealClient,
    application_id: &str,
) -> Result<Option<Manifest>, UnreadableManifest> {
    let Some(client) = runtime_client(client) else { return Ok(None) };
    let mut topic = ManifestTopic::new(client, application_id);
    let stored = Box::pin(topic.read()).await.map_err(|error| UnreadableManifest {
        reason: error.to_string(),
        is_retriable: !error.is_final() && !error.is_forbidden(),
    })?;
    Ok((stored != Manifest::default()).then_some(stored))
}

/// Records a reset in the app's manifest, so that workers do not treat the offsets as expired. A
/// failure is only logged, because the reset itself is complete.
pub(crate) async fn record_reset(client: &RealClient, application_id: &str) {
    let Some(client) = runtime_client(client) else { return };
    let mut topic = ManifestTopic::new(client, application_id);
    let record = async {
        let stored = topic.read().await?;
        match stored.after_reset() {
            Some(manifest) => topic.replace(manifest).await,
            None => Ok(()),
        }
    };
    if let Err(error) = Box::pin(record).await {
        tracing::warn!(app = application_id, %error,
            "cannot record the reset in the app's manifest: its workers may report `MissedInput`");
    }
}

struct Decision {
    next: Manifest,
    warnings: Vec<String>,
    /// The inputs whose unread records may have been deleted after their offsets expired.
    missed_inputs: Vec<String>,
}

/// An accepted edit whose topics do not exist yet.
pub(super) struct AcceptedEdit {
    topic: ManifestTopic,
    stored: Manifest,
    next: Manifest,
    warnings: Vec<String>,
    /// The incomplete rebuild, limited to this version's topics.
    pub rebuild: Option<Arc<Rebuild>>,
}

impl StreamThread {
    /// Accepts or rejects this version of the app, and deletes the state that it rebuilds. Returns
    /// `None` if the app keeps no manifest.
    pub(super) fn begin_edit(
        &self,
        known: &KnownTopics,
    ) -> Result<Option<AcceptedEdit>, SessionError> {
        let context = &self.context;
        let WorkerContext { client, admin, topology, application_id: app, .. } = context;
        if topology.store_logic.is_none() {
            return Ok(None);
        }
        let mut topic = ManifestTopic::new(client, app);
        let read = context.wait(topic.read())?;
        let Some(mut stored) = context.skip_if_forbidden(&topic, read)? else { return Ok(None) };
        let decision = context.wait(decide(client, topology, app, &stored))?;
        // The facts contradict the manifest if another worker has begun the edit meanwhile.
        if decision.is_err() && context.wait(topic.read())?? != stored {
            return Err(SessionError::ManifestChanged);
        }
        let Decision { next, mut warnings, missed_inputs } = decision?;
        // A new rebuild has made this check already.
        if topology.has_views()
            && next.rebuild_id == stored.rebuild_id
            && !self.cross_session.lock().has_applied_edit
        {
            warnings.extend(context.wait(find_shared_views(client, app, &next))?);
        }
        for input in missed_inputs {
            let message = "the app has no offsets for this input, which has lost its oldest records: \
                 unless you have reset the app, its offsets have expired, and its results can lack \
                 or repeat records";
            context.report(Reason::MissedInput, &input, message);
        }
        if let Some(rebuild) = &next.rebuild {
            context.keep_lasting_problems(rebuild)?;
        }
        let mut previous = None;
        if next.rebuild_id != stored.rebuild_id {
            if self.cross_session.lock().has_applied_edit {
                return Err(SessionError::Superseded);
            }
            internal_topics::check(topology, app, known)?;
            context.wait(topic.replace(next.clone()))??;
            previous = Some(std::mem::replace(&mut stored, next.clone()));
        }
        let mut rebuild = next.rebuild.clone();
        if let Some(rebuild) = &mut rebuild {
            context.wait(delete_obsolete(admin, rebuild, &mut topic, previous))??;
            rebuild.retain_topics(|name| known.get(name).map(|(id, _)| *id));
        }
        Ok(Some(AcceptedEdit { topic, stored, next, warnings, rebuild: rebuild.map(Arc::new) }))
    }

    /// Stores the manifest of an accepted version, whose topics are in `plan`.
    pub(super) fn finish_edit(
        &self,
        edit: AcceptedEdit,
        plan: &mut Plan,
    ) -> Result<(), SessionError> {
        let AcceptedEdit { mut topic, stored, mut next, warnings, rebuild } = edit;
        let context = &self.context;
        let app = &context.application_id;
        for (name, id) in rebuild.iter().flat_map(|rebuild| &rebuild.obsolete) {
            // A broker's metadata can lag the deletion.
            if plan.topic_id(&name.into()).to_string() == *id {
                return Err(SessionError::ManifestChanged);
            }
        }
        for entry in next.entries.iter_mut().filter(|entry| entry.topic_id.is_none()) {
            entry.topic_id = Some(plan.topic_id(&entry.topic(app).into()).to_string());
        }
        plan.rebuild_id = next.rebuild_id;
        plan.rebuild = rebuild;
        planted!(ManifestNotReplaced if !stored.entries.is_empty() => return Ok(()));
        for warning in warnings {
            context.report_described(Reason::IncompleteEdit, &warning);
        }
        context.check_view_partitions(&mut next, plan);
        if next != stored {
            let written = context.wait(topic.replace(next))?;
            context.skip_if_forbidden(&topic, written)?;
        }
        self.cross_session.lock().has_applied_edit = true;
        Ok(())
    }
}

impl WorkerContext {
    /// The ACLs or the quota of an existing app may not allow another topic.
    fn skip_if_forbidden<T>(
        &self,
        topic: &ManifestTopic,
        result: Result<T, SessionError>,
    ) -> Result<Option<T>, SessionError> {
        match result {
            Err(error) if error.is_forbidden() => {
                tracing::warn!(app = %self.application_id, topic = topic.name, %error,
                    "edits are neither validated nor backfilled: allow the app to create, read and \
                     write this topic");
                Ok(None)
            }
            result => result.map(Some),
        }
    }
}

/// Deletes the state that `rebuild` replaces. If the brokers deny that and the state is intact,
/// restores the `previous` manifest, so that the edit can be undone.
async fn delete_obsolete(
    admin: &Admin,
    rebuild: &Rebuild,
    topic: &mut ManifestTopic,
    previous: Option<Manifest>,
) -> Result<(), SessionError> {
    const DENIED: [ErrorCode; 2] =
        [ErrorCode::TOPIC_DELETION_DISABLED, ErrorCode::TOPIC_AUTHORIZATION_FAILED];
    let Err(failure) = internal_topics::delete(admin, &rebuild.obsolete).await else {
        return Ok(());
    };
    if let PlanError::Delete { error, .. } = &failure
        && error.code().is_some_and(|code| DENIED.contains(&code))
        && let Some(previous) = previous
    {
        let names = Vec::from_iter(rebuild.obsolete.keys().cloned());
        let existing = internal_topics::existing(admin, &names).await?;
        let existing = existing.into_iter().map(|(name, id)| (name, id.to_string()));
        if BTreeMap::from_iter(existing) == rebuild.obsolete {
            topic.replace(previous).await?;
            return Err(SessionError::DeletionDenied(failure));
        }
    }
    Err(failure.into())
}

async fn decide(
    client: &Client,
    topology: &Topology,
    app: &str,
    stored: &Manifest,
) -> Result<Decision, SessionError> {
    let observed = observe(client, topology, app, stored).await?;
    let mut edit = Edit::new(topology, app, stored, &observed);
    let unread = with_unread_records(client, &edit.abandoned_topics(), &observed).await?;
    let scope = edit.scope(&unread)?;
    for topic in edit.new_tables() {
        if scan::ranges(client, &topic).await?.iter().any(|(_, offsets)| !offsets.is_empty()) {
            edit.mark_shared(topic);
        }
    }
    let restarted = edit.inputs_without_positions(scope.as_ref());
    let restarts = list(client, &restarted, OffsetSpec::Earliest).await?;
    let missed = restarts.iter().filter(|(topic, starts)| edit.has_lost_records(topic, starts));
    let missed_inputs = missed.map(|(topic, _)| topic.clone()).collect();
    let starts = list(client, &edit.unread_inputs(), OffsetSpec::Earliest).await?;
    let mut next = edit.keep(starts, scope.as_ref());
    next.complete_reset(restarts);
    if let Some(mut scope) = scope {
        edit.warnings.extend(exclude_shared(client, app, &mut scope.tables, |_, _| true).await?);
        let contents = inspect(client, &scope, &observed).await?;
        edit.rebuild(&mut next, scope, contents, fastrand::u64(..))?;
    }
    Ok(Decision { next, warnings: edit.warnings, missed_inputs })
}

async fn observe(
    client: &Client,
    topology: &Topology,
    app: &str,
    stored: &Manifest,
) -> Result<Observed, ClientError> {
    let admin = client.admin();
    let names = Vec::from_iter(Edit::topics(topology, app, stored));
    let mut observed = Observed::default();
    for (name, id) in internal_topics::existing(&admin, &names).await? {
        observed.ids.insert(name, id.to_string());
    }
    let external = &topology.source_topics() | &topology.sink_topics();
    let mut external: BTreeSet<String> = external.into_iter().map(String::from).collect();
    external.extend(stored.inputs().cloned());
    let external = Vec::from_iter(external);
    for (name, configs) in admin.describe_topic_configs(&external).await? {
        let Ok(configs) = configs else { continue };
        if let Some(policy) = limits::value(&configs, limits::CLEANUP_POLICY) {
            observed.policies.insert(name, policy.to_owned());
        }
    }
    observed.committed = admin.committed_offsets(app).await?;
    Ok(observed)
}

/// Returns a warning for each updating view that another app has written too, as after the app was
/// renamed and renamed back. The view's topic then differs from this app's state.
async fn find_shared_views(client: &Client, app: &str, manifest: &Manifest) -> Vec<String> {
    let views = manifest.written().filter(|(_, view)| view.is_table);
    let mut views = views.map(|(topic, _)| topic.clone()).collect();
    let is_shared = |other: &Manifest, topic: &str| !manifest.has_other_topic_id(other, topic);
    let find = Box::pin(exclude_shared(client, app, &mut views, is_shared));
    // Another app's manifest can be offline, which must not stop this app.
    match timeout(OTHER_WRITERS_TIMEOUT, find).await {
        Ok(Ok(warnings)) => warnings,
        _ => {
            tracing::warn!(app, "cannot check whether other apps write the topics of the views");
            Vec::new()
        }
    }
}

/// Removes the `tables` that other apps write too, because the rows of their writers cannot be told
/// apart. Returns a warning for each. `is_shared` filters the outputs of the other manifests.
async fn exclude_shared(
    client: &Client,
    app: &str,
    tables: &mut BTreeSet<String>,
    is_shared: impl Fn(&Manifest, &str) -> bool,
) -> Result<Vec<String>, SessionError> {
    let mut warnings = Vec::new();
    if tables.is_empty() {
        return Ok(warnings);
    }
    for topic in client.admin().list_topics().await? {
        let Some(other) = manifest::owner(&topic.name) else { continue };
        if other == app || tables.is_empty() {
            continue;
        }
        let manifest = match ManifestTopic::new(client, other).read().await {
            Err(error) if error.is_forbidden() || error.is_final() => continue,
            read => read?,
        };
        for (output, _) in manifest.written() {
            if is_shared(&manifest, output) && tables.remove(output) {
                warnings.push(format!(
                    "outdated rows stay in the output `{output}`, because the app `{other}` writes \
                     it too: if that app is gone, delete the topic `{}` and raise \
                     `processing.stateVersion`",
                    topic.name
                ));
            }
        }
    }
    Ok(warnings)
}

async fn inspect(
    client: &Client,
    scope: &Scope,
    observed: &Observed,
) -> Result<Contents, SessionError> {
    let mut contents = Contents {
        starts: list(client, &scope.inputs, OffsetSpec::Earliest).await?,
        ends: list(client, &scope.tables, OffsetSpec::Latest).await?,
        has_unread_route: !with_unread_records(client, &scope.routes, observed).await?.is_empty(),
        ..Contents::default()
    };
    for topic in &scope.compacted {
        if has_gaps(client, topic, observed).await? {
            contents.with_gaps.insert(topic.clone());
        }
    }
    for (topic, is_compacted) in &scope.former {
        let inspect_former = async {
            let starts = match scan::offsets(client, topic, OffsetSpec::Earliest).await {
                Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => None,
                listed => Some(listed?),
            };
            if *is_compacted && starts.is_some() && has_gaps(client, topic, observed).await? {
                contents.with_gaps.insert(topic.clone());
            }
            Ok::<_, SessionError>(starts)
        };
        match inspect_former.await {
            // The ACLs of an edited app may list only its new inputs.
            Err(error) if error.is_forbidden() => tracing::warn!(topic, %error,
                "cannot check whether the discarded state could be computed again from this input"),
            starts => _ = contents.former_starts.insert(topic.clone(), starts?),
        }
    }
    Ok(contents)
}

/// Returns whether `topic` lacks offsets between its log start and the group's offsets.
async fn has_gaps(client: &Client, topic: &str, observed: &Observed) -> Result<bool, SessionError> {
    for (id, retained) in scan::ranges(client, topic).await? {
        let processed = retained.start..observed.committed.get(&id).copied().unwrap_or(0);
        let mut missing = processed.clone();
        let until_gap = |record: ConsumerRecord| match missing.next() == Some(record.offset) {
            true => ControlFlow::Continue(()),
            false => ControlFlow::Break(()),
        };
        if scan::records(client, &id, processed, until_gap).await? || !missing.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn list(
    client: &Client,
    topics: &BTreeSet<String>,
    spec: OffsetSpec,
) -> Result<BTreeMap<String, TopicOffsets>, ClientError> {
    let mut all = BTreeMap::new();
    for topic in topics {
        all.insert(topic.clone(), scan::offsets(client, topic, spec).await?);
    }
    Ok(all)
}

/// Returns the repartition `topics` that have more than markers after the group's offsets.
async fn with_unread_records(
    client: &Client,
    topics: &BTreeSet<String>,
    observed: &Observed,
) -> Result<BTreeSet<String>, SessionError> {
    let mut found = BTreeSet::new();
    for topic in topics {
        for (id, retained) in scan::ranges(client, topic).await? {
            let next = observed.committed.get(&id).copied().unwrap_or(0).max(retained.start);
            if scan::records(client, &id, next..retained.end, skip_marker).await? {
                found.insert(topic.clone());
                break;
            }
        }
    }
    Ok(found)
}

fn skip_marker(record: ConsumerRecord) -> ControlFlow<()> {
    match Stamp::of(&Input { headers: record.headers, ..Input::default() }) {
        Some(stamp) if stamp.is_marker => ControlFlow::Continue(()),
        _ => ControlFlow::Break(()),
    }
}
