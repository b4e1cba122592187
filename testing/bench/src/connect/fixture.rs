//! The broker and the two workers that all Connect workloads share.

use std::cell::Cell;
use std::rc::Rc;

use anyhow::Result;

use super::worker::Worker;
use crate::harness::{Contender, Environment, Round};
use crate::topics::Topics;

pub(super) struct Fixture {
    pub(super) environment: Environment,
    pub(super) topics: Topics,
    vltava: Worker,
    kafka: Worker,
    names: Cell<u32>,
}

impl Fixture {
    pub(super) fn start(environment: &Environment) -> Result<Self> {
        let topics = Topics::start(environment, 1)?;
        Ok(Self {
            environment: environment.clone(),
            vltava: Worker::vltava(environment, topics.bootstrap())?,
            kafka: Worker::kafka(environment, topics.bootstrap())?,
            topics,
            names: Cell::new(0),
        })
    }

    /// Returns a unique name for a connector, topic, table or file.
    pub(super) fn name(&self) -> String {
        format!("orders{:05}", self.names.replace(self.names.get() + 1))
    }

    /// Returns a contender for each worker.
    pub(super) fn contenders<'a>(
        &'a self,
        peer: &str,
        round: impl Fn(&Worker) -> Result<Round> + 'a,
    ) -> Vec<Contender<'a>> {
        let ours = Rc::new(round);
        let theirs = Rc::clone(&ours);
        vec![
            Contender::subject("Vltava", move || ours(&self.vltava)),
            Contender::peer(peer, move || theirs(&self.kafka)),
        ]
    }

    /// Prepares an input of `records` records, and one of a single record.
    pub(super) fn inputs<T>(
        &self,
        records: u64,
        prepare: impl Fn(u64) -> Result<T>,
    ) -> Result<Inputs<T>> {
        Ok(Inputs { full: prepare(self.environment.scaled(records))?, single: prepare(1)? })
    }
}

pub(super) struct Inputs<T> {
    full: T,
    single: T,
}

impl<T> Inputs<T> {
    /// Copies both inputs and returns the difference, which excludes connector startup. Measuring
    /// from the first output instead would miss the work on records that are buffered by then.
    pub(super) fn measure(&self, copy: impl Fn(&T) -> Result<Round>) -> Result<Round> {
        Ok(copy(&self.full)?.without(&copy(&self.single)?))
    }
}
