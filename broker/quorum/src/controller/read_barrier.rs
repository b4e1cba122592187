use super::{Command, Controller, Decision, Entropy};
use crate::record::MetadataRecord;

/// Confirms that this controller is active. It completes when a majority has a record written after
/// the request, so the image is at least as recent as the request.
///
/// The record is a no-op. Without it, a paused and deposed controller would serve stale reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadBarrier;

impl Command for ReadBarrier {
    type Answer = ();

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let next_producer_id = controller.image.next_producer_id();
        Decision { records: vec![MetadataRecord::ProducerIds { next_producer_id }], answer: () }
    }
}
