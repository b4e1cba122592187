//! The three protocols of a Connect group.

/// The protocol type in JoinGroup.
pub const PROTOCOL_TYPE: &str = "connect";

/// A value of `connect.protocol`. A worker also follows those before its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    /// Every worker stops everything before every rebalance.
    Eager,
    /// Incremental cooperative rebalancing (KIP-415).
    Compatible,
    /// The same, and workers sign their requests to each other (KIP-507).
    #[default]
    Sessioned,
}

impl Protocol {
    const BEST_FIRST: [Protocol; 3] = [Protocol::Sessioned, Protocol::Compatible, Protocol::Eager];

    /// The name in JoinGroup.
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Eager => "default",
            Protocol::Compatible => "compatible",
            Protocol::Sessioned => "sessioned",
        }
    }

    /// Reads a name in JoinGroup.
    pub fn from_name(name: &str) -> Option<Protocol> {
        Self::BEST_FIRST.into_iter().find(|protocol| protocol.name() == name)
    }

    /// Reads a value of `connect.protocol`, in any case.
    pub fn from_config(value: &str) -> Option<Protocol> {
        match value.trim().to_ascii_lowercase().as_str() {
            "eager" => Some(Protocol::Eager),
            "compatible" => Some(Protocol::Compatible),
            "sessioned" => Some(Protocol::Sessioned),
            _ => None,
        }
    }

    /// Whether workers keep their jobs during a rebalance.
    pub fn is_cooperative(self) -> bool {
        self != Protocol::Eager
    }

    /// What a worker with this setting offers, best first.
    pub fn offered(self) -> impl Iterator<Item = Protocol> {
        Self::BEST_FIRST.into_iter().filter(move |protocol| *protocol <= self)
    }

    pub(crate) fn version(self) -> i16 {
        match self {
            Protocol::Eager => 0,
            Protocol::Compatible => 1,
            Protocol::Sessioned => 2,
        }
    }
}
