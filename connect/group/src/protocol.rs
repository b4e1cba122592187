//! The three protocols of a Connect group.

/// The protocol type in JoinGroup.
pub const PROTOCOL_TYPE: &str = "connect";

/// A value of `connect.protocol`. A worker also supports all older protocols.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Protocol {
    /// Every worker stops everything before every rebalance.
    Eager,
    /// Incremental cooperative rebalancing (KIP-415).
    Compatible,
    /// Cooperative rebalancing with signed inter-worker requests (KIP-507).
    #[default]
    Sessioned,
}

impl Protocol {
    const BY_PREFERENCE: [Protocol; 3] =
        [Protocol::Sessioned, Protocol::Compatible, Protocol::Eager];

    /// Returns the name used in JoinGroup.
    pub fn name(self) -> &'static str {
        match self {
            Protocol::Eager => "default",
            Protocol::Compatible => "compatible",
            Protocol::Sessioned => "sessioned",
        }
    }

    /// Parses a JoinGroup protocol name.
    pub fn from_name(name: &str) -> Option<Protocol> {
        Self::BY_PREFERENCE.into_iter().find(|protocol| protocol.name() == name)
    }

    /// Parses a `connect.protocol` value, ignoring case.
    pub fn from_config(value: &str) -> Option<Protocol> {
        match value.trim().to_ascii_lowercase().as_str() {
            "eager" => Some(Protocol::Eager),
            "compatible" => Some(Protocol::Compatible),
            "sessioned" => Some(Protocol::Sessioned),
            _ => None,
        }
    }

    /// Returns whether workers keep their jobs during a rebalance.
    pub fn is_cooperative(self) -> bool {
        self != Protocol::Eager
    }

    /// Returns the protocols to offer, in order of preference.
    pub fn offered(self) -> impl Iterator<Item = Protocol> {
        Self::BY_PREFERENCE.into_iter().filter(move |protocol| *protocol <= self)
    }

    pub(crate) fn version(self) -> i16 {
        match self {
            Protocol::Eager => 0,
            Protocol::Compatible => 1,
            Protocol::Sessioned => 2,
        }
    }
}
