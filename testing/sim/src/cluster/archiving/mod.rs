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

/// The URLs of two clusters' archives. Each has spare ones for a new start after a failover.
const URLS: [[&str; 3]; 2] = [
    ["s3://first", "s3://first/1", "s3://first/2"],
    ["s3://second", "s3://second/1", "s3://second/2"],
];
const FIRST_URL: &str = URLS[0][0];

/// One location in the store. It outlives its cluster.
#[derive(Debug, Default)]
pub(super) struct Archive {
    pub(super) objects: Objects,
    pub(super) points: RefCell<Points>,
    /// The index in [`URLS`].
    cluster: usize,
    /// The content of the cluster's earlier locations.
    former: RefCell<Vec<Objects>>,
}

impl Archive {
    fn url(&self) -> &'static str {
        URLS[self.cluster][self.former.borrow().len()]
    }

    pub(super) fn newest_number(&self) -> Option<u64> {
        self.points.borrow().newest().map(|newest| newest.point.id.sequence)
    }

    /// Moves to an empty location.
    pub(super) fn relocate(&self) {
        self.former.borrow_mut().push(self.objects.take());
        self.points.take();
    }

    /// Returns the objects under `url`, if that is or was this archive's location.
    fn objects_at(&self, url: &str) -> Option<Objects> {
        let index = URLS[self.cluster].iter().position(|own| *own == url)?;
        Some(self.former.borrow().get(index).unwrap_or(&self.objects).clone())
    }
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
    /// Returns the empty archive of the first or the second cluster.
    pub(super) fn of(cluster: u8) -> Self {
        let own = Rc::new(Archive { cluster: cluster.into(), ..Archive::default() });
        Self { own, ..Self::default() }
    }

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

    pub(super) fn forget_known_points(&self) {
        self.known_points.take();
    }

    /// Returns the cluster's archive without delays and faults.
    pub(super) fn bucket(&self) -> Bucket {
        let source = self.source.as_ref().map(|source| source.objects.bucket(FIRST_URL));
        self.own.objects.bucket(self.own.url()).with_source(source)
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
