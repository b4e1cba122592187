//! The kubectl plugin, with a stand-in for `kubectl` that records its arguments.

use std::fs;
use std::io::Read as _;
use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

/// Prints the file that is named after the second argument. Only `get` needs one.
const SCRIPT: &str = r#"#!/bin/sh
echo "$@" >> calls
cat "./${2%/*}" 2> /dev/null || [ "$1" != get ] || { echo Forbidden >&2; exit 1; }
"#;

struct Plugin(TempDir);

impl Plugin {
    fn new(responses: Value) -> Self {
        let dir = tempfile::tempdir().unwrap();
        // Another process writes the script: a descriptor that a concurrent test's child inherits
        // would make its execution fail with ETXTBSY.
        let install = ["-c", r#"echo "$0" > kubectl && chmod +x kubectl"#, SCRIPT];
        assert!(Command::new("sh").args(install).current_dir(&dir).status().unwrap().success());
        for (name, response) in responses.as_object().unwrap() {
            fs::write(dir.path().join(name), response.to_string()).unwrap();
        }
        Self(dir)
    }

    /// Returns standard output, or standard error on failure.
    fn run(&self, line: &str) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_vltava"));
        command.arg("kubectl").args(line.split(' ')).current_dir(&self.0);
        let output = command
            .env("PATH", format!("{}:/usr/bin:/bin", self.0.path().display()))
            .output()
            .unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// Runs a command and returns its last call of kubectl.
    fn last_call(&self, line: &str) -> String {
        self.run(line).unwrap();
        fs::read_to_string(self.0.path().join("calls")).unwrap().lines().last().unwrap().to_owned()
    }
}

fn ready(kind: &str, name: &str, spec: Value) -> Value {
    let conditions = json!([{"type": "Ready", "status": "True", "message": "ok"}]);
    json!({
        "kind": kind, "metadata": {"name": name, "namespace": "shop", "generation": 1}, "spec": spec,
        "status": {"observedGeneration": 1, "conditions": conditions},
    })
}

fn cluster() -> Value {
    let mut cluster =
        ready("Cluster", "demo", json!({"brokers": {"replicas": 2, "removeIds": [1]}}));
    cluster["status"]["brokers"] = json!([
        {"id": 0, "pod": "demo-0-0", "ready": true},
        {"id": 2, "pod": "demo-2-0", "waitingFor": "no volume"},
    ]);
    cluster
}

fn lease(year: u16) -> Value {
    json!({"spec": {"renewTime": format!("{year}-01-01T00:00:00Z"), "leaseDurationSeconds": 180}})
}

#[test]
fn status_is_unknown_without_a_running_operator() {
    for (mut responses, reason) in
        [(json!({"lease": lease(2020)}), "since 2020-01-01"), (json!({}), "Forbidden")]
    {
        responses["vltava"] = json!({"items": [cluster()]});
        let tree = Plugin::new(responses).run("status").unwrap();
        assert!(
            tree.contains("Unknown") && tree.contains(reason) && !tree.contains("Ready"),
            "{tree}"
        );
    }
}

#[test]
fn status_overrides_ready_with_pods_lag_and_failing_records() {
    let topic = ready("Topic", "t", json!({"clusterRef": {"name": "demo"}}));
    let mut failing = ready("Connector", "a", json!({}));
    failing["status"]["conditions"][0]["message"] = json!("task 0: most records are failing");
    let mut behind = ready("Connector", "b", json!({}));
    behind["status"]["consumerLag"] = json!({"records": 5, "seconds": 900});
    let plugin = Plugin::new(json!({
        "vltava": {"items": [cluster(), topic, failing, behind]},
        "lease": lease(2999),
        "pods": {"items": [ready("Pod", "demo-2-0", json!({}))]},
    }));
    let expected = "\
RESOURCE      STATE     LAG       DETAILS
Cluster/demo  Failing             not ready: broker 0
├─ broker 0   Down                demo-0-0
├─ broker 2   Waiting             demo-2-0, no volume
└─ Topic/t    Unknown             ok
Connector/a   Failing             task 0: most records are failing
Connector/b   Degraded  5 (900s)  ok
";
    assert_eq!(plugin.run("status").unwrap(), expected);
}

#[test]
fn status_shows_dependencies_causes_and_lag() {
    let child = |kind, name: &str| ready(kind, name, json!({"clusterRef": {"name": "demo"}}));
    let mut sink = ready("Connector", "out", json!({"workers": {}}));
    sink["status"]["consumerLag"] = json!({"records": 5, "seconds": 9});
    let mut orphan = ready("Topic", "lost", json!({"clusterRef": {"name": "other"}}));
    orphan["status"]["conditions"] = json!([
        {"type": "Ready", "status": "False", "reason": "ClusterNotFound", "message": "no other"},
        {"type": "Stalled", "status": "True"},
    ]);
    let mut objects: Vec<_> = (0..12).map(|i| child("Topic", &format!("t{i}"))).collect();
    objects[0]["metadata"]["generation"] = json!(2);
    objects.extend([orphan, sink, child("Connect", "out-workers"), cluster()]);
    let plugin = Plugin::new(json!({"vltava": {"items": objects}, "lease": lease(2999)}));
    let expected = "\
RESOURCE                STATE    LAG     DETAILS
Cluster/demo            Ready            ok
├─ broker 0             Ready            demo-0-0
├─ broker 2             Waiting          demo-2-0, no volume
├─ Connect/out-workers  Ready            ok
│  └─ Connector/out     Ready    5 (9s)  ok
├─ Topic/t0             Waiting          the operator has not processed the latest spec
└─ 11 Topics            Ready            list them with --all
Topic/lost              Stalled          ClusterNotFound: no other
";
    assert_eq!(plugin.run("status").unwrap(), expected);
    let all = plugin.run("status demo --all").unwrap();
    assert!(all.contains("Topic/t11") && !all.contains("lost"), "{all}");
    assert!(plugin.run("status other").unwrap_err().contains("no Cluster other"));
}

#[test]
fn drain_changes_the_spec_once() {
    let plugin = Plugin::new(json!({"clusters.vltava.dev": cluster()}));
    assert!(plugin.run("drain demo 2").unwrap().contains("{replicas: 2, removeIds: [1, 2]}"));
    let call = plugin.last_call("drain demo 2 --scale-down --dry-run");
    assert!(call.contains("--dry-run=server") && call.contains(r#"replicas","value":1"#), "{call}");
    assert!(call.contains("--field-manager=vltava"), "{call}");
    assert!(plugin.last_call("drain demo 1 --scale-down").starts_with("get "));
    assert!(plugin.run("drain demo 7").unwrap_err().contains("its brokers are [0, 2]"));
}

#[test]
fn restart_selects_only_the_named_resource() {
    let plugin = Plugin::new(json!({
        "clusters.vltava.dev": cluster(),
        "vsa.vltava.dev": {"kind": "StreamsApp", "status": {"selector": "a=b"}},
        "connect.vltava.dev": {"kind": "Connect"},
    }));
    let call = plugin.last_call("restart demo");
    assert!(call.contains("demo --overwrite vltava.dev/restart="), "{call}");
    assert!(call.contains("--field-manager=vltava"), "{call}");
    assert_eq!(
        plugin.last_call("restart vsa/app -n shop --context test"),
        "rollout restart statefulset --selector a=b --namespace=shop --context=test"
    );
    assert!(plugin.run("restart connect/new").unwrap_err().contains("no pods yet"));
}

#[test]
fn console_forwards_to_the_only_cluster() {
    let with = |cluster| {
        Plugin::new(
            json!({"clusters.vltava.dev": {"items": [cluster]}, "pod": {"status": {"phase": "Running"}}}),
        )
    };
    assert!(with(cluster()).run("console").unwrap_err().contains("add `console: {}`"));
    let plugin = with(ready("Cluster", "demo", json!({"console": {}})));
    assert_eq!(plugin.last_call("console -p 9000"), "port-forward pod/demo-console-0 9000:8080");
}

#[test]
fn report_omits_secrets_and_tolerates_missing_permissions() {
    let mut sink = ready("Connector", "out", json!({"config": {"db.password": "hunter2"}}));
    sink["metadata"]["annotations"] =
        json!({"kubectl.kubernetes.io/last-applied-configuration": "hunter1"});
    let event = |name, message| json!({"involvedObject": {"kind": "Pod", "name": name}, "message": message});
    let plugin = Plugin::new(json!({
        "vltava": {"items": [sink]},
        "pods": {"items": [ready("Pod", "worker", json!({}))]},
        "events": {"items": [event("worker", "event hunter2"), event("foreign", "hunter3")]},
        "worker": "logged hunter2",
    }));
    for (file, flag) in [("a", ""), ("b", " --logs")] {
        plugin.run(&format!("report -f {file}{flag}")).unwrap();
        let archive = fs::File::open(plugin.0.path().join(file)).unwrap();
        let mut text = String::new();
        flate2::read::GzDecoder::new(archive).read_to_string(&mut text).unwrap();
        assert!(!text.contains("hunter"), "{text}");
        assert!(
            ["Connector/out", "event [hidden]", "Forbidden"].iter().all(|it| text.contains(it))
        );
        assert_eq!(text.contains("logged [hidden]"), !flag.is_empty());
    }
    assert!(plugin.run("report -f a").unwrap_err().contains("a exists"));
}

#[test]
fn status_shows_the_newest_restore_point_of_a_failing_archive() {
    let mut cluster = cluster();
    let failing = json!({"type": "Archiving", "status": "False", "message": "access denied"});
    cluster["status"]["conditions"].as_array_mut().unwrap().push(failing);
    cluster["status"]["archive"] = json!({"newestRestorePoint": "2027-01-01T03:00:00Z"});
    let output = Plugin::new(json!({"vltava": {"items": [cluster]}})).run("status").unwrap();
    let row = output.lines().find(|line| line.contains("archive")).unwrap();
    let details = "newest restore point 2027-01-01T03:00:00Z; access denied";
    assert!(row.contains("Failing") && row.contains(details), "{output}");
}

fn paired(standby: Value) -> Value {
    let mut cluster = cluster();
    cluster["spec"]["standby"] = json!({"source": {"url": "s3://a/p"}});
    cluster["status"]["standby"] = standby;
    cluster
}

#[test]
fn standby_commands_report_lagging_topics_and_the_cause_of_a_timeout() {
    let plugin = Plugin::new(json!({"clusters.vltava.dev": paired(json!({
        "role": "Standby", "nextPromotion": 3, "message": "the failover waits: no broker",
        "restorePoint": "2026-01-01T00:00:00Z", "newestRestorePoint": "2026-01-01T01:00:00Z",
        "partialReason": "t-0 is offline", "laggingTopicCount": 3,
        "laggingTopics": [{"name": "t", "restorePoint": "2026-01-01T00:00:00Z"}],
    }))}));
    let status = plugin.run("standby status demo").unwrap();
    for part in ["Role:           Standby", "t-0 is offline", "  t  2026-01-01", "and 2 more"] {
        assert!(status.contains(part), "{part}: {status}");
    }
    let error = plugin.run("standby promote demo --force --timeout=0").unwrap_err();
    assert!(error.contains("the failover waits: no broker"), "{error}");
    let calls = fs::read_to_string(plugin.0.path().join("calls")).unwrap();
    assert!(calls.contains(r#""force":3"#), "{calls}");
    assert!(plugin.run("standby promote demo --allow-partial").unwrap_err().contains("--force"));
}

#[test]
fn change_of_role_is_rejected_where_the_operator_would_ignore_it() {
    let run = |cluster, line| Plugin::new(json!({"clusters.vltava.dev": cluster})).run(line);
    let error = run(cluster(), "standby promote demo").unwrap_err();
    assert!(error.contains("has no spec.standby"), "{error}");
    let error = run(paired(json!({"role": "Primary"})), "standby demote demo").unwrap_err();
    assert!(error.contains("standby promote demo"), "{error}");
    let output = run(paired(json!({"role": "Primary"})), "standby promote demo --force").unwrap();
    assert!(output.contains("is the primary") && !output.contains("may lose"), "{output}");
}

#[test]
fn status_shows_the_age_of_the_standby() {
    let mut cluster = paired(json!({"role": "Primary", "restorePoint": "2026-01-01T00:00:00Z"}));
    let behind = json!({"type": "StandbyCurrent", "status": "False", "message": "it is behind"});
    cluster["status"]["conditions"].as_array_mut().unwrap().push(behind);
    let plugin = Plugin::new(json!({"vltava": {"items": [cluster]}, "lease": lease(2999)}));
    let tree = plugin.run("status").unwrap();
    let row = tree.lines().find(|line| line.contains("standby")).unwrap();
    for part in ["Failing", "2026-01-01T00:00:00Z (", "s old); it is behind"] {
        assert!(row.contains(part), "{part}: {row}");
    }
}
