//! Decides whether a node without metadata bootstraps a cluster: [`Beginning`].

use quorum::identity::METADATA_DIR;
use quorum::node::{Founding, QuorumNode};
use storage::{DiskError, OsDisk};

use super::bootstrap;
use crate::broker_config::BrokerConfig;
use crate::config::Configs;
use crate::peers::PeerSettings;
use crate::voters::StaticVoters;

const FOUND: &str = "controller.quorum.found.enable";

/// The startup mode of a node without metadata. Existing metadata is always reused.
///
/// | `found.enable` | `voters` | `bootstrap.servers` | |
/// |---|---|---|---|
/// | `false` | any | any | joins |
/// | `true` | none | some | joins |
/// | `true` | any | one knows a leader | joins, having lost its disk |
/// | `true` | none, or this node | none knows a leader | bootstraps alone |
/// | `true` | others, too | none knows a leader | bootstraps with the other voters |
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Beginning {
    /// Bootstraps a cluster with the other configured voters.
    Founds,
    /// Bootstraps a cluster as the sole voter.
    FoundsAlone,
    /// Joins an existing cluster.
    Joins,
}

impl Beginning {
    /// Selects the mode, probing the servers for a leader if needed. May take seconds.
    ///
    /// # Errors
    /// If a disk operation fails.
    pub(crate) async fn of(
        config: &BrokerConfig,
        configs: &Configs,
        voters: &StaticVoters,
        servers: &[(String, u16)],
        settings: PeerSettings,
    ) -> Result<Self, DiskError> {
        let may_found = configs.static_bool(FOUND);
        let configured = Self::configured(may_found, config.node_id, voters, !servers.is_empty());
        // A previously opened directory has already recorded whether it may bootstrap.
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
    fn bootstraps_unless_configured_to_join() {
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
