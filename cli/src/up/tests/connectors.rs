//! Dependencies, paths, states and validation of connectors.

use connect::herder::TargetState;

use super::*;
use crate::up::reconcile::connector::effective_config;

/// A directory with `lines.txt` and a connector manifest.
struct Files {
    dir: tempfile::TempDir,
}

impl Files {
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("create a temporary directory");
        std::fs::write(dir.path().join("lines.txt"), "one\n").expect("write the file");
        Self { dir }
    }

    fn desired(&self, text: &str) -> Desired {
        let content: Content = Ok(Arc::from(text));
        Desired::resolve(load(&[(self.dir.path().join("p.yaml"), content)].into()))
    }

    fn path(&self, name: &str) -> String {
        self.dir.path().join(name).display().to_string()
    }
}

pub(super) fn connector(name: &str, class: &str, state: &str, config: &str) -> String {
    format!(
        "{HEAD}kind: Connector\nmetadata: {{name: {name}}}\nspec:\n  connectRef: {{name: main}}\n  class: {class}\n{state}  config:\n{config}---\n"
    )
}

/// Plans with `found` as the existing connector `read` and with the topic `lines` present.
fn plan_with_existing(desired: &Desired, found: ActualConnector) -> Plan {
    let actual = Actual {
        topics: [("lines".into(), actual_topic(1))].into(),
        connectors: [("read".into(), found)].into(),
        ..Actual::default()
    };
    plan(desired, &actual, &Inventory::default(), &Running::default())
}

#[test]
fn connectors_wait_for_their_topics_and_get_absolute_paths() {
    let files = Files::new();
    let text = format!(
        "{}{}",
        topic("lines", ""),
        connector("read", "FileStreamSource", "", "    file: lines.txt\n    topic: lines\n")
    );
    let desired = files.desired(&text);
    let mut actual = Actual::default();
    let waiting = plan(&desired, &actual, &Inventory::default(), &Running::default());
    assert_eq!(actions(&waiting), ["create topic lines with 1 partition"]);
    assert_eq!(
        waiting.statuses[&ObjectKey::new(Kind::Connector, "read")].detail,
        "waiting for Topic/lines"
    );

    actual.topics.insert("lines".into(), actual_topic(1));
    let ready = plan(&desired, &actual, &Inventory::default(), &Running::default());
    assert_eq!(actions(&ready), ["configure connector read"]);
    let config = effective_config(&desired.connectors["read"]);
    assert_eq!(config["file"], files.path("lines.txt"));
    assert_eq!((config["name"].as_str(), config["tasks.max"].as_str()), ("read", "1"));

    let running = ActualConnector {
        config,
        state: "RUNNING".into(),
        tasks: vec!["RUNNING".into()],
        ..Default::default()
    };
    actual.connectors.insert("read".into(), running.clone());
    let done = plan(&desired, &actual, &Inventory::default(), &Running::default());
    assert!(done.actions.is_empty());
    assert!(done.statuses[&ObjectKey::new(Kind::Connector, "read")].is_ready());

    for (failure, remedy) in [
        ("task 0: disk on fire", "correct the configuration"),
        ("task 0: java.lang.ClassNotFoundException: a.B", "check that the Connect's spec.plugins"),
    ] {
        let failed = ActualConnector {
            tasks: vec!["FAILED".into()],
            failure: Some(failure.into()),
            ..running.clone()
        };
        actual.connectors.insert("read".into(), failed);
        let stalled = plan(&desired, &actual, &Inventory::default(), &Running::default());
        let detail = &stalled.statuses[&ObjectKey::new(Kind::Connector, "read")].detail;
        assert!(detail.contains(&format!("p.yaml:10: {failure}; {remedy}")), "{detail}");
    }
}

