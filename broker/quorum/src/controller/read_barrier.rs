use super::{Command, Controller, Decision, Entropy};
use crate::record::MetadataRecord;

/// Shows that this controller is the active one. Its answer comes when a majority of the voters has taken a record that was written
/// after the question: no other controller was active until then, and the image is at least as new as the question.
///
/// The record changes nothing. Without one, a controller that stood still while another took its place would answer by what it knew
/// before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadBarrier;

impl Command for ReadBarrier {
    type Answer = ();

    fn decide(self, controller: &mut Controller, _: &mut dyn Entropy) -> Decision<Self::Answer> {
        let next_producer_id = controller.image.next_producer_id();
        Decision { records: vec![MetadataRecord::ProducerIds { next_producer_id }], answer: () }
    }
}
