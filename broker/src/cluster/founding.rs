//! Whether a node that has no metadata begins a cluster: [`Beginning`].

use quorum::identity::METADATA_DIR;
use quorum::node::{Founding, QuorumNode};
use storage::{DiskError, OsDisk};

use super::bootstrap;
use crate::broker_config::BrokerConfig;
use crate::config::Configs;
use crate::peers::PeerSettings;
use crate::voters::StaticVoters;

const FOUND: &str = "controller.quorum.found.enable";

/// What a node does when it has no metadata. One that has some goes on with that.
///
/// | `found.enable` | `voters` | `bootstrap.servers` | |
/// |---|---|---|---|
/// | `false` | any | any | joins |
/// | `true` | none | some | joins |
/// | `true` | any | one of them knows who leads | joins: there is a cluster, and this node has lost its disk |
/// | `true` | none, or this node | none knows a leader | founds alone |
/// | `true` | others, too | none knows a leader | founds with the other voters |
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Beginning {
    /// Begins a cluster together with the other configured voters.
    Founds,
    /// Begins a cluster, and needs nobody for it.
    FoundsAlone,
    /// Takes the metadata from a cluster that is there.
    Joins,
}

impl Beginning {
    /// Asks the servers for a leader when it matters, which may take seconds.
    ///
    /// # Errors
    /// The disk refuses.
    pub(crate) async fn of(
        config: &BrokerConfig,
        configs: &Configs,
        voters: &StaticVoters,
        servers: &[(String, u16)],
        settings: PeerSettings,
    ) -> Result<Self, DiskError> {
        let may_found = configs.static_bool(FOUND);
        let configured = Self::configured(may_found, config.node_id, voters, !servers.is_empty());
        // A folder that was opened before says itself whether it may begin a cluster.
        let asks = configured != Self::Joins
            && !QuorumNode::was_opened(&OsDisk, &config.data_dir.join(METADATA_DIR))?;
        let is_there = asks && bootstrap::has_leader(servers, settings).await;
        Ok(if is_there { Self::Joins } else { configured })
    }

    fn configured(may_found: bool, node_id: i32, voters: &StaticVoters, servers: bool) -> Self {
        if !may_found || (servers && voters.addresses().is_empty()) {
            Self::Joins
        } else if voters.is_only(node_id) {
            Self::FoundsAlone
        } else {
            Self::Founds
        }
    }

    /// For the quorum's node.
    pub(crate) fn founding(self) -> Founding {
        match self {
            Self::Founds | Self::FoundsAlone => Founding::Allowed,
            Self::Joins => Founding::Forbidden,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_founds_unless_it_is_told_to_join() {
        use Beginning::{Founds, FoundsAlone, Joins};
        let voters = |ids: &[i32]| {
            StaticVoters::new(ids.iter().map(|id| (*id, "a".to_owned(), 1)).collect())
        };
        for (may_found, ids, servers, expected) in [
            (false, &[][..], false, Joins),
            (false, &[0], true, Joins),
            (true, &[], true, Joins),
            (true, &[], false, FoundsAlone),
            (true, &[0], false, FoundsAlone),
            (true, &[0], true, FoundsAlone),
            (true, &[0, 1], true, Founds),
            (true, &[1], false, Founds),
        ] {
            let found = Beginning::configured(may_found, 0, &voters(ids), servers);
            assert_eq!(found, expected, "{may_found} {ids:?} {servers}");
        }
    }
}
