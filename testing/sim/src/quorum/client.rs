//! Client and administrator requests.

use std::sync::Arc;

use parking_lot::Mutex;
use quorum::controller::{Controller, Entropy};
use quorum::node::{ChangeDone, ChangeVotersError, Input, Proposal, ProposeError, VoterChange};
use quorum::record::ConfigResource;
use quorum::{Command, Decision, MetadataImage, MetadataRecord};

use super::acl_notes;

/// A write of a unique number, which must never be lost once acknowledged.
#[derive(Debug)]
pub(crate) struct Note(pub(crate) u64);

impl Command for Note {
    type Answer = u64;

    fn decide(self, controller: &mut Controller, entropy: &mut dyn Entropy) -> Decision<u64> {
        let key = format!("{:06}", self.0);
        let resource = notes(self.0);
        let record = MetadataRecord::Config { resource, key, value: Some("x".into()) };
        let mut records = vec![record];
        records.extend(acl_notes::records(self.0, controller, entropy));
        Decision { records, answer: self.0 }
    }
}

/// Stores few numbers per resource, because an image copies a resource's configs on change.
fn notes(number: u64) -> ConfigResource {
    ConfigResource::Group(format!("notes-{:04}", number / 32))
}

pub(crate) fn has_note(image: &MetadataImage, number: u64) -> bool {
    image.configs(&notes(number)).is_some_and(|notes| notes.contains_key(&format!("{number:06}")))
        && acl_notes::are_in(image, number)
}

type NoteResult = (u64, Result<u64, ProposeError>);
type ChangeResult = (VoterChange, Result<(), ChangeVotersError>);

/// Responses not yet checked.
#[derive(Debug, Clone, Default)]
pub(super) struct Responses {
    pub(super) notes: Arc<Mutex<Vec<NoteResult>>>,
    pub(super) changes: Arc<Mutex<Vec<ChangeResult>>>,
}

impl Responses {
    pub(super) fn note(&self, number: u64) -> Input {
        let notes = Arc::clone(&self.notes);
        Input::Propose(Proposal::new(Note(number), move |answer| {
            notes.lock().push((number, answer));
        }))
    }

    pub(super) fn change(&self, change: VoterChange) -> Input {
        let changes = Arc::clone(&self.changes);
        let done = ChangeDone::new(move |result| changes.lock().push((change, result)));
        Input::ChangeVoters { change, done }
    }
}
