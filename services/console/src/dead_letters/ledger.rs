//! The compacted topic that lists the replayed records of a dead-letter topic.
//!
//! A key is a fingerprint in hexadecimal, and its value is the position of the dead letter. Group
//! offsets cannot serve instead: they expire, and causes are replayed in any order.

use std::collections::HashSet;
use std::time::Duration;

use client::{Client, Isolation, NewTopic, ProducerRecord};
use protocol::ErrorCode;

use super::scan::{Scan, offset_ranges};
use super::survey::Entry;
use crate::topics::metadata;
use crate::{Error, Result};

/// A new topic, or the end of a transaction, takes a moment to reach the partition's leader.
const RETRIES: usize = 20;
const RETRY_DELAY: Duration = Duration::from_millis(100);

pub(super) struct Ledger<'a> {
    client: &'a Client,
    pub(super) name: String,
}

impl<'a> Ledger<'a> {
    pub(super) fn new(client: &'a Client, dead_letter_topic: &str) -> Self {
        Self { client, name: format!("{dead_letter_topic}-replayed") }
    }

    pub(super) fn record(
        &self,
        Entry { partition, offset, fingerprint }: &Entry,
    ) -> ProducerRecord {
        ProducerRecord::new(self.name.clone(), format!("{partition}@{offset}"))
            .with_key(format!("{fingerprint:032x}"))
    }

    pub(super) async fn exists(&self) -> Result<bool> {
        match metadata::topic(self.client, &self.name).await.map_err(Error::from) {
            Err(error) if error.is_not_found() => Ok(false),
            topic => topic.map(|_| true),
        }
    }

    pub(super) async fn create_if_missing(&self) -> Result<()> {
        if self.exists().await? {
            return Ok(());
        }
        let topic =
            NewTopic::new(&self.name).with_partitions(1).with_config("cleanup.policy", "compact");
        match self.client.admin().create_topics(vec![topic]).await?.pop() {
            Some((_, Err(error))) if error.code != ErrorCode::TOPIC_ALREADY_EXISTS => {
                Err(error.into())
            }
            _ => Ok(()),
        }
    }

    /// Removes the fingerprints of replayed records from `pending`.
    pub(super) async fn remove_replayed(&self, pending: &mut HashSet<u128>) -> Result<()> {
        for _ in 0..RETRIES {
            match self.try_remove_replayed(pending).await {
                Err(error) if !error.is_forbidden() => tokio::time::sleep(RETRY_DELAY).await,
                result => return result,
            }
        }
        self.try_remove_replayed(pending).await
    }

    async fn try_remove_replayed(&self, pending: &mut HashSet<u128>) -> Result<()> {
        let topic = metadata::topic(self.client, &self.name).await?;
        // The last stable offset could precede a transaction that has just been committed.
        let all = offset_ranges(self.client, &topic, Isolation::ReadUncommitted).await?;
        let mut scan = Scan::new(self.client, &topic, &all);
        while let Some((_, record)) = scan.next().await? {
            let key = String::from_utf8_lossy(record.key.as_deref().unwrap_or_default());
            let fingerprint = u128::from_str_radix(&key, 16).map_err(|_| {
                Error::conflict(format!(
                    "The topic {} contains records that are not replay entries.",
                    self.name
                ))
            })?;
            pending.remove(&fingerprint);
        }
        Ok(())
    }
}
