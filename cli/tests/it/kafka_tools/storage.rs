//! `kafka-storage`, `kafka-server-start` and `kafka-delegation-tokens`.

use std::fs;
use std::path::{Path, PathBuf};

use super::failure;
use super::support::{rows, run, run_err, start_server};
use crate::process::{run_ok, vltava};

const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";

/// Writes the configuration of a node with the log directories `a` and `b`.
fn server_properties(dir: &Path) -> PathBuf {
    let path = dir.join("server.properties");
    let dir = dir.display();
    let settings = format!(
        "process.roles=broker,controller
        node.id=3
        log.dirs={dir}/a, {dir}/b
        listeners=SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0
        listener.security.protocol.map=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
        controller.listener.names=CONTROLLER
        inter.broker.listener.name=SASL_PLAINTEXT
        sasl.enabled.mechanisms=SCRAM-SHA-256
        sasl.mechanism.inter.broker.protocol=SCRAM-SHA-256
        listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config={SCRAM} \
         username=admin password=hush-hush;"
    );
    fs::write(&path, settings).unwrap();
    path
}

fn succeed_line(line: &str) -> String {
    run_ok(&line.split(' ').collect::<Vec<_>>(), "")
}

#[test]
fn formatted_node_starts_with_its_cluster_id_and_users_and_issues_tokens() {
    let dir = tempfile::tempdir().unwrap();
    let path = server_properties(dir.path());
    let config = path.to_str().unwrap();
    let id = succeed_line("kafka-storage random-uuid").trim().to_owned();
    assert_eq!(vltava(&["kafka-storage", "info", "-c", config]).status.code(), Some(1));
    succeed_line(&format!(
        "kafka-storage format -t {id} -c {config} --standalone \
         --add-scram SCRAM-SHA-256=[name=admin,password=hush-hush]"
    ));
    let info = succeed_line(&format!("kafka-storage info -c {config}"));
    assert!(info.contains(&format!("Found metadata: {{cluster.id={id}, directory.id=")), "{info}");
    let saved = fs::read_to_string(dir.path().join("a/format-options.json")).unwrap();
    assert!(saved.contains("admin") && !saved.contains("hush-hush"), "{saved}");

    let (_server, broker) = start_server(&path, &["delegation.token.secret.key=key"]);
    let client = dir.path().join("client.properties");
    let properties = format!(
        "security.protocol=SASL_PLAINTEXT
        sasl.mechanism=SCRAM-SHA-256
        sasl.jaas.config={SCRAM} username=admin password=hush-hush;"
    );
    fs::write(&client, properties).unwrap();
    let login = format!("--command-config {}", client.display());
    let described = run(&broker, &format!("kafka-cluster cluster-id {login}"));
    assert_eq!(described, format!("Cluster ID: {id}\n"));

    let tool = format!("kafka-delegation-tokens {login}");
    let create = "--create --max-life-time-period -1 --renewer-principal User:kim";
    let created = run(&broker, &format!("{tool} {create}"));
    let token = rows(&created).pop().unwrap();
    assert_eq!(token[2..5], ["User:admin", "User:admin", "[User:kim]"]);
    let listed = run(&broker, &format!("{tool} --describe"));
    assert_eq!(rows(&listed).last(), Some(&token));
    let renew = format!("{tool} --renew --renew-time-period -1 --hmac {}", token[1]);
    assert!(run(&broker, &renew).contains("Completed renew operation"));
    run(&broker, &format!("{tool} --expire --expiry-time-period -1 --hmac {}", token[1]));
    assert!(run_err(&broker, &renew).contains("cannot renew the token"));
}

#[test]
fn format_never_reassigns_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    let config = server_properties(dir.path());
    let format = format!("kafka-storage format -c {}", config.display());
    let rejects = |options: &str, reason: &str| {
        let error = failure(&format!("{format} {options}"));
        assert!(error.contains(reason), "{options}: {error}");
    };
    rejects("-t one", "pass --standalone");
    rejects("-t one -s --release-version 3.9", "kafka-features downgrade");
    assert!(!dir.path().join("a").exists());

    succeed_line(&format!("{format} -t one -s"));
    let identity = || fs::read(dir.path().join("a/meta.properties")).unwrap();
    let original = identity();
    rejects("-t one -s", "already formatted");
    rejects("-t two -s -g", "belongs to cluster one");
    fs::remove_dir_all(dir.path().join("b")).unwrap();
    let output = succeed_line(&format!("{format} -t one -s -g"));
    assert!(output.starts_with("Formatting data directory") && output.lines().count() == 1);
    assert_eq!(identity(), original);

    // A new cluster would delete the replicas that it finds.
    fs::remove_dir_all(dir.path().join("a")).unwrap();
    rejects("-t one -s -g", "only copy of the metadata");
    fs::create_dir_all(dir.path().join("a/orders-0")).unwrap();
    rejects("-t one -N -g", "has data but no meta.properties");

    fs::rename(dir.path().join("a/orders-0"), dir.path().join("a/__cluster_metadata")).unwrap();
    fs::write(dir.path().join("a/__cluster_metadata/00000000000000000000.log"), "").unwrap();
    rejects("-t one -N -g", "has data but no meta.properties");
    assert!(!dir.path().join("a/format-options.json").exists());
}

#[test]
fn server_start_rejects_the_daemon_flag() {
    assert!(failure("kafka-server-start.sh -daemon server.properties").contains("foreground"));
}
