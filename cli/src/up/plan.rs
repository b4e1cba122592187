//! Pure planning: computes actions and statuses from the desired, actual and applied state.

use std::collections::{BTreeMap, BTreeSet};

use crds::ConnectorState;

use super::action::{Action, Step};
use super::actual::Actual;
use super::archive::history::RestoreHistory;
use super::archive::plan::SkippedRestores;
use super::desired::{Desired, kafka_name_of};
use super::inventory::Inventory;
use super::object::{Kind, ObjectKey};
use super::reconcile::schema_registry::{self, RegistryState};
use super::reconcile::{cluster, connect, connector, streams_app, topic};
use super::settings::{Component, Config};
use super::status::Status;
use super::{archive, missing};

/// State of the components running in this process.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Running {
    /// The brokers' addresses for the components in this process.
    pub(crate) broker_address: String,
    /// Their addresses for other clients, which differ with `--advertise`.
    pub(crate) client_address: String,
    pub(crate) broker: Config,
    pub(crate) connect_url: String,
    pub(crate) connect: Config,
    /// Desired settings with which the Connect worker failed to start.
    pub(crate) connect_rejected: Option<Config>,
    pub(crate) registry: RegistryState,
}

impl Running {
    pub(crate) fn config(&self, component: Component) -> &Config {
        match component {
            Component::Broker => &self.broker,
            Component::Connect => &self.connect,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Plan {
    /// Actions in execution order.
    pub(crate) actions: Vec<(ObjectKey, Action)>,
    pub(crate) statuses: BTreeMap<ObjectKey, Status>,
    /// Removed objects whose cleanup is complete.
    pub(crate) finalized: Vec<ObjectKey>,
    /// Additional notes for the user.
    pub(crate) notes: Vec<String>,
    /// Topics and connectors that match their specs.
    pub(crate) applied: BTreeSet<ObjectKey>,
    /// The backups of schedules, including those that this plan requests.
    pub(crate) scheduled_backups: BTreeSet<String>,
    pub(crate) skipped_restores: Option<SkippedRestores>,
    pub(crate) restore_history: RestoreHistory,
}

pub(crate) fn plan(
    desired: &Desired,
    actual: &Actual,
    inventory: &Inventory,
    running: &Running,
) -> Plan {
    let mut plan = Plan::default();
    for (key, error) in &desired.rejected {
        plan.statuses.insert(key.clone(), Status::stalled(error.clone()));
    }
    plan.platform(desired, actual, inventory, running);
    for name in &desired.looping_sinks {
        if let Some(stop) = connector::stop(name, actual) {
            plan.actions.push((ObjectKey::new(Kind::Connector, name.clone()), stop));
        }
    }
    plan.removals(desired, actual, inventory, running);
    for name in &desired.users {
        let status = Status::ready(
            "not needed here: the brokers of `vltava up` do not require authentication",
        );
        plan.statuses.insert(ObjectKey::new(Kind::User, name.clone()), status);
    }
    let archive = archive::plan::plan(desired, actual, inventory);
    plan.restore_history = archive.restore_history;
    plan.skipped_restores = archive.skipped_restores;
    plan.scheduled_backups = archive.scheduled_backups;
    for (key, step) in archive.steps {
        plan.add(key, step);
    }
    for (name, object) in &desired.topics {
        let key = ObjectKey::new(Kind::Topic, name.clone());
        let topic = kafka_name_of(object);
        let is_applied = inventory.has_applied(&key, topic);
        let step = match (actual.topics.get(topic), archive.reserved_topics.get(topic)) {
            (None, Some(restore)) => Step::idle(restore.clone()),
            (found, _) => topic::plan(object, found, is_applied),
        };
        if step.status.is_ready() {
            plan.applied.insert(key.clone());
        }
        plan.add(key, step);
    }
    if let Some((key, step)) = schema_registry::plan(desired, actual, &running.registry) {
        plan.add(key, step);
    } else if let Some(key) = schema_registry::removed(desired, &running.registry) {
        if inventory.missing().is_recent(&key) {
            plan.statuses
                .insert(key, Status::reconciling(missing::grace_period_message("it stops")));
        } else if inventory.missing().contains(&key) {
            plan.actions.push((key, Action::StopRegistry));
        } else {
            let detail = "it keeps running: an invalid or unread file may describe it";
            plan.statuses.insert(key, Status::ready(detail));
        }
    }
    for (name, object) in &desired.connectors {
        let mut step = connector::plan(object, desired, actual);
        if !step.actions.is_empty()
            && !actual.connectors.contains_key(name)
            && let Some(wait) = connect::wait(object, desired, inventory, running)
        {
            step = Step::idle(wait);
        }
        if let Some(wait) = schema_registry::wait(
            (object, "config"),
            &desired.registry_clients,
            desired,
            &running.registry,
        ) {
            step = Step::idle(wait);
        }
        let key = ObjectKey::new(Kind::Connector, name.clone());
        if let [Action::SetConnectorState { state: ConnectorState::Running, .. }] = step.actions[..]
        {
            plan.notes.push(format!(
                "{key} resumes, as its file specifies; to stop or pause it, set spec.state"
            ));
        }
        if step.status.is_ready() {
            plan.applied.insert(key.clone());
        }
        plan.add(key, step);
    }
    for (name, app) in &desired.apps {
        let client = (&app.declared, "schemaRegistry");
        let step =
            match schema_registry::wait(client, &desired.registry_apps, desired, &running.registry)
            {
                Some(wait) => Step::idle(wait),
                None => streams_app::plan(app, desired, actual, &mut plan.notes),
            };
        plan.add(ObjectKey::new(Kind::StreamsApp, name.clone()), step);
    }
    for (name, app) in &desired.pending_apps {
        plan.statuses.insert(ObjectKey::new(Kind::StreamsApp, name.clone()), app.status.clone());
    }
    for (name, app) in &desired.external_apps {
        plan.notes.push(streams_app::external_note(app, &running.client_address));
        if actual.apps.contains_key(name) {
            let step = Step::with_action(Action::StopApp { name: name.clone() });
            plan.add(ObjectKey::new(Kind::StreamsApp, name.clone()), step);
        }
    }
    plan
}

impl Plan {
    fn add(&mut self, key: ObjectKey, step: Step) {
        self.actions.extend(step.actions.into_iter().map(|action| (key.clone(), action)));
        self.statuses.insert(key, step.status);
    }

    /// The broker and the Connect worker restart together: neither works without the other.
    fn platform(
        &mut self,
        desired: &Desired,
        actual: &Actual,
        inventory: &Inventory,
        running: &Running,
    ) {
        let mut desired_config = |component: Component| {
            let current = running.config(component);
            let object = desired.object_of(component);
            if inventory.missing().is_recent(&object) {
                if !current.is_empty() {
                    let detail =
                        missing::grace_period_message("its settings go back to the defaults");
                    self.statuses.insert(object, Status::reconciling(detail));
                }
                return current.clone();
            }
            let desired_config = desired.settings(component, inventory.settings.get(component));
            desired_config.unwrap_or_else(|| current.clone())
        };
        let broker = desired_config(Component::Broker);
        let worker = desired_config(Component::Connect);
        if broker != running.broker || worker != running.connect {
            let component =
                if broker == running.broker { Component::Connect } else { Component::Broker };
            self.actions
                .push((desired.object_of(component), Action::Restart { broker, connect: worker }));
        }
        if let Some(object) = &desired.cluster {
            let status = cluster::status(
                object,
                &running.broker,
                &running.client_address,
                actual.archive.as_ref(),
            );
            self.statuses.insert(ObjectKey::new(Kind::Cluster, object.name.clone()), status);
        }
        if let Some(object) = &desired.connect {
            let status = connect::status(object, &running.connect, &running.connect_url);
            self.statuses.insert(ObjectKey::new(Kind::Connect, object.name.clone()), status);
        }
    }
}
