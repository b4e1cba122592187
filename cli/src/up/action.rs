//! Actions that move the actual state towards the desired state. The planner produces them and
//! [`super::apply`] executes them, so a plan can be inspected and tested as data.

use std::collections::BTreeMap;
use std::fmt;

use crds::{ConnectorState, SchemaRegistryConfig};

use super::archive::requests::Change;
use super::reconcile::streams_app::DesiredApp;

/// A planned change. Topics are identified by Kafka name, everything else by object name.
#[derive(Debug, Clone)]
pub(crate) enum Action {
    /// Stops everything and starts it again with these broker and worker settings.
    Restart {
        broker: BTreeMap<String, String>,
        connect: BTreeMap<String, String>,
    },
    CreateTopic {
        topic: String,
        partitions: i32,
        config: BTreeMap<String, String>,
    },
    AddPartitions {
        topic: String,
        total: i32,
    },
    ConfigureTopic {
        topic: String,
        set: BTreeMap<String, String>,
        reset: Vec<String>,
    },
    DeleteTopic {
        topic: String,
    },
    /// Starts the registry, stopping a running one first.
    StartRegistry {
        name: String,
        config: SchemaRegistryConfig,
    },
    StopRegistry,
    PutConnector {
        name: String,
        config: BTreeMap<String, String>,
        state: ConnectorState,
    },
    SetConnectorState {
        name: String,
        state: ConnectorState,
    },
    DeleteConnector {
        name: String,
    },
    StartApp {
        app: Box<DesiredApp>,
    },
    StopApp {
        name: String,
    },
    Archive(Change),
}

impl Action {
    pub(crate) fn is_restart(&self) -> bool {
        matches!(self, Self::Restart { .. })
    }

    /// Returns whether the action must run before connectors are configured.
    pub(crate) fn precedes_connectors(&self) -> bool {
        matches!(self, Self::Restart { .. } | Self::StartRegistry { .. })
    }

    pub(crate) fn is_removal(&self) -> bool {
        matches!(
            self,
            Self::DeleteTopic { .. }
                | Self::DeleteConnector { .. }
                | Self::StopApp { .. }
                | Self::StopRegistry
        )
    }

    /// Returns whether the action leaves a topic or connector configured as specified.
    pub(crate) fn applies_config(&self) -> bool {
        matches!(
            self,
            Self::CreateTopic { .. } | Self::ConfigureTopic { .. } | Self::PutConnector { .. }
        )
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Restart { .. } => write!(f, "restart with new settings"),
            Self::CreateTopic { topic, partitions, .. } => {
                write!(
                    f,
                    "create topic {topic} with {}",
                    super::status::count(u64::from(partitions.unsigned_abs()), "partition")
                )
            }
            Self::AddPartitions { topic, total } => {
                write!(f, "grow topic {topic} to {total} partitions")
            }
            Self::ConfigureTopic { topic, set, reset } => {
                let changes = set.iter().map(|(key, value)| format!("{key}={value}"));
                let changes =
                    changes.chain(reset.iter().map(|key| format!("{key} back to its default")));
                write!(f, "configure topic {topic}: {}", changes.collect::<Vec<_>>().join(", "))
            }
            Self::DeleteTopic { topic } => write!(f, "delete topic {topic}"),
            Self::StartRegistry { name, .. } => write!(f, "start schema registry {name}"),
            Self::StopRegistry => write!(f, "stop the schema registry"),
            Self::PutConnector { name, .. } => write!(f, "configure connector {name}"),
            Self::SetConnectorState { name, state } => {
                write!(f, "make connector {name} {}", state.as_kafka())
            }
            Self::DeleteConnector { name } => write!(f, "remove connector {name}"),
            Self::StartApp { app } => write!(f, "start app {}", app.declared.name),
            Self::StopApp { name } => write!(f, "stop app {name}"),
            Self::Archive(change) => write!(f, "{change}"),
        }
    }
}

/// Planned actions and status of one object.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) actions: Vec<Action>,
    pub(crate) status: super::status::Status,
}

impl Step {
    pub(crate) fn idle(status: super::status::Status) -> Self {
        Self { actions: Vec::new(), status }
    }

    /// Creates a step that runs `action` and reports the object as reconciling.
    pub(crate) fn with_action(action: Action) -> Self {
        let status = super::status::Status::reconciling(action.to_string());
        Self { actions: vec![action], status }
    }
}
