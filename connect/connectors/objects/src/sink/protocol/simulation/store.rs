//! A store with a ledger, pieces and files. A piece or a file is the hashes of its records.

use std::collections::BTreeMap;

use object_store::UpdateVersion;

use super::super::{Ledger, Outcome, StagedFile, Step};
use super::Bug;

#[derive(Default)]
pub(super) struct Store {
    ledger: Option<(Ledger, UpdateVersion)>,
    pub(super) pieces: BTreeMap<String, Vec<u64>>,
    pub(super) files: BTreeMap<String, (u64, Vec<u64>)>,
}

impl Store {
    /// `None` if the step has done only a part of its work.
    pub(super) fn run(&mut self, step: &Step, writer: u64, bug: Option<Bug>) -> Option<Outcome> {
        Some(match step {
            Step::Read => Outcome::Found(self.ledger.clone()),
            Step::List => {
                let others =
                    self.pieces.keys().filter(|name| !name.starts_with(&format!("{writer}-")));
                Outcome::Listed(others.cloned().collect())
            }
            Step::Write(ledger, version) => {
                let precondition_holds =
                    self.ledger.as_ref().map(|(_, version)| version) == version.as_ref();
                if !precondition_holds && bug != Some(Bug::IgnoresPrecondition) {
                    return Some(Outcome::Found(self.ledger.clone()));
                }
                // As an ETag, it depends on the content alone.
                let version = UpdateVersion {
                    e_tag: Some(format!("{}-{}", ledger.writer, ledger.sequence)),
                    version: None,
                };
                self.ledger = Some((ledger.clone(), version.clone()));
                Outcome::Written(version)
            }
            Step::Publish(files) => {
                let before = self.files.len();
                let mut is_complete = true;
                for file in files {
                    is_complete &= self.publish(file, bug);
                    if self.files.len() > before {
                        return None;
                    }
                }
                Outcome::Published { is_complete }
            }
            Step::Delete(pieces) => match pieces.iter().find_map(|name| self.pieces.remove(name)) {
                Some(_) => return None,
                None => Outcome::Deleted,
            },
        })
    }

    fn publish(&mut self, file: &StagedFile, bug: Option<Bug>) -> bool {
        for name in [file.stem.clone(), format!("{}.{}", file.stem, file.hash)] {
            match self.files.get(&name) {
                Some((hash, _)) if *hash == file.hash || bug == Some(Bug::TrustsFileName) => {
                    return true;
                }
                Some(_) => {}
                None => {
                    let Some(records) = self.pieces.get(&file.pieces[0]) else { return false };
                    self.files.insert(name, (file.hash, records.clone()));
                    return true;
                }
            }
        }
        false
    }
}
