//! Task IDs and states.

pub use connect_group::TaskId;

/// The desired state of a connector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum TargetState {
    #[default]
    Started,
    /// Tasks exist but are idle.
    Paused,
    /// Tasks are gone; offsets may be edited.
    Stopped,
}

impl TargetState {
    /// Returns the name used in the config topic.
    pub fn name(self) -> &'static str {
        match self {
            TargetState::Started => "STARTED",
            TargetState::Paused => "PAUSED",
            TargetState::Stopped => "STOPPED",
        }
    }

    pub fn parse(word: &str) -> Option<TargetState> {
        [TargetState::Started, TargetState::Paused, TargetState::Stopped]
            .into_iter()
            .find(|state| state.name() == word)
    }

    /// Returns the name used in a request's `initial_state`.
    pub(super) fn initial_name(self) -> &'static str {
        if self == TargetState::Started { "RUNNING" } else { self.name() }
    }

    /// Parses `initial_state`: `RUNNING`, `PAUSED` or `STOPPED`, ignoring case.
    pub fn parse_initial(word: &str) -> Option<TargetState> {
        match word.to_ascii_uppercase().as_str() {
            "RUNNING" => Some(TargetState::Started),
            "PAUSED" => Some(TargetState::Paused),
            "STOPPED" => Some(TargetState::Stopped),
            _ => None,
        }
    }
}

/// The state of a connector or task (Kafka's `AbstractStatus.State`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Unassigned,
    Running,
    Paused,
    Failed,
    Restarting,
    /// Connectors only.
    Stopped,
}

impl State {
    pub fn name(self) -> &'static str {
        match self {
            State::Unassigned => "UNASSIGNED",
            State::Running => "RUNNING",
            State::Paused => "PAUSED",
            State::Failed => "FAILED",
            State::Restarting => "RESTARTING",
            State::Stopped => "STOPPED",
        }
    }

    pub fn parse(word: &str) -> Option<State> {
        [
            State::Unassigned,
            State::Running,
            State::Paused,
            State::Failed,
            State::Restarting,
            State::Stopped,
        ]
        .into_iter()
        .find(|state| state.name() == word)
    }
}

impl std::fmt::Display for State {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
