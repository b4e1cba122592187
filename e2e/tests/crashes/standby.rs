//! Switchovers lose nothing while brokers are killed. A failover keeps whole transactions, and fences
//! the former primary when it returns.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use archive_api::{RoleChange, admin};
use client::{Client, ClientConfig};
use e2e::vltava::Server;
use e2e::wait;
use serde_json::Value;

use crate::archive::{archiving_cluster, redirect, run, verify};
use crate::cluster::{BROKERS, Cluster, DEADLINE};
use crate::ledger::{Content, Ledger, TOPICS, Transfers, runtime};

/// The transfers between two faults.
const BATCH: usize = 10;
/// About the duration of a promotion.
const MAX_KILL_DELAY_MS: u64 = 300;

struct Region {
    cluster: Cluster,
    store: PathBuf,
    /// The symbolic link through which the other region reads the store.
    link: PathBuf,
}

/// The running brokers of a region, by id.
type Brokers = BTreeMap<u16, Server>;

#[test]
fn switches_over_and_back_during_kills_and_then_fails_over() -> Result<()> {
    let stores = tempfile::tempdir()?;
    fs::write(stores.path().join("file"), "")?;
    let east = Region::new(stores.path(), ["east", "west"], "MkU3OEVBNTcwNTJENDM2Qg")?;
    let west = Region::new(stores.path(), ["west", "east"], "N0QxQzlGMkE2QjhFNDA1Mw")?;
    let mut east_brokers = east.start()?;
    let mut west_brokers = west.start()?;
    east.retry("standby promote")?;
    for (topic, _) in TOPICS {
        east.retry(&format!("topic create {topic} -p 3 --if-not-exists"))?;
    }

    let ledger = Ledger::default();
    switch_over(&ledger, (&east, &mut east_brokers), (&west, &mut west_brokers))?;
    switch_over(&ledger, (&west, &mut west_brokers), (&east, &mut east_brokers))?;
    let promoted = fail_over(&ledger, (&east, east_brokers), &west)?;

    east.set_readable(true)?;
    west.set_readable(true)?;
    let _returned = east.start()?;
    east.await_status("the fencing", |it| it["role"] == "standby" && it["is_fenced"] == true)?;
    ensure!(ledger.transfer_once(&east.cluster).is_err(), "the former primary accepts writes");
    east.await_status("the error of another history", |it| it["is_stalled"] == true)?;

    let before = ledger.acknowledged();
    ledger.while_transferring(&west.cluster, || ledger.await_transfers(BATCH))?;
    Content::read(&west.cluster, &(&ledger.acknowledged() - &before))?.ensure_extends(&promoted)?;
    ensure!(west.status()?["role"] == "primary", "the former primary has fenced the new one");
    verify(&east.store)?;
    verify(&west.store)
}

/// Swaps the roles under load, and kills each controller during its part.
fn switch_over(
    ledger: &Ledger,
    (old, old_brokers): (&Region, &mut Brokers),
    (new, new_brokers): (&Region, &mut Brokers),
) -> Result<()> {
    ledger.while_transferring(&old.cluster, || {
        ledger.await_transfers(BATCH)?;
        new.restart(new_brokers, new.controller()?)?;
        old.restart(old_brokers, (old.controller()? + 1) % BROKERS)?;
        ledger.await_transfers(BATCH)
    })?;
    let before = Content::read(&old.cluster, &ledger.acknowledged())?;

    ledger.while_transferring(&old.cluster, || {
        ledger.await_transfers(BATCH)?;
        let controller = old.controller()?;
        thread::scope(|scope| {
            let demotion = scope.spawn(|| old.retry("standby demote"));
            old.await_status("the demotion", |it| {
                it["role"] != "primary" || !it["requested"].is_null()
            })?;
            old.restart(old_brokers, controller)?;
            demotion.join().ok().context("the demotion has panicked")?
        })?;

        new.await_status("the final point", |it| it["copied"]["is_final"] == true)?;
        let controller = new.controller()?;
        // The command would return only when the promotion is over.
        runtime()?.block_on(async {
            let client = Client::new(ClientConfig::new(&new.cluster.bootstrap()));
            let request = admin::change_role(RoleChange::Promote);
            anyhow::Ok(admin::check(&client.admin().request(None, &request).await?)?)
        })?;
        // Each run kills the controller at another step.
        thread::sleep(Duration::from_millis(fastrand::u64(..MAX_KILL_DELAY_MS)));
        new.restart(new_brokers, controller)?;
        new.retry("standby promote")
    })?;
    Content::read(&new.cluster, &ledger.acknowledged())?.ensure_extends(&before)?;
    let status = new.await_status("the new role", |it| it["role"] == "primary")?;
    ensure!(status["promotion"]["loss"].is_null(), "a switchover reports a loss: {status}");
    Ok(())
}

