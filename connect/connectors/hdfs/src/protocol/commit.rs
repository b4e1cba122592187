//! [`Commit`]: several files appear, or none.

use super::moves::Moves;
use super::token::{Folders, Last, Token};
use super::{Answer, Request, Steps};
use crate::error::Failure;

/// State of a partition that this task owns.
#[derive(Clone, Debug)]
pub(crate) struct Ownership {
    folders: Folders,
    /// The token after all started commits complete.
    token: Token,
    batches: u64,
}

impl Ownership {
    pub(super) fn new(folders: Folders, token: Token) -> Ownership {
        Ownership { folders, token, batches: 0 }
    }

    pub(crate) fn folders(&self) -> &Folders {
        &self.folders
    }

    pub(crate) fn last(&self) -> Option<Last> {
        self.token.last
    }

    /// For files that are being written. The owner may remove it at any time.
    pub(crate) fn temporary_dir(&self) -> String {
        self.folders.of(self.token.owner)
    }

    /// Starts committing temporary files, each paired with its destination. They must contain all
    /// uncommitted records up to `last`, and the previous commit must be complete.
    pub(crate) fn commit(&mut self, mut files: Vec<(String, String)>, last: Last) -> Commit {
        self.batches += 1;
        let batch = format!("{}-{}", self.token.owner, self.batches);
        let mut moves = Moves::default();
        files.sort_by(|a, b| a.1.cmp(&b.1));
        for (temporary, place) in &files {
            let in_batch = self.folders.of(format!("{batch}/{place}"));
            moves.make_dir_for(&in_batch);
            moves.rename_as_owner(temporary.clone(), in_batch);
        }
        let before = self.folders.token(&self.token);
        (self.token.batch, self.token.last) = (Some(batch.clone()), Some(last));
        moves.rename_as_owner(before, self.folders.token(&self.token));
        for (_, place) in &files {
            moves.publish(&self.folders, &batch, place);
        }
        moves.remove(self.folders.of(batch));
        Commit(moves)
    }
}

/// Complete when it has no more requests.
#[derive(Clone, Debug)]
pub(crate) struct Commit(Moves);

impl Steps for Commit {
    fn request(&self) -> Option<Request> {
        self.0.request()
    }

    fn answer(&mut self, answer: Answer) -> Result<(), Failure> {
        self.0.answer(answer)
    }
}
