//! How a machine opens its node of the metadata quorum.

use std::path::Path;
use std::sync::Arc;

use quorum::controller::ControllerSettings;
use quorum::node::{Founding, Limits, NodeConfig, QuorumNode};
use storage::Disk;

use super::machine::Machine;
use super::plan::Plan;
use super::{Bug, Mistake, SESSION_MS};
use crate::quorum::machine::TIMING;
use crate::seams::AnyConfig;
use sim_disk::data_dir;

pub(super) const CLUSTER_ID: &str = "simulated";

impl Machine {
    pub(super) fn open_quorum(
        &self,
        now: u64,
        plan: &Plan,
        (started_with, bug): (usize, Option<Bug>),
        disk: Arc<dyn Disk>,
    ) -> Result<QuorumNode, String> {
        let again = bug == Some(Bug::Broker(Mistake::FoundsAgain));
        let founding = if again { Founding::Allowed } else { self.founding };
        let mut initial_voters = plan.initial_voters.clone();
        if again {
            // A broker names itself with the disk that it has.
            let own = initial_voters.iter_mut().filter(|voter| voter.id == self.id as i32);
            own.for_each(|voter| *voter = self.replica());
        }
        let config = NodeConfig {
            node_id: self.id as i32,
            directory_id: self.directory_id,
            cluster_id: CLUSTER_ID.into(),
            initial_voters,
            is_voter: self.id < plan.controllers,
            timing: TIMING,
            controller: ControllerSettings {
                session_timeout_ms: SESSION_MS,
                min_insync_replicas: started_with,
                ..ControllerSettings::default()
            },
            seed: self.seed ^ self.life,
        };
        let limits = Limits {
            compact_from_bytes: plan.compact_from_bytes,
            keep_bytes: plan.compact_from_bytes / 4,
            max_fetch_bytes: 1 << 20,
        };
        let dir = data_dir().join(Path::new("__cluster_metadata"));
        let now = self.mono(now);
        let schema = Arc::new(AnyConfig);
        let opened = QuorumNode::open_as(founding, config, schema, disk, &dir, now, limits);
        let mut node = opened.map_err(|e| format!("machine {}: {e}", self.id))?;
        if self.founding == Founding::Forbidden {
            // Who replaces a disk says where the cluster is: the founders may all be gone.
            node.add_contacts(0..plan.machines as i32);
        }
        match bug {
            Some(Bug::Quorum(bug)) => node.plant(bug),
            Some(Bug::Controller(bug)) => node.plant_controller(bug),
            _ => {}
        }
        Ok(node)
    }
}
