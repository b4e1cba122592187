//! Configuration of one app run for each system.

use std::path::PathBuf;

use clap::ValueEnum;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum System {
    /// Kafka Streams.
    Kafka,
    /// Our worker, with the app in Rust.
    Rust,
    /// Our worker, with the app in YAML.
    Declared,
}

impl System {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Kafka => "Kafka Streams",
            Self::Rust => "Vltava",
            Self::Declared => "Vltava, declared",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(super) enum Guarantee {
    AtLeastOnce,
    ExactlyOnce,
}

impl Guarantee {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::AtLeastOnce => "at-least-once",
            Self::ExactlyOnce => "exactly-once",
        }
    }

    /// Uses both systems' default with transactions. The non-transactional default of 30 s would
    /// outlast a run.
    pub(super) fn commit_interval_ms(self) -> u64 {
        match self {
            Self::AtLeastOnce => 1_000,
            Self::ExactlyOnce => 100,
        }
    }

    fn setting(self) -> &'static str {
        match self {
            Self::AtLeastOnce => "at_least_once",
            Self::ExactlyOnce => "exactly_once_v2",
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Job {
    pub(super) app: &'static str,
    pub(super) guarantee: Guarantee,
    /// The application id.
    pub(super) id: String,
    /// Prefix of the input topic names.
    pub(super) input: String,
    pub(super) output: String,
    pub(super) bootstrap: String,
    /// Directory for state and logs.
    pub(super) folder: PathBuf,
    /// Additional Kafka Streams properties.
    pub(super) kafka_settings: &'static str,
}

/// The app in YAML, if there is one.
pub(super) fn template(app: &str) -> Option<&'static str> {
    match app {
        "word-count" => Some(include_str!("../../drivers/streams/word-count.yaml")),
        "windowed-count" => Some(include_str!("../../drivers/streams/windowed-count.yaml")),
        "table-join" => Some(include_str!("../../drivers/streams/table-join.yaml")),
        _ => None,
    }
}

impl Job {
    pub(super) fn state_dir(&self) -> PathBuf {
        self.folder.join("state")
    }

    /// For `drivers/streams/Worker.java`.
    pub(super) fn properties(&self) -> String {
        let Self { app, id, input, output, bootstrap, kafka_settings, .. } = self;
        format!(
            "bench.app={app}\nbench.input={input}\nbench.output={output}\napplication.id={id}\n\
             bootstrap.servers={bootstrap}\nstate.dir={}\nprocessing.guarantee={}\n\
             commit.interval.ms={}\n{kafka_settings}",
            self.state_dir().display(),
            self.guarantee.setting(),
            self.guarantee.commit_interval_ms(),
        )
    }

    /// Returns the arguments specific to `bin/streams-worker`.
    pub(super) fn arguments(&self) -> Vec<String> {
        let Self { app, id, input, output, guarantee, .. } = self;
        crate::driver::words(&format!(
            "--app {app} --application-id {id} --input {input} --output {output} --commit-interval-ms {} {}",
            guarantee.commit_interval_ms(),
            if *guarantee == Guarantee::ExactlyOnce { "--exactly-once" } else { "" },
        ))
    }

    /// For `vltava streams`.
    pub(super) fn yaml(&self) -> Option<String> {
        let yaml = template(self.app)?
            .replace("$ID", &self.id)
            .replace("$INPUT", &self.input)
            .replace("$OUTPUT", &self.output)
            .replace("$GUARANTEE", self.guarantee.setting())
            .replace("$COMMIT_MS", &self.guarantee.commit_interval_ms().to_string());
        Some(yaml)
    }
}
