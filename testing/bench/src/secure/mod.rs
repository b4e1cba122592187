//! Incremental cost of TLS, authentication and ACLs on one broker.

mod acls;
mod costs;

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use client::{Client, ClientConfig};
use tokio::runtime::Runtime;

pub(crate) use costs::Costs;

use crate::crowd::{AT_ONCE, Crowd};
use crate::driver::{self, Cost, Tools, words};
use crate::first;
use crate::listeners::{Access, Listeners, MECHANISM, PASSWORD};
use crate::rows::{Load, PARTITIONS, Row};
use crate::server::{Cluster, Plan};
use crate::wire::Wire;

/// Each row runs seven times against a broker, so it has fewer records than in the part `single`.
pub(crate) const SHRINK: u64 = 5;
/// Each setting adds one feature to the previous one.
const SETTINGS: [&str; 4] = ["plain", "TLS", "TLS, SCRAM", "TLS, SCRAM, ACLs"];
/// The topics of the rows that are measured.
const TOPICS: [&str; 3] = ["kib-64k", "small", "single"];
const SUPER_USER: &str = "admin";
/// Duration of both the connection warm-up and the measurement.
const CONNECTING: Duration = Duration::from_secs(3);
/// Limit per client, since closed connections hold their ports for a while.
const MAX_CONNECTIONS: usize = 1_000;
const TOPIC_AUTHORIZATION_FAILED: i16 = 29;

/// The authorizer applies to all listeners, so settings without ACLs use super users.
pub(crate) fn plan(listeners: &Listeners) -> Plan {
    listeners.plan(&[
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("super.users", &format!("User:ANONYMOUS;User:{SUPER_USER}")),
        ("group.initial.rebalance.delay.ms", "0"),
    ])
}

/// Measures a broker of [`plan`] that has just been started.
pub(crate) fn measure(
    cluster: &mut Cluster,
    (listeners, tools, folder): (&Listeners, &Tools, &Path),
    (costs, subject): (&mut Costs, usize),
) -> Result<()> {
    first::acknowledged(cluster)?;
    let stage = Stage { cluster, tools, folder, runtime: Runtime::new()? };
    let plain = Access::plain(&cluster.bootstrap);
    let all = [plain, listeners.tls(), listeners.login(SUPER_USER), listeners.login(acls::USER)];
    let [plain, tls, login, with_acls] = &all;
    stage.add_users_and_acls()?;
    for (name, access) in [("warm-plain", plain), ("warm-tls", tls), ("warm-acls", with_acls)] {
        costs.rows.iter().try_for_each(|row| stage.run(&warm_up(row), name, access).map(drop))?;
    }
    stage.check_refusal(with_acls)?;
    for (setting, access) in all.iter().enumerate() {
        for (number, row) in costs.rows.clone().iter().enumerate() {
            let name = format!("{}; {}", row.name, SETTINGS[setting]);
            let cost = stage.run(row, &setting.to_string(), access).context(name.clone())?;
            eprintln!("  {name}: {:.3} CPU s, {:.3} s", cost.cpu_seconds, cost.wall_seconds);
            costs.add(number, setting, subject, cost);
        }
    }
    for (name, access) in SETTINGS.iter().zip([plain, tls, login]) {
        costs.connecting.add(*name, 1e6, 0, " µs", subject, stage.cpu_of_connection(access)?);
    }
    Ok(())
}

/// Removes the rate limit and adds requests so that the JVM compiles the hot path.
fn warm_up(row: &Row) -> Row {
    match row.load {
        Load::Produce { settings, throughput: 1.. } => Row {
            records: row.records * SHRINK,
            load: Load::Produce { settings, throughput: -1 },
            ..row.clone()
        },
        _ => row.clone(),
    }
}

struct Stage<'a> {
    cluster: &'a Cluster,
    tools: &'a Tools,
    folder: &'a Path,
    runtime: Runtime,
}

impl Stage<'_> {
    fn add_users_and_acls(&self) -> Result<()> {
        let bootstrap = &self.cluster.bootstrap;
        for user in [SUPER_USER, acls::USER] {
            let line = format!(
                "--bootstrap-server {bootstrap} --alter --user {user} --add-config {MECHANISM}=[password={PASSWORD}]"
            );
            self.tools.start("kafka.admin.ConfigCommand", &words(&line))?.output()?;
        }
        self.runtime.block_on(async {
            let admin = Client::new(ClientConfig::new(bootstrap)).admin();
            for some in acls::of_broker().chunks(1_000) {
                admin.create_acls(some).await?;
            }
            Ok(())
        })
    }

    /// Verifies that the ACLs are enforced.
    fn check_refusal(&self, access: &Access) -> Result<()> {
        let (_, answer) = self.runtime.block_on(Crowd::new(access)?.connect(&["first"]))?;
        let code = answer.topics.first().map(|topic| topic.error_code);
        ensure!(code == Some(TOPIC_AUTHORIZATION_FAILED), "a topic without an ACL gave {code:?}");
        Ok(())
    }

    /// Each `pass` uses separate topics.
    fn run(&self, row: &Row, pass: &str, access: &Access) -> Result<Cost> {
        let topic = format!("{}{pass}-{}", acls::TOPIC_PREFIX, row.topic);
        if matches!(row.load, Load::Produce { .. }) {
            let mut wire = Wire::connect(&self.cluster.bootstrap)?;
            let code = wire.create_anywhere(&topic, PARTITIONS as i32, 1)?;
            ensure!(code == 0, "the topic {topic} was rejected: {code}");
        }
        let brokers = access.arguments(&self.folder.join("client.properties"))?;
        let cost = driver::run_on(row, (&topic, &brokers), self.cluster, self.tools)?;
        ensure!(cost.is_complete, "the client did not get through all records of {topic}");
        Ok(cost)
    }

    /// The broker's CPU seconds for a connection that is opened, makes one request and is closed.
    fn cpu_of_connection(&self, access: &Access) -> Result<f64> {
        let crowd = Crowd::new(access)?;
        let connect =
            || self.runtime.block_on(crowd.reconnect(AT_ONCE, CONNECTING, MAX_CONNECTIONS));
        connect()?;
        let before = self.cluster.cpu_seconds()?;
        let connections = connect()?;
        ensure!(connections > 0, "no new connection was served in {CONNECTING:?}");
        Ok((self.cluster.cpu_seconds()? - before) / connections as f64)
    }
}
