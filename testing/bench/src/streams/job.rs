//! Configuration of one app run for each system.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;

use super::sql::View;
use super::worker::System;

/// Matches the producer of a Vltava worker. The other settings shorten startup and shutdown.
const KAFKA_SETTINGS: &str = "compression.type=lz4\nbatch.size=131072\n\
    retry.backoff.ms=10\nfetch.max.wait.ms=100\n";
/// The beginning of an app in SQL.
const SQL_APP: &str = "\
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: $ID
spec:
  clusterRef: {name: bench}
";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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

    pub(super) fn other(self) -> Self {
        match self {
            Self::AtLeastOnce => Self::ExactlyOnce,
            Self::ExactlyOnce => Self::AtLeastOnce,
        }
    }

    fn setting(self) -> &'static str {
        match self {
            Self::AtLeastOnce => "at_least_once",
            Self::ExactlyOnce => "exactly_once_v2",
        }
    }
}

#[derive(Debug)]
pub(super) struct Job {
    pub(super) app: &'static str,
    pub(super) guarantee: Guarantee,
    pub(super) commit_interval_ms: u64,
    /// The application id, which is also the prefix of the job's topics.
    pub(super) id: String,
    /// Prefix of the input topic names.
    pub(super) input: String,
    pub(super) output: String,
    pub(super) bootstrap: String,
    /// Directory for state and logs.
    pub(super) directory: PathBuf,
    pub(super) timeout: Duration,
    /// Additional Kafka Streams properties.
    pub(super) kafka_settings: &'static str,
}

/// Returns the app's YAML for `system`, if there is one.
pub(super) fn template(app: &str, system: System) -> Option<&'static str> {
    macro_rules! yaml {
        ($name:literal) => {
            Some(include_str!(concat!("../../drivers/streams/", $name, ".yaml")))
        };
    }
    match (system, app) {
        (System::Declared, "word-count") => yaml!("word-count"),
        (System::Declared, "windowed-count") => yaml!("windowed-count"),
        (System::Declared, "table-join") => yaml!("table-join"),
        (System::Summarized, "q4") => yaml!("summarize/q4"),
        (System::Summarized, "q5") => yaml!("summarize/q5"),
        (System::Summarized, "q6") => yaml!("summarize/q6"),
        (System::Summarized, "q7") => yaml!("summarize/q7"),
        (System::Summarized, "word-count") => yaml!("summarize/word-count"),
        _ => None,
    }
}

impl Job {
    pub(super) fn state_dir(&self) -> PathBuf {
        self.directory.join("state")
    }

    /// For `drivers/streams/Worker.java`.
    pub(super) fn properties(&self) -> String {
        let Self { app, id, input, output, bootstrap, kafka_settings, .. } = self;
        format!(
            "bench.app={app}\nbench.input={input}\nbench.output={output}\napplication.id={id}\n\
             bootstrap.servers={bootstrap}\nstate.dir={}\nprocessing.guarantee={}\n\
             commit.interval.ms={}\n{KAFKA_SETTINGS}{kafka_settings}",
            self.state_dir().display(),
            self.guarantee.setting(),
            self.commit_interval_ms,
        )
    }

    /// Returns the arguments specific to `bin/streams-worker`.
    pub(super) fn arguments(&self) -> Vec<String> {
        let mut arguments = vec![
            format!("--app={}", self.app),
            format!("--application-id={}", self.id),
            format!("--input={}", self.input),
            format!("--output={}", self.output),
            format!("--commit-interval-ms={}", self.commit_interval_ms),
        ];
        if self.guarantee == Guarantee::ExactlyOnce {
            arguments.push("--exactly-once".to_owned());
        }
        arguments
    }

    /// For `vltava streams`.
    pub(super) fn yaml(&self, system: System) -> Result<Option<String>> {
        let template = match template(self.app, system) {
            Some(template) => template.to_owned(),
            None if system == System::Sql => self.sql_template()?,
            None => return Ok(None),
        };
        let yaml = template
            .replace("$ID", &self.id)
            .replace("$INPUT", &self.input)
            .replace("$OUTPUT", &self.output)
            .replace("$GUARANTEE", self.guarantee.setting())
            .replace("$COMMIT_MS", &self.commit_interval_ms.to_string());
        Ok(Some(yaml))
    }

    /// Keeps the default settings, except for the commit interval without transactions, which
    /// outlasts a round.
    fn sql_template(&self) -> Result<String> {
        let statements = View::of(self.app)?.statements.replace('\n', "\n    ");
        let processing = match self.guarantee {
            Guarantee::AtLeastOnce => "  processing: {commitIntervalMs: $COMMIT_MS}\n",
            Guarantee::ExactlyOnce => "",
        };
        Ok(format!("{SQL_APP}{processing}  sql: |\n    {}\n", statements.trim_end()))
    }
}
