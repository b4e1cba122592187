//! Checks the quorum's safety invariants.

use std::collections::{BTreeMap, BTreeSet};

use quorum::node::QuorumNode;

use super::client::has_note;
use crate::metadata_check::MetadataChecker;

#[derive(Debug, Default)]
pub(crate) struct Checker {
    /// Checks that all nodes share one history.
    pub(crate) metadata: MetadataChecker,
    /// Acknowledged numbers, with the epoch of the acknowledgement.
    pub(crate) acknowledged: BTreeMap<u64, i32>,
    /// Epochs whose leader has started serving requests.
    active: BTreeSet<i32>,
}

impl Checker {
    /// Checks that a newly active leader has everything acknowledged in earlier epochs. Later
    /// epochs are ignored, since it may have been replaced without knowing.
    pub(crate) fn check_responder(&mut self, node: &QuorumNode) -> Result<(), String> {
        if self.active.insert(node.epoch()) { self.has_all(node, node.epoch()) } else { Ok(()) }
    }

    /// Checks that a node has everything acknowledged before `epoch`.
    pub(crate) fn has_all(&self, node: &QuorumNode, epoch: i32) -> Result<(), String> {
        let mut before = self.acknowledged.iter().filter(|(_, of)| **of < epoch);
        match before.find(|(number, _)| !has_note(node.image(), **number)) {
            None => Ok(()),
            Some((number, _)) => Err(format!("{number} was acknowledged and is not there")),
        }
    }

    /// Checks that every newer leader has the writes just acknowledged.
    pub(crate) fn check_newer_leaders<'a>(
        &self,
        mut newer: impl Iterator<Item = &'a QuorumNode>,
        number: u64,
    ) -> Result<(), String> {
        match newer.find(|node| !has_note(node.image(), number)) {
            None => Ok(()),
            Some(node) => {
                Err(format!("{number} is acknowledged, but not by the leader of {}", node.epoch()))
            }
        }
    }
}
