//! The archive in a run: its store, its administration, and the recovery from the loss of all disks.
//!
//! | module | purpose |
//! |---|---|
//! | `plan` | the archive's configs and topics |
//! | `store` | an object store that delays, loses and fails requests |
//! | `admin` | backups and restores of topics |
//! | `hazards` | damaged objects, wrong clocks and the points of a clone |
//! | `recovery` | destroys the cluster, and restores a new one from its archive |
//!
//! `checks::points` checks every restore point, and `checks::tiers` the replicas of archived topics.

pub(super) mod admin;
pub(super) mod hazards;
pub(super) mod plan;
pub(super) mod recovery;
pub(super) mod store;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;

use archive::Bucket;
use archive_api::Source;
use sim_runtime::Process;

use super::checks::points::Points;
use super::checks::tiers;
use super::world::World;
use super::{clients, trace};
use store::{Objects, Service};

/// A topic that is not tiered. Its consumer deletes the records before its position.
pub(super) const QUEUE_TOPIC: &str = "queue";
/// A compacted topic whose tombstones expire quickly.
pub(super) const TABLE_TOPIC: &str = "table";
/// The group that consumes [`QUEUE_TOPIC`].
pub(super) const QUEUE_GROUP: &str = "queue";

const FIRST_URL: &str = "s3://first";
const RECOVERED_URL: &str = "s3://recovered";

/// One location in the store. It outlives its cluster.
#[derive(Debug, Default)]
pub(super) struct Archive {
    pub(super) objects: Objects,
    pub(super) points: RefCell<Points>,
}

/// The archives of one cluster.
#[derive(Debug, Default)]
pub(super) struct Archives {
    pub(super) own: Rc<Archive>,
    /// The archive that the cluster is recovered from.
    source: Option<Rc<Archive>>,
    /// Whether a recovered cluster has the `archive.url` of its predecessor.
    is_misconfigured: Cell<bool>,
    /// The number of topic restores that were requested, including those of the predecessor.
    restores: Cell<usize>,
    pub(super) service: Service,
    hazards: hazards::Hazards,
    /// For each machine, the last point whose successor it has uploaded records for, and its process.
    known_points: RefCell<BTreeMap<usize, (Process, u64)>>,
}

impl Archives {
    pub(super) fn get(&self, source: Source) -> &Archive {
        match source {
            Source::Own => &self.own,
            Source::Recovery => {
                self.source.as_ref().expect("only a recovered cluster has a source")
            }
        }
    }

    /// Returns a point that the calling process, which runs on `machine`, has certainly read.
    pub(super) fn known_point(&self, machine: usize) -> Option<u64> {
        let (process, sequence) = *self.known_points.borrow().get(&machine)?;
        (process == Process::current() && sequence > 0).then_some(sequence)
    }

    fn own_url(&self) -> &'static str {
        if self.source.is_some() { RECOVERED_URL } else { FIRST_URL }
    }

    /// Returns the cluster's archive without delays and faults.
    pub(super) fn bucket(&self) -> Bucket {
        let source = self.source.as_ref().map(|source| source.objects.bucket(FIRST_URL));
        self.own.objects.bucket(self.own_url()).with_source(source)
    }
}

/// Checks that the archive of a converged cluster catches up, and that clients can read all records.
pub(super) fn check_final_state(world: &World) {
    trace!("waiting for the archive");
    world.converge(|world| world.archives.service.pending_request());
    world.converge(hazards::unmet_condition);
    world.archives.hazards.repair_all();
    let goal = tiers::Goal::new(world);
    world.converge(|world| goal.unmet_condition(world));
    world.converge(admin::unreported_state);
    // A restore may have started meanwhile, and attached more of the source.
    world.converge(|world| goal.unmet_condition(world));
    // A recovered cluster must not need its source any more.
    world.archives.service.is_source_offline.set(true);
    clients::read_all(world);
}
