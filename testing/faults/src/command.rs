//! Broker command lines and settings.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use crate::network::{ADMIN_PORT, KAFKA_PORT, LOGIN_PORT, broker_address};

/// An arbitrary valid cluster id.
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";

/// Broker settings that are independent of cluster size. Quoted in the report.
pub(crate) const SETTINGS: &[&str] = &[
    // Groups settle quickly, so that a scenario shows the fault and not this delay.
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=4",
    "transaction.state.log.num.partitions=4",
    "log.cleaner.backoff.ms=500",
];

/// Settings for authentication. Brokers and workload clients stay anonymous, with full access.
const LOGIN_SETTINGS: &[&str] = &[
    "sasl.enabled.mechanisms=SCRAM-SHA-256",
    "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
    "connection.failed.authentication.delay.ms=0",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users=User:ANONYMOUS",
];

pub(crate) fn replication_factor(brokers: usize) -> i16 {
    if brokers >= 3 { 3 } else { 1 }
}

pub(crate) fn min_insync_replicas(brokers: usize) -> i16 {
    if brokers >= 3 { 2 } else { 1 }
}

/// The system under test.
#[derive(Debug, Clone)]
pub(crate) enum Subject {
    /// The `vltava` binary.
    Vltava(PathBuf),
    /// Apache Kafka's class path, for validating the harness.
    Kafka(String),
}

impl Subject {
    /// Returns the expected exit status after SIGTERM.
    pub(crate) fn exit_status(&self) -> i32 {
        match self {
            Self::Vltava(_) => 0,
            // 128 + SIGTERM.
            Self::Kafka(_) => 143,
        }
    }

    /// The command of broker number `id` of `brokers`, with its data in `data`. With `has_authentication` it
    /// has an authorizer, and a second listener with SCRAM.
    pub(crate) fn broker(
        &self,
        id: usize,
        brokers: usize,
        data: &Path,
        has_authentication: bool,
    ) -> Result<Command> {
        match self {
            Self::Vltava(binary) => Ok(vltava(binary, id, brokers, data, has_authentication)),
            Self::Kafka(class_path) => kafka(class_path, id, brokers, data, has_authentication),
        }
    }
}

/// `vltava broker` number `id` of `brokers`, with its data in `data`.
fn vltava(
    binary: &Path,
    id: usize,
    brokers: usize,
    data: &Path,
    has_authentication: bool,
) -> Command {
    let address = broker_address(id);
    let mut command = Command::new(binary);
    command.args(["broker", "--node-id", &id.to_string(), "--cluster-id", CLUSTER_ID]);
    command.arg("--data-dir").arg(data);
    command.args(["--listen", &format!("{address}:{KAFKA_PORT}")]);
    command.args(["--advertise", &format!("{address}:{KAFKA_PORT}")]);
    command.args(["--admin-listen", &format!("{address}:{ADMIN_PORT}")]);
    let mut settings = settings(brokers);
    if has_authentication {
        settings.push(format!("listeners={}", listeners(&address, has_authentication)));
        settings.extend(LOGIN_SETTINGS.iter().map(|setting| (*setting).to_owned()));
    }
    for setting in settings {
        command.args(["--set", &setting]);
    }
    command
}

/// The listeners for clients.
fn listeners(address: &str, has_authentication: bool) -> String {
    let plain = format!("PLAINTEXT://{address}:{KAFKA_PORT}");
    if has_authentication {
        format!("{plain},SASL_PLAINTEXT://{address}:{LOGIN_PORT}")
    } else {
        plain
    }
}

/// Kafka requires a separate controller port.
const CONTROLLER_PORT: u16 = 9093;

fn kafka(
    class_path: &str,
    id: usize,
    brokers: usize,
    data: &Path,
    has_authentication: bool,
) -> Result<Command> {
    let address = broker_address(id);
    let mut settings: Vec<String> = settings(brokers)
        .into_iter()
        .filter(|setting| !setting.starts_with("controller.quorum.voters"))
        .collect();
    let voters: Vec<String> =
        (0..brokers).map(|id| format!("{id}@{}:{CONTROLLER_PORT}", broker_address(id))).collect();
    settings.extend([
        "process.roles=broker,controller".into(),
        format!("node.id={id}"),
        format!("controller.quorum.voters={}", voters.join(",")),
        format!(
            "listeners={},CONTROLLER://{address}:{CONTROLLER_PORT}",
            listeners(&address, has_authentication)
        ),
        "controller.listener.names=CONTROLLER".into(),
        format!("log.dirs={}", data.display()),
    ]);
    if has_authentication {
        settings.extend(LOGIN_SETTINGS.iter().map(|setting| (*setting).to_owned()));
        let protocols = "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT";
        settings.push(format!("listener.security.protocol.map={protocols}"));
    }
    let file = data.with_extension("properties");
    std::fs::write(&file, settings.join("\n"))?;
    // A fresh disk is formatted; `exec` keeps the process id.
    let script = "test -f \"$1/meta.properties\" || \
         java -cp \"$2\" kafka.tools.StorageTool format -t \"$3\" -c \"$4\" || exit 1; \
         exec java -Xmx400m -cp \"$2\" kafka.Kafka \"$4\"";
    let mut command = Command::new("sh");
    command.args(["-c", script, "sh"]).arg(data).args([class_path, CLUSTER_ID]).arg(file);
    Ok(command)
}

/// The broker settings of a cluster of this size.
pub(crate) fn settings(brokers: usize) -> Vec<String> {
    let mut settings: Vec<String> = SETTINGS.iter().map(|setting| (*setting).to_owned()).collect();
    settings.push(format!("offsets.topic.replication.factor={}", replication_factor(brokers)));
    settings
        .push(format!("transaction.state.log.replication.factor={}", replication_factor(brokers)));
    settings.push(format!("transaction.state.log.min.isr={}", min_insync_replicas(brokers)));
    settings.push(format!("min.insync.replicas={}", min_insync_replicas(brokers)));
    if brokers > 1 {
        let voters: Vec<String> =
            (0..brokers).map(|id| format!("{id}@{}:{KAFKA_PORT}", broker_address(id))).collect();
        settings.push(format!("controller.quorum.voters={}", voters.join(",")));
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_list_all_voters() {
        let settings = settings(3);
        let voters = settings.iter().find(|setting| setting.starts_with("controller.quorum"));
        let voters = voters.expect("no voters");
        assert_eq!(voters.matches('@').count(), 3, "{voters}");
        assert!(self::settings(1).iter().all(|setting| !setting.contains("voters")));
    }
}
