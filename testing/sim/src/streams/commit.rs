//! Execution of a worker's commit steps.

use streams::Task;
use streams::simulation::{Committer, Step};

use super::session::{Offsets, Session};
use super::setup::Shared;
use super::worker::Ended;
use super::{Bug, Stage};
use crate::cluster::{Membership, partition_of};

impl Session<'_> {
    fn offsets(&self) -> Offsets {
        let queued = |id| self.queues.values().find_map(|queues| queues.first_offset(id));
        self.fetched.iter().map(|(id, next)| (id.clone(), queued(id).unwrap_or(*next))).collect()
    }

    pub(super) async fn commit(&mut self) -> Result<(), Ended> {
        if !self.tasks.values().any(Task::is_dirty) {
            return self.commit_offsets().await;
        }
        let Shared { brokers, setup, report, .. } = &*self.worker.shared;
        let (mut committer, mut written) = (Committer::new(setup.guarantee), Vec::new());
        let mut changelogs = Vec::new();
        while let Some(step) = committer.next(&mut self.tasks, &written)? {
            match &step {
                Step::WriteChangelogs(records) => {
                    changelogs.extend(records.iter().map(partition_of));
                }
                Step::CommitOffsets => {
                    let last = changelogs.iter().zip(&written);
                    last.for_each(|(id, offset)| brokers.commit_ends_at(id, offset + 1));
                }
                Step::CommitTransaction if setup.has(Bug::StoresBeforeOutcome) => {
                    committer.next(&mut self.tasks, &[])?;
                }
                _ => {}
            }
            written = self.carry_out(step).await?;
        }
        report.borrow_mut().commits += 1;
        Ok(())
    }

    /// Returns the offsets of the step's records.
    async fn carry_out(&mut self, step: Step) -> Result<Vec<i64>, Ended> {
        let (worker, nobody) = (self.worker, Membership::NONE);
        let setup = &worker.shared.setup;
        match step {
            Step::FlushResults if setup.has(Bug::ResultsUnflushed) => {}
            Step::FlushResults => self.send_results().await?,
            Step::WriteClaims(_) if worker.is_old => {}
            Step::WriteClaims(claims) => {
                return worker.write(Stage::Claims, &mut self.plain, claims).await;
            }
            Step::WriteChangelogs(records) => {
                return worker.write(Stage::Changelogs, &mut self.writer, records).await;
            }
            Step::SendOffsets => {
                let member = if setup.has(Bug::NoFencing) { &nobody } else { self.member };
                self.committed = self.offsets();
                let sent = self.writer.send_offsets(member, &self.committed);
                worker.stage(Stage::SendOffsets, sent).await?;
            }
            Step::CommitTransaction => {
                worker.stage(Stage::CommitTransaction, self.writer.commit()).await?;
            }
            Step::CommitOffsets => self.commit_offsets().await?,
        }
        Ok(Vec::new())
    }

    async fn commit_offsets(&mut self) -> Result<(), Ended> {
        let mut offsets = self.offsets();
        offsets.retain(|id, next| self.committed.get(id) != Some(next));
        if !offsets.is_empty() {
            let committed = self.worker.shared.brokers.commit_offsets(self.member, &offsets);
            self.worker.stage(Stage::CommitOffsets, committed).await?;
            self.committed.extend(offsets);
        }
        Ok(())
    }
}
