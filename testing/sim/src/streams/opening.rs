//! Task initialization: reads the changelogs, possibly as a standby first, and repairs them.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::try_join_all;
use protocol::Str;
use streams::simulation::{Opening, Step};
use streams::topology::TaskId;
use streams::{COMMIT_HEADER, Input, MemoryStores, Output, Task};

use super::setup::Shared;
use super::worker::{Ended, Worker};
use super::{Bug, Stage};
use crate::cluster::Writer;

impl Shared {
    pub(super) fn opening(&self, id: TaskId, stores: &MemoryStores) -> Result<Opening, Ended> {
        let (topic_ids, incarnation) = (Arc::new(self.brokers.topic_ids()), self.draw(0..u64::MAX));
        Ok(Opening::new((&self.setup.topology, id), topic_ids, stores, incarnation)?)
    }
}

impl Worker {
    /// Runs one standby pass, which reads part of each changelog, writes checkpoints and stops at a
    /// random point.
    pub(super) async fn follow(&self, id: TaskId) -> Result<(), Ended> {
        let shared = &*self.shared;
        let mut opening = shared.opening(id, &self.volume.stores)?;
        let changelogs = opening.changelogs();
        let reads = changelogs.iter().map(|(id, from)| shared.brokers.fetch(id, *from, false));
        for (store, mut read) in try_join_all(reads).await?.into_iter().enumerate() {
            read.records.truncate(shared.draw(0..2 * read.records.len() as u64 + 1) as usize);
            let Some(end) = read.records.last().map(|last| last.offset + 1) else { continue };
            opening.apply(store, read.records, end)?;
            if !shared.one_in(3) {
                opening.checkpoint()?;
            }
        }
        Ok(())
    }

    pub(super) async fn open(&self, id: TaskId) -> Result<Task, Ended> {
        let Shared { brokers, setup, .. } = &*self.shared;
        let mut opening = self.shared.opening(id, &self.volume.stores)?;
        if self.is_old {
            opening.forget_claims();
        }
        let changelogs = opening.changelogs();
        let is_later = opening.is_empty() && setup.has_transactions() && self.shared.one_in(2);
        let shows_aborted = setup.has(Bug::RestoresAborted);
        let reads =
            changelogs.iter().map(|(id, from)| brokers.read_to_end(id, *from, shows_aborted));
        for (store, mut read) in try_join_all(reads).await?.into_iter().enumerate() {
            if is_later {
                compact_fully(&mut read.records);
            }
            read.records.iter_mut().for_each(|record| self.as_of_release(&mut record.headers));
            opening.apply(store, read.records, read.next)?;
        }
        let mut writer = Writer::plain(brokers);
        opening
            .finish(async |step| match step {
                Step::WriteClaims(_) if self.is_old => Ok(Vec::new()),
                Step::WriteClaims(records) | Step::WriteChangelogs(records) => {
                    self.write(Stage::Repair, &mut writer, records).await
                }
                other => Err(Ended::Broken(format!("a repair has the step {other:?}"))),
            })
            .await
    }

    pub(super) async fn write(
        &self,
        stage: Stage,
        writer: &mut Writer,
        mut records: Vec<Output>,
    ) -> Result<Vec<i64>, Ended> {
        if records.is_empty() {
            return Ok(Vec::new());
        }
        records.iter_mut().for_each(|record| self.as_of_release(&mut record.headers));
        Ok(self.stage(stage, writer.write(&records)).await?)
    }

    /// Release 0.1 neither writes nor reads the claim flags. The flagged fields come last in the
    /// header and are ignored.
    fn as_of_release(&self, headers: &mut [(Str, Option<Bytes>)]) {
        for (_, value) in
            headers.iter_mut().filter(|(name, _)| self.is_old && *name == COMMIT_HEADER)
        {
            let mut header = value.take().unwrap_or_default().to_vec();
            header.iter_mut().take(1).for_each(|flags| *flags &= 3);
            *value = Some(header.into());
        }
    }
}

/// Compacts all segments and drops tombstones, as if a marker had rolled the segment a day ago.
fn compact_fully(records: &mut Vec<Input>) {
    let latest: BTreeMap<_, _> = records.iter().map(|of| (of.key.clone(), of.offset)).collect();
    records.retain(|of| of.value.is_some() && latest.get(&of.key) == Some(&of.offset));
}
