//! Transactions that move amounts between two topics, and the checks of their records.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client::{
    Client, ClientConfig, ProducerConfig, ProducerRecord, TransactionConfig, TransactionalProducer,
};
use e2e::wait;
use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, DEADLINE};

/// Each topic with the sign of its amounts.
pub(crate) const TOPICS: [(&str, i64); 2] = [("debits", -1), ("credits", 1)];
/// A producer is replaced if a call takes longer.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(50);

/// The numbers of transfers. No number is sent twice, even if its outcome is unknown.
pub(crate) type Transfers = BTreeSet<i64>;

#[derive(Default)]
pub(crate) struct Ledger {
    next: AtomicI64,
    acknowledged: Mutex<Transfers>,
}

/// The committed content of a cluster.
#[derive(Default)]
pub(crate) struct Content {
    pub(crate) transfers: Transfers,
    /// Lines with the topic, partition, offset and value of each record.
    pub(crate) records: BTreeSet<String>,
}

impl Ledger {
    pub(crate) fn acknowledged(&self) -> Transfers {
        self.acknowledged.lock().expect("no panic while locked").clone()
    }

    /// Runs `action` while `cluster` receives transfers, of which any may fail.
    pub(crate) fn while_transferring<T>(
        &self,
        cluster: &Cluster,
        action: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let is_done = AtomicBool::new(false);
        let runtime = runtime()?;
        let produce = async {
            while !is_done.load(Ordering::Relaxed) {
                // The next producer aborts the open transaction.
                self.transfer_until(cluster, || is_done.load(Ordering::Relaxed)).await.ok();
                sleep(PAUSE).await;
            }
        };
        thread::scope(|scope| {
            scope.spawn(|| runtime.block_on(produce));
            let result = action();
            is_done.store(true, Ordering::Relaxed);
            result
        })
    }

    /// Waits until `count` more transfers are acknowledged.
    pub(crate) fn await_transfers(&self, count: usize) -> Result<()> {
        let total = self.acknowledged().len() + count;
        wait::until("transfers", DEADLINE, || {
            ensure!(self.acknowledged().len() >= total, "too few are acknowledged");
            Ok(())
        })
    }

    /// Attempts one transfer.
    pub(crate) fn transfer_once(&self, cluster: &Cluster) -> Result<()> {
        let first = self.next.load(Ordering::Relaxed);
        let is_done = || self.next.load(Ordering::Relaxed) > first;
        runtime()?.block_on(self.transfer_until(cluster, is_done))
    }

    /// Transfers with one producer until `is_done`, or until its first failure.
    async fn transfer_until(&self, cluster: &Cluster, is_done: impl Fn() -> bool) -> Result<()> {
        let client = Client::new(ClientConfig::new(&cluster.bootstrap()));
        let config = TransactionConfig::new("ledger");
        let producer = TransactionalProducer::new(&client, ProducerConfig::default(), config);
        timeout(CALL_TIMEOUT, producer.init_transactions()).await??;
        while !is_done() {
            let number = self.next.fetch_add(1, Ordering::Relaxed);
            timeout(CALL_TIMEOUT, transfer(&producer, number)).await??;
            self.acknowledged.lock().expect("no panic while locked").insert(number);
            sleep(PAUSE).await;
        }
        Ok(())
    }
}

async fn transfer(producer: &TransactionalProducer, number: i64) -> Result<()> {
    producer.begin_transaction().await?;
    for (topic, sign) in TOPICS {
        let value = format!("{number} {}", sign * (1 + number % 97));
        drop(producer.send(ProducerRecord::new(topic, value).with_key(number.to_string())).await?);
        // A restore point can then fall between the two records.
        producer.flush().await?;
    }
    Ok(producer.commit_transaction().await?)
}

impl Content {
    /// Reads the topics until they have the `required` transfers, each whole and once. A commit is
    /// acknowledged before its markers are written. No producer may be running.
    pub(crate) fn read(cluster: &Cluster, required: &Transfers) -> Result<Self> {
        wait::until("balanced topics", DEADLINE, || {
            let content = Self::read_balanced(cluster)?;
            let missing = Vec::from_iter(required.difference(&content.transfers));
            ensure!(missing.is_empty(), "transfers are missing: {missing:?}");
            Ok(content)
        })
    }

    fn read_balanced(cluster: &Cluster) -> Result<Self> {
        let mut content = Self::default();
        let mut amounts = BTreeMap::<i64, Vec<i64>>::new();
        for (topic, _) in TOPICS {
            for line in cluster.read_committed(topic, &["-f", "%t %p %o %s\n"])?.lines() {
                let mut words = line.rsplit(' ').map(str::parse::<i64>);
                let amount = words.next().context("a record has no amount")??;
                let number = words.next().context("a record has no number")??;
                amounts.entry(number).or_default().push(amount);
                content.records.insert(line.to_owned());
            }
        }
        for (number, amounts) in amounts {
            let is_whole = amounts.len() == TOPICS.len() && amounts.iter().sum::<i64>() == 0;
            ensure!(is_whole, "transfer {number} is split or repeated: {amounts:?}");
            content.transfers.insert(number);
        }
        Ok(content)
    }

    /// Checks that every record of `earlier` is still at its offset.
    pub(crate) fn ensure_extends(&self, earlier: &Self) -> Result<()> {
        let moved = Vec::from_iter(earlier.records.difference(&self.records));
        ensure!(moved.is_empty(), "records are lost or have moved: {moved:?}");
        Ok(())
    }
}

pub(crate) fn runtime() -> Result<tokio::runtime::Runtime> {
    Ok(tokio::runtime::Builder::new_current_thread().enable_all().build()?)
}