#[test]
fn rejects_invalid_connectors() {
    let files = Files::new();
    let yaml = files.path("p.yaml");
    let cases = [
        (
            connector("read", "FileStreamSource", "", "    topic: t\n    file: missing.txt\n"),
            format!(
                "{yaml}:9: cannot read {}: No such file or directory; make the file readable or \
                 correct 'file' (relative paths start at this YAML file's directory)",
                files.path("missing.txt")
            ),
        ),
        (
            connector(
                "write",
                "org.apache.kafka.connect.file.FileStreamSinkConnector",
                "",
                "    topics: line\n    file: out.txt\n",
            ),
            format!(
                "{yaml}:8: topic 'line' does not exist; did you mean 'lines'? Else add a Topic object, or run: vltava topic create line"
            ),
        ),
        (
            connector(
                "write",
                "FileStreamSink",
                "",
                "    topics: lines\n    file: nowhere/out.txt\n",
            ),
            format!(
                "{yaml}:9: directory {} does not exist; create it or correct 'file'",
                files.path("nowhere")
            ),
        ),
        (
            connector(
                "write",
                "FileStreamSink",
                "  state: runing\n",
                "    topics: lines\n    file: out.txt\n",
            ),
            format!("{yaml}:7: unknown value 'runing'; did you mean 'running'?"),
        ),
        (
            connector("write", "FileStreamSink", "", "    name: other\n    file: out.txt\n"),
            format!(
                "{yaml}:8: config may not set connector.class, tasks.max or name: use the fields class and tasksMax; the name is the object's"
            ),
        ),
    ];
    for (text, expected) in cases {
        let desired = files.desired(&text);
        let actual =
            Actual { topics: [("lines".into(), actual_topic(1))].into(), ..Actual::default() };
        let plan = plan(&desired, &actual, &Inventory::default(), &Running::default());
        let details: Vec<_> = plan.statuses.values().map(|status| status.detail.clone()).collect();
        assert_eq!(details, [expected], "{text}");
        assert!(plan.actions.is_empty());
    }
}

#[test]
fn equivalent_paths_refer_to_same_file() {
    let files = Files::new();
    std::fs::create_dir(files.dir.path().join("more")).expect("create the directory");
    std::fs::write(files.dir.path().join("more/lines.txt"), "other\n").expect("write the file");
    let planned = |written: &str, stored: &str| {
        let config = format!("    file: {written}\n    topic: lines\n");
        let desired = files.desired(&connector("read", "FileStreamSource", "", &config));
        let mut config = effective_config(&desired.connectors["read"]);
        config.insert("file".into(), files.path(stored));
        let state = "RUNNING".to_owned();
        let found = ActualConnector { config, state, ..Default::default() };
        let plan = plan_with_existing(&desired, found);
        actions(&plan)
    };
    let none: [&str; 0] = [];
    assert_eq!(planned("more/../lines.txt", "lines.txt"), none);
    assert_eq!(planned("lines.txt", "more/../lines.txt"), none);
    assert_eq!(planned("more/lines.txt", "lines.txt"), ["configure connector read"]);
    assert_eq!(planned("lines.txt", "gone/lines.txt"), ["configure connector read"]);
}

#[test]
fn new_connectors_wait_for_the_settings_of_the_first_connect() {
    let files = Files::new();
    let config = [("value.converter".to_owned(), "Some".to_owned())];
    let connect = |spec: &str| {
        let spec = format!("  clusterRef: {{name: demo}}\n  {spec}: {{value.converter: Some}}\n");
        let connect = format!("{HEAD}kind: Connect\nmetadata: {{name: main}}\nspec:\n{spec}---\n");
        let read = "    file: lines.txt\n    topic: lines\n";
        files.desired(&format!("{connect}{}", connector("read", "FileStreamSource", "", read)))
    };
    let mut actual =
        Actual { topics: [("lines".into(), actual_topic(1))].into(), ..Actual::default() };
    let read = ObjectKey::new(Kind::Connector, "read");
    let planned = |spec: &str, actual: &Actual, running: &Running| {
        let plan = plan(&connect(spec), actual, &Inventory::default(), running);
        (actions(&plan), plan.statuses[&read].detail.clone())
    };

    let defaults = Running::default();
    let (changes, detail) = planned("confg", &actual, &defaults);
    assert!(changes.is_empty(), "{changes:?}");
    let expected = "p.yaml:12: the settings of the Connect worker are not known because Connect/main was \
     rejected; correct that first";
    assert!(detail.ends_with(expected), "{detail}");

    let (changes, detail) = planned("config", &actual, &defaults);
    assert_eq!(changes, ["restart with new settings"]);
    assert_eq!(detail, "waiting for Connect/main");
    let rejected = Running { connect_rejected: Some(config.clone().into()), ..Running::default() };
    let (_, detail) = planned("config", &actual, &rejected);
    assert!(detail.ends_with(expected), "{detail}");

    let running = Running { connect: config.into(), ..Running::default() };
    assert_eq!(planned("config", &actual, &running).0, ["configure connector read"]);
    actual.connectors.insert("read".into(), ActualConnector::default());
    assert_eq!(planned("confg", &actual, &defaults).0, ["configure connector read"]);
}

