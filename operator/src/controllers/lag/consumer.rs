//! A resource that has a consumer group: writes its lag and scales it.

use std::time::Instant;

use crds::ConnectorState;
use crds::autoscaling::Autoscaling;
use crds::connector::resource::Connector;
use crds::lag::LagStatus;
use crds::streams_app::resource::StreamsApp;
use k8s_openapi::api::core::v1::ObjectReference;
use kube::ResourceExt as _;
use kube::api::{Api, ApiResource, DynamicObject, Patch, PatchParams};
use kube::runtime::events::{Event, EventType};
use serde_json::{Value, json};

use super::autoscale::Autoscaler;
use super::scrape::Groups;
use crate::config::app_library::{AppLibrary, AppTopics};
use crate::kubernetes::{KubeError, conditions};
use crate::leader_election::installation::Manager;
use crate::reconciler::lag_throttle::Written;
use crate::reconciler::{self, Context, Reconcile};

pub(super) struct Consumer {
    resource: ApiResource,
    reference: ObjectReference,
    namespace: String,
    name: String,
    pub(super) uid: String,
    version: Option<String>,
    group: String,
    /// The topics in the spec, as names or as prefixes followed by `*`. Empty if unknown.
    topics: Vec<String>,
    /// Number of workers or tasks in the spec.
    replicas: i32,
    /// `None` also while the resource is paused or stopped.
    autoscaling: Option<Autoscaling>,
    /// More workers do not help a resource that is starting or has failed.
    is_ready: bool,
}

/// State of a consumer that is kept between scrapes.
#[derive(Debug, Default)]
pub(super) struct History {
    written: Option<Written>,
    autoscaler: Option<Autoscaler>,
}

impl Consumer {
    pub(super) fn of_app(app: &StreamsApp, library: Option<&dyn AppLibrary>) -> Self {
        let autoscaling = if app.spec.replicas > 0 { app.spec.autoscaling } else { None };
        let topics = match &app.spec.access {
            Some(access) if app.spec.is_external() && !access.reads.is_empty() => {
                let internal = format!("{}-*", app.application_id());
                access.reads.iter().cloned().chain([internal]).collect()
            }
            _ => Vec::from_iter(AppTopics::of(&app.spec, library).inputs),
        };
        Self {
            topics,
            ..Self::new(app, app.application_id().to_owned(), app.spec.replicas, autoscaling)
        }
    }

    pub(super) fn of_sink(sink: &Connector, group: String) -> Self {
        let is_running = sink.spec.state == ConnectorState::Running;
        let listed = sink.spec.config.get("topics").into_iter().flat_map(|list| list.split(','));
        let topics =
            listed.map(|topic| topic.trim().to_owned()).filter(|it| !it.is_empty()).collect();
        let autoscaling = if is_running { sink.spec.autoscaling } else { None };
        Self { topics, ..Self::new(sink, group, sink.spec.tasks_max, autoscaling) }
    }

    fn new<K: Reconcile>(
        object: &K,
        group: String,
        replicas: i32,
        autoscaling: Option<Autoscaling>,
    ) -> Self {
        let conditions = object.status().map_or_default(K::conditions);
        Self {
            resource: ApiResource::erase::<K>(&()),
            reference: object.object_ref(&()),
            namespace: object.namespace().unwrap_or_default(),
            name: object.name_any(),
            uid: object.uid().unwrap_or_default(),
            version: object.resource_version(),
            group,
            topics: Vec::new(),
            replicas,
            autoscaling: if reconciler::is_paused(object) { None } else { autoscaling },
            is_ready: conditions::is_ready(conditions, object.meta().generation),
        }
    }

    /// Scales the resource and writes its lag, if these are due.
    pub(super) async fn update(
        &self,
        ctx: &Context,
        groups: &Groups,
        history: &mut History,
        now: Instant,
    ) -> Result<(), KubeError> {
        // This comes first, because it is conditional on the version, which the status changes.
        let scaled = self.scale(ctx, groups, &mut history.autoscaler, now).await;
        let lag = groups.lag(&self.group);
        if history.written.is_none_or(|written| written.is_outdated(lag, now)) {
            let mut status = LagStatus::default();
            status.consumer_lag = lag;
            let patch = json!({"metadata": {"uid": self.uid}, "status": status});
            if self.patch(ctx, "status", patch).await? {
                history.written = Some(Written { lag, at: now });
            }
        }
        scaled
    }

    async fn scale(
        &self,
        ctx: &Context,
        groups: &Groups,
        autoscaler: &mut Option<Autoscaler>,
        now: Instant,
    ) -> Result<(), KubeError> {
        let Some(spec) = &self.autoscaling else {
            *autoscaler = None;
            return Ok(());
        };
        let sample = if self.is_ready {
            groups.sample(&self.group, |topic| self.reads(topic))
        } else {
            None
        };
        let autoscaler = autoscaler.get_or_insert_with(|| Autoscaler::new(self.replicas, now));
        let Some(to) = autoscaler.observe(spec, self.replicas, sample, now) else { return Ok(()) };
        let patch =
            json!({"metadata": {"resourceVersion": self.version}, "spec": {"replicas": to}});
        if self.patch(ctx, "scale", patch).await? {
            let Self { resource, namespace, name, replicas: from, .. } = self;
            let lag_seconds = sample.map(|sample| sample.lag_seconds);
            tracing::info!(kind = resource.kind, namespace, name, from, to, lag_seconds, "scaled");
            let lag = lag_seconds.map_or("unknown".to_owned(), |seconds| format!("{seconds} s"));
            let event = Event {
                type_: EventType::Normal,
                reason: "Autoscaled".to_owned(),
                note: Some(format!("scaled from {from} to {to}; the lag is {lag}")),
                action: "Scale".to_owned(),
                secondary: None,
            };
            ctx.events.publish(&event, &self.reference).await;
        }
        Ok(())
    }

    fn reads(&self, topic: &str) -> bool {
        let is_internal = topic.starts_with(&self.group) && topic.ends_with("-repartition");
        let matches = |input: &String| {
            input.strip_suffix('*').map_or(input == topic, |prefix| topic.starts_with(prefix))
        };
        is_internal || self.topics.is_empty() || self.topics.iter().any(matches)
    }

    /// Patches a subresource. Returns `false` if another operator is responsible for the object.
    async fn patch(
        &self,
        ctx: &Context,
        subresource: &str,
        patch: Value,
    ) -> Result<bool, KubeError> {
        let Self { resource, namespace, name, .. } = self;
        if !ctx.lease_check.holds().await?
            || !matches!(ctx.installation.manager(namespace, false).await?, Manager::This)
        {
            return Ok(false);
        }
        let api = Api::<DynamicObject>::namespaced_with(ctx.client.clone(), namespace, resource);
        let result = api
            .patch_subresource(subresource, name, &PatchParams::default(), &Patch::Merge(patch))
            .await;
        let action = format!("write the {subresource} of {} {name}", resource.kind);
        result.map(|_| true).map_err(|error| KubeError::new(action, error))
    }
}
