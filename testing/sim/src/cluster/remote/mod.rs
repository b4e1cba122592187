//! The cluster interface for `async` clients. The caller polls each client between calls to
//! [`Brokers::advance`]. Not polling a client freezes it, and dropping it kills it. Its in-flight
//! messages still arrive.
//!
//! `request` retries until it gets a response. `reading`, `writing` and `group` implement consumer,
//! producer and member requests.

mod group;
mod reading;
mod request;
mod writing;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use protocol::{Str, TopicPartition, Uuid};

use super::client::{Client, Kind};
use super::event::Event;
use super::plan::Plan;
use super::world::World;
use super::{Bug, Report, Scenario};
use crate::network::Weather;

pub(crate) use group::Membership;
pub(crate) use reading::Fetched;
pub(crate) use writing::{Writer, partition_of};

/// The network address shared by all remote clients.
const CLIENT: usize = 0;
const DRIZZLE: Weather = Weather { lost: 5, twice: 5, late: 5 };

#[derive(Clone)]
pub(crate) struct Brokers(Rc<RefCell<World>>);

impl Brokers {
    pub(crate) fn start(
        seed: u64,
        topics: Vec<Str>,
        bug: Option<Bug>,
        trace: bool,
    ) -> Result<Brokers, String> {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut plan = Plan::new(Scenario::Streams, &mut random);
        plan.host_app(topics);
        let mut world = World::planned(plan, (seed, random), bug, trace);
        world.network.weather = Weather::CALM;
        world.clients = vec![Client::new(Kind::Remote(Vec::new()))];
        world.begin()?;
        Ok(Brokers(Rc::new(RefCell::new(world))))
    }

    /// Advances simulated time. Fails on an invariant violation.
    pub(crate) fn advance(&self, ms: u64) -> Result<(), String> {
        let world = &mut *self.0.borrow_mut();
        let until = world.now + ms;
        while let Some(next) = world.events.first_entry().filter(|next| next.key().0 <= until) {
            let ((at, _), event) = next.remove_entry();
            world.now = at;
            world.step(event)?;
        }
        world.now = until;
        Ok(())
    }

    pub(crate) fn now(&self) -> u64 {
        self.0.borrow().now
    }

    pub(crate) fn say(&self, what: impl FnOnce() -> String) {
        self.0.borrow().say(what);
    }

    /// Starts injecting broker failures and message loss, delay and duplication.
    pub(crate) fn begin_faults(&self) {
        let mut world = self.0.borrow_mut();
        world.network.weather = DRIZZLE;
        world.at(1_000, Event::Fault);
    }

    pub(crate) fn heal(&self) -> Result<(), String> {
        self.0.borrow_mut().heal()
    }

    /// Describes why the cluster is not yet healthy and idle, such as an open transaction.
    pub(crate) fn open_ends(&self) -> Option<String> {
        self.0.borrow().open_ends()
    }

    pub(crate) fn report(&self) -> Report {
        self.0.borrow().report
    }

    pub(crate) fn topic_ids(&self) -> BTreeMap<Str, Uuid> {
        let world = self.0.borrow();
        let id =
            |name: &Str| Some((name.clone(), world.checker.metadata.newest()?.topic(name)?.id));
        world.plan.app_topics.iter().filter_map(id).collect()
    }

    /// Restricts compaction to changelogs that end at the offset given to
    /// [`Brokers::commit_ends_at`].
    pub(crate) fn compact_only_whole_commits(&self) {
        self.0.borrow_mut().commit_ends = Some(BTreeMap::new());
    }

    pub(crate) fn commit_ends_at(&self, id: &TopicPartition, end: i64) {
        let world = &mut *self.0.borrow_mut();
        let topic = world.checker.metadata.newest().and_then(|image| image.topic(&id.topic));
        if let (Some(ends), Some(topic)) = (&mut world.commit_ends, topic) {
            ends.insert((topic.id, id.partition), end);
        }
    }
}