#[test]
fn reconciles_target_state() {
    let files = Files::new();
    let text = connector(
        "read",
        "FileStreamSource",
        "  state: paused\n",
        "    file: lines.txt\n    topic: lines\n",
    );
    let desired = files.desired(&text);
    let config = effective_config(&desired.connectors["read"]);
    let found = ActualConnector {
        config,
        // The state left by a stopped worker.
        state: "UNASSIGNED".into(),
        tasks: vec!["UNASSIGNED".into()],
        ..Default::default()
    };
    let plan = plan_with_existing(&desired, found);
    assert_eq!(actions(&plan), ["make connector read PAUSED"]);
}

#[test]
fn a_connector_is_stopped_once_its_tasks_have_ended() {
    let files = Files::new();
    let config = "    file: lines.txt\n    topic: lines\n";
    let text = connector("read", "FileStreamSource", "  state: stopped\n", config);
    let desired = files.desired(&text);
    for (state, is_ready) in [("RUNNING", false), ("STOPPED", true)] {
        let found = ActualConnector {
            config: effective_config(&desired.connectors["read"]),
            target: TargetState::Stopped,
            state: state.into(),
            ..Default::default()
        };
        let plan = plan_with_existing(&desired, found);
        assert!(plan.actions.is_empty());
        let status = &plan.statuses[&ObjectKey::new(Kind::Connector, "read")];
        assert_eq!(status.is_ready(), is_ready);
    }
}

#[test]
fn invalid_edit_leaves_connector_running() {
    let mut inventory = Inventory::default();
    inventory.record(
        ObjectKey::new(Kind::Connector, "write"),
        Applied { file: absolute("pipeline.yaml".as_ref()), ..Applied::default() },
    );
    let actual = Actual {
        connectors: [("write".into(), ActualConnector::default())].into(),
        ..Actual::default()
    };
    let text = connector("write", "FileStreamSink", "  tasks: 2\n", "    topics: lines\n");
    let plan = plan(&desired(&text), &actual, &inventory, &Running::default());
    assert!(plan.actions.is_empty());
    assert!(matches!(
        plan.statuses[&ObjectKey::new(Kind::Connector, "write")].state,
        State::Stalled(_)
    ));
}

#[test]
fn accepts_multiple_workers_and_rejects_secret_reference() {
    let manual = include_str!("../../../../docs/guides/connect/kubernetes.md");
    let (example, _) = manual.split_once("```yaml\n").unwrap().1.split_once("```").unwrap();
    let rejected = errors(example, &Actual::default());
    assert_eq!(rejected.len(), 1, "{rejected:?}");
    let expected = "pipeline.yaml:28: 'line.format' refers to a Secret or ConfigMap";
    assert!(rejected[0].starts_with(expected), "{rejected:?}");
}

#[test]
fn connector_with_dedicated_workers_runs_on_shared_worker() {
    let files = Files::new();
    let source =
        |name| connector(name, "FileStreamSource", "", "    file: lines.txt\n    topic: lines\n");
    let desired = |location: &str| {
        let cluster = format!("{HEAD}kind: Cluster\nmetadata: {{name: demo}}\nspec: {{}}\n---\n");
        let own = source("own").replace("connectRef: {name: main}", location);
        files.desired(&format!("{cluster}{}{own}", source("read")))
    };
    let plan = plan_with_existing(
        &desired("workers: {clusterRef: {name: demo}, replicas: 2}"),
        ActualConnector::default(),
    );
    assert_eq!(actions(&plan), ["configure connector own", "configure connector read"]);
    for (location, message) in [
        ("workers: {clusterRef: {name: other}}", "Cluster 'other' is not here"),
        ("workers: {clusterRef: {name: demo}, image: mine}", "unknown field 'image'"),
        ("workers: {clusterRef: {name: demo}}\n  connectRef: {name: main}", "either connectRef"),
        ("tasksMax: 1", "either connectRef"),
        ("workers: null", "'connectRef' or 'workers' is missing"),
    ] {
        let desired = desired(location);
        let error = &desired.rejected[&ObjectKey::new(Kind::Connector, "own")];
        assert!(error.message.contains(message), "{location}: {error}");
    }
}

