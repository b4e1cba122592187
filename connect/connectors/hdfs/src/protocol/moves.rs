//! [`Moves`]: renames in a fixed order, each of which may have been done already.

use std::collections::VecDeque;

use super::token::Folders;
use super::{Answer, Request, Steps};
use crate::error::Failure;

/// Attempts to recreate a directory that is removed before a file is moved into it.
const MAX_REMAKES: u32 = 10;

#[derive(Clone, Debug)]
enum Step {
    Make(String),
    /// A rename that only the owner does. If neither path is there, the partition has another
    /// owner.
    Own {
        from: String,
        to: String,
    },
    /// A rename out of a committed batch, which a later owner may do too.
    Publish {
        from: String,
        to: String,
    },
    Remove(String),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Moves {
    steps: VecDeque<Step>,
    /// Whether the first step is a rename that failed on a missing path.
    is_checking: bool,
    remakes: u32,
    last_made: String,
}

fn parent(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(parent, _)| parent)
}

impl Moves {
    pub(super) fn make_dir_for(&mut self, path: &str) {
        if self.last_made != parent(path) {
            parent(path).clone_into(&mut self.last_made);
            self.steps.push_back(Step::Make(self.last_made.clone()));
        }
    }

    pub(super) fn rename_as_owner(&mut self, from: String, to: String) {
        self.steps.push_back(Step::Own { from, to });
    }

    /// Moves a committed file to `place` in the topic's directory.
    pub(super) fn publish(&mut self, folders: &Folders, batch: &str, place: &str) {
        let (from, to) =
            (folders.of(format!("{batch}/{place}")), format!("{}/{place}", folders.topic));
        self.make_dir_for(&to);
        self.steps.push_back(Step::Publish { from, to });
    }

    pub(super) fn remove(&mut self, path: String) {
        self.steps.push_back(Step::Remove(path));
    }
}

impl Steps for Moves {
    fn request(&self) -> Option<Request> {
        Some(match self.steps.front()?.clone() {
            Step::Make(path) => Request::MakeFolder(path),
            Step::Remove(path) => Request::Remove(path),
            Step::Own { to, .. } if self.is_checking => Request::Exists(to),
            Step::Publish { from, .. } if self.is_checking => Request::Exists(from),
            Step::Own { from, to } | Step::Publish { from, to } => Request::Rename { from, to },
        })
    }

    fn answer(&mut self, answer: Answer) -> Result<(), Failure> {
        let Some(step) = self.steps.front() else { return Ok(()) };
        match (step, std::mem::take(&mut self.is_checking), answer) {
            (Step::Own { .. } | Step::Publish { .. }, false, Answer::Missing) => {
                self.is_checking = true;
            }
            (Step::Own { from, .. }, true, Answer::Missing) => {
                let why = format!("{from} is gone, as another task has taken the partition over");
                return Err(Failure::Restart(why));
            }
            (Step::Publish { to, .. }, true, Answer::Done) => {
                self.remakes += 1;
                if self.remakes > MAX_REMAKES {
                    return Err(Failure::Restart(format!(
                        "the directory of {to} keeps disappearing"
                    )));
                }
                self.steps.push_front(Step::Make(parent(to).to_owned()));
            }
            (Step::Own { to, .. } | Step::Publish { to, .. }, _, Answer::Taken) => {
                return Err(Failure::Fatal(format!(
                    "{to} already exists, and this connector has not written it; move it away, \
                     and restart the task"
                )));
            }
            _ => drop(self.steps.pop_front()),
        }
        Ok(())
    }
}