/// Separates the regions, kills the primary, and promotes the standby. Returns its content.
fn fail_over(ledger: &Ledger, (old, brokers): (&Region, Brokers), new: &Region) -> Result<Content> {
    let (copied, before_cut) = ledger.while_transferring(&old.cluster, || {
        ledger.await_transfers(BATCH)?;
        let copied = ledger.acknowledged();
        let backup: Value = serde_json::from_str(&old.retry("backup create copied -o json")?)?;
        let sequence = backup["point"]["sequence"].as_u64().context("the backup has no point")?;
        new.await_status("the copy", |it| {
            it["copied"]["complete_point"]["sequence"].as_u64() >= Some(sequence)
        })?;
        old.set_readable(false)?;
        new.set_readable(false)?;
        // The transfer that is in progress may have reached the standby.
        ledger.await_transfers(1)?;
        let before_cut = ledger.acknowledged();
        ledger.await_transfers(BATCH)?;
        new.await_status("the error of the source", |it| !it["error"].is_null())?;
        brokers.into_values().try_for_each(Server::kill)?;
        Ok((copied, before_cut))
    })?;

    let report = new.retry("standby promote --force")?;
    ensure!(report.contains("Possible loss:"), "the failover reports no loss: {report}");
    let content = Content::read(&new.cluster, &copied)?;
    let after_cut: Transfers = &ledger.acknowledged() - &before_cut;
    ensure!(content.transfers.is_disjoint(&after_cut), "the standby has read a cut source");
    Ok(content)
}

impl Region {
    fn new(stores: &Path, [name, peer]: [&str; 2], id: &'static str) -> Result<Self> {
        let link = |name| stores.join(format!("{name}-link"));
        let store = stores.join(name);
        fs::create_dir(&store)?;
        let peer = format!("archive.peer.url={}", link(peer).display());
        let mut cluster = archiving_cluster(&store, &[&peer])?;
        cluster.id = id;
        let region = Self { cluster, store, link: link(name) };
        region.set_readable(true)?;
        Ok(region)
    }

    fn start(&self) -> Result<Brokers> {
        Ok((0..).zip(self.cluster.brokers()?).collect())
    }

    /// Kills a broker, and starts it again.
    fn restart(&self, brokers: &mut Brokers, id: u16) -> Result<()> {
        brokers.remove(&id).context("the broker is not running")?.kill()?;
        brokers.insert(id, self.cluster.broker(id)?);
        Ok(())
    }

    /// Sets whether the other region can read the store. A file in its place fails every request.
    fn set_readable(&self, is_readable: bool) -> Result<()> {
        let store = self.store.to_string_lossy();
        redirect(&self.link, if is_readable { &store } else { "file" })
    }

    fn controller(&self) -> Result<u16> {
        let describe = || async {
            let client = Client::new(ClientConfig::new(&self.cluster.bootstrap()));
            Ok(u16::try_from(client.admin().describe_quorum_replication().await?.log.leader_id)?)
        };
        wait::until("a controller", DEADLINE, || runtime()?.block_on(describe()))
    }

    /// Runs a command until it succeeds, since it fails if it starts without a quorum.
    fn retry(&self, line: &str) -> Result<String> {
        wait::until(line, DEADLINE, || run(&self.cluster, line))
    }

    fn status(&self) -> Result<Value> {
        Ok(serde_json::from_str(&run(&self.cluster, "standby status -o json")?)?)
    }

    fn await_status(&self, what: &str, condition: impl Fn(&Value) -> bool) -> Result<Value> {
        wait::until(what, DEADLINE, || {
            let status = self.status()?;
            ensure!(condition(&status), "the status is {status}");
            Ok(status)
        })
    }
}
