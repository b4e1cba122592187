//! Checks that all nodes report the same metadata history.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use quorum::node::QuorumNode;
use quorum::{MetadataImage, MetadataRecord};

#[derive(Debug, Default)]
pub(crate) struct MetadataChecker {
    /// The leader of every epoch.
    pub(crate) leaders: BTreeMap<i32, i32>,
    /// The image at every offset that any node considered committed.
    images: BTreeMap<u64, Arc<MetadataImage>>,
    /// End, epoch and bytes of every frame that any node considered committed, by first offset.
    frames: BTreeMap<u64, (u64, i32, bytes::Bytes)>,
}

impl MetadataChecker {
    /// Checks that all nodes commit the same image at an offset.
    pub(crate) fn record_image(&mut self, image: &Arc<MetadataImage>) -> Result<(), String> {
        let offset = image.offset();
        match self.images.entry(offset).or_insert_with(|| Arc::clone(image)) {
            known if known == image => Ok(()),
            _ => Err(format!("two committed images at offset {offset}")),
        }
    }

    /// Returns the newest image that any node considered committed.
    pub(crate) fn newest(&self) -> Option<&Arc<MetadataImage>> {
        self.images.last_key_value().map(|(_, image)| image)
    }

    /// Records the reported leader of an epoch.
    pub(crate) fn leads(&mut self, leader: i32, epoch: i32) -> Result<(), String> {
        match *self.leaders.entry(epoch).or_insert(leader) {
            known if known == leader => Ok(()),
            known => Err(format!("epoch {epoch} has two leaders, {known} and {leader}")),
        }
    }

    /// Checks a published image. `before` is the previous image's offset. Calls `committed` with
    /// the records of each newly committed frame.
    pub(crate) fn published(
        &mut self,
        node: &QuorumNode,
        image: &Arc<MetadataImage>,
        before: u64,
        committed: impl FnMut(&[MetadataRecord]),
    ) -> Result<(), String> {
        let offset = image.offset();
        if offset <= before {
            return Err(format!("committed offset went from {before} to {offset}"));
        }
        self.record_image(image)?;
        self.frames_agree(node, before.max(node.log().start_offset())..offset, committed)
    }

    /// Checks that a node's committed frames match those of other nodes.
    fn frames_agree(
        &mut self,
        node: &QuorumNode,
        offsets: Range<u64>,
        mut committed: impl FnMut(&[MetadataRecord]),
    ) -> Result<(), String> {
        let Range { start: mut at, end: to } = offsets;
        while at < to {
            let frames = node.log().frames(at, 4096).map_err(|e| e.to_string())?;
            if frames.is_empty() {
                return Ok(()); // covered by a snapshot
            }
            for frame in frames.into_iter().filter(|frame| frame.end_offset() <= to) {
                at = frame.end_offset();
                let found = (frame.end_offset(), frame.epoch(), frame.payload().clone());
                let known = self.frames.entry(frame.first_offset()).or_insert_with(|| {
                    committed(frame.records());
                    found.clone()
                });
                if *known != found {
                    let first = frame.first_offset();
                    return Err(format!("two committed frames at {first}: {known:?}, {found:?}"));
                }
            }
        }
        Ok(())
    }
}