#[test]
fn edited_sink_is_stopped_until_an_added_topic_exists() {
    let files = Files::new();
    let sink = |topics: &str| {
        let config = format!("    file: out.txt\n    topics: {topics}\n");
        let sink = connector("read", "FileStreamSink", "", &config);
        files.desired(&format!("{}{}{sink}", topic("lines", ""), topic("added", "")))
    };
    let config = effective_config(&sink("lines").connectors["read"]);
    let found = ActualConnector { config, ..Default::default() };
    let plan = plan_with_existing(&sink("lines,added"), found.clone());
    assert_eq!(
        actions(&plan),
        ["create topic added with 1 partition", "make connector read STOPPED"]
    );

    let stopped = ActualConnector { target: TargetState::Stopped, ..found };
    let plan = plan_with_existing(&sink("lines,added"), stopped);
    assert_eq!(actions(&plan), ["create topic added with 1 partition"]);
    let status = &plan.statuses[&ObjectKey::new(Kind::Connector, "read")];
    assert_eq!(status.detail, "waiting for Topic/added");
}

#[test]
fn explains_why_a_connector_that_was_stopped_through_rest_resumes() {
    let files = Files::new();
    let config = "    file: lines.txt\n    topic: lines\n";
    let desired = files.desired(&connector("read", "FileStreamSource", "", config));
    let config = effective_config(&desired.connectors["read"]);
    let found = ActualConnector { config, target: TargetState::Stopped, ..Default::default() };
    let notes = plan_with_existing(&desired, found).notes;
    assert!(notes.iter().any(|note| note.contains("set spec.state")), "{notes:?}");
}

#[cfg(feature = "cdc")]
#[test]
fn once_rejects_a_running_source_without_an_end() {
    let errors = |state: &str, mode: &str, is_once| {
        let config = format!(
            "    database.hostname: db\n    database.port: '${{env:PORT}}'\n    database.dbname: shop\n    database.user: reader\n    topic.prefix: shop\n    snapshot.mode: {mode}\n"
        );
        let class = "io.debezium.connector.postgresql.PostgresConnector";
        let desired = Files::new().desired(&connector("shop", class, state, &config));
        crate::up::preflight::errors(&desired, &Inventory::default(), is_once)
    };
    let found = errors("", "initial", true);
    let [error] = &found[..] else { panic!("{found:?}") };
    assert!(error.to_string().contains("--once cannot finish"), "{error}");
    assert_eq!(errors("", "initial", false), []);
    assert_eq!(errors("", "initial_only", true), []);
    assert_eq!(errors("  state: stopped\n", "initial", true), []);
    // The worker reports a misspelt mode.
    assert_eq!(errors("", "initial-only", true), []);
}

#[cfg(feature = "datagen")]
#[test]
fn once_resolves_the_reference_that_limits_a_source() {
    let files = Files::new();
    std::fs::write(files.path("limits"), "few=5\nunlimited=-1\n").expect("write the file");
    let worker = format!(
        "{HEAD}kind: Connect\nmetadata: {{name: main}}\nspec:\n  clusterRef: {{name: demo}}\n  config:\n    config.providers: file\n    config.providers.file.class: FileConfigProvider\n    config.providers.file.param.allowed.paths: {}\n---\n",
        files.path("")
    );
    let errors = |limit: &str| {
        let config = format!(
            "    kafka.topic: users\n    quickstart: users\n    iterations: '${{file:{}:{limit}}}'\n",
            files.path("limits")
        );
        let source = connector("users", "DatagenConnector", "", &config);
        let desired = files.desired(&format!("{worker}{source}"));
        crate::up::preflight::errors(&desired, &Inventory::default(), true)
    };
    assert_eq!(errors("few"), []);
    let found = errors("unlimited");
    let [error] = &found[..] else { panic!("{found:?}") };
    assert!(error.to_string().contains("--once cannot finish"), "{error}");
}
