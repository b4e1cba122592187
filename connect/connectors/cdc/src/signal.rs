//! Commands to the connector, from a database table or a Kafka topic.

pub(crate) mod topic;

use connect_api::config::{Config, ConfigKey, ConfigProblem, ConfigType, Importance};
use connect_databases::keys::{Values, choose, flag, number, optional};
use serde::{Deserialize, Deserializer};

use crate::incremental::{Condition, Request, TablePattern};

pub(crate) const TABLE: &str = "signal.data.collection";
const CHANNELS: &str = "signal.enabled.channels";
const CHUNK_SIZE: &str = "incremental.snapshot.chunk.size";
const READ_ONLY: &str = "read.only";

pub(crate) fn keys() -> impl Iterator<Item = ConfigKey> {
    let keys = [
        optional(
            TABLE,
            ConfigType::String,
            "The qualified name of a table whose inserts are signals. Its columns are `id`, `type` and `data`.",
        ),
        ConfigKey::with_default(CHANNELS, ConfigType::List, "source").doc(
            Importance::Medium,
            "Where signals are read: `source` (the table), `kafka`, or both.",
        ),
        number(
            CHUNK_SIZE,
            1024,
            (1, 1_000_000),
            "The number of rows that an incremental snapshot reads and buffers at a time.",
        ),
        flag(
            READ_ONLY,
            false,
            "Whether the connector must not write to the signal table. Only a busy MySQL server without GTIDs needs such writes.",
        ),
    ];
    keys.into_iter().chain(topic::keys())
}

fn is_enabled(values: &Values, channel: &str) -> bool {
    values.list(CHANNELS).iter().any(|name| name.eq_ignore_ascii_case(channel))
}

fn table_name(values: &Values) -> Option<String> {
    values.text(TABLE).map(|name| name.replace(['"', '`'], ""))
}

/// Returns the name of the table from which signals are read.
pub(crate) fn table(values: &Values) -> Option<String> {
    table_name(values).filter(|_| is_enabled(values, "source"))
}

#[derive(Debug)]
pub(crate) struct Options {
    pub(crate) chunk_size: usize,
    /// The signal table, if the connector may write to it.
    pub(crate) writable_table: Option<String>,
    pub(crate) topic: Option<topic::Options>,
}

impl Options {
    pub(crate) fn new(values: &Values, config: &Config) -> Result<Options, ConfigProblem> {
        for channel in values.list(CHANNELS) {
            choose(CHANNELS, &channel, &[("source", ()), ("kafka", ())])?;
        }
        Ok(Options {
            chunk_size: values.count(CHUNK_SIZE),
            writable_table: table_name(values).filter(|_| !values.is_true(READ_ONLY)),
            topic: is_enabled(values, "kafka")
                .then(|| topic::Options::new(values, config))
                .transpose()?,
        })
    }
}

#[derive(Debug, PartialEq)]
pub(crate) enum Signal {
    Execute(Request),
    /// Stops the snapshots of the matching tables, or of all if there is no pattern.
    Stop(Vec<TablePattern>),
    Pause,
    Resume,
    Log(String),
    /// A watermark that this or another connector wrote.
    Watermark,
}

#[derive(Debug, PartialEq, thiserror::Error)]
pub(crate) enum InvalidSignal {
    #[error(
        "its type is not execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot or log"
    )]
    Type,
    #[error("its JSON or a regular expression in it is invalid at column {0}")]
    Json(usize),
    #[error("its data has no data-collections")]
    NoTables,
    #[error("its snapshot type is not incremental or blocking")]
    SnapshotType,
    #[error("a filter contains a semicolon")]
    Semicolon,
    #[error("too many snapshots are pending; send it again later")]
    QueueFull,
}

impl From<serde_json::Error> for InvalidSignal {
    /// Omits the parser's message, which may quote the data.
    fn from(error: serde_json::Error) -> InvalidSignal {
        InvalidSignal::Json(error.column())
    }
}

/// The data of a signal. Null is the same as an absent field or list item.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Data {
    #[serde(deserialize_with = "without_nulls")]
    data_collections: Vec<TablePattern>,
    r#type: Option<String>,
    #[serde(deserialize_with = "without_nulls")]
    additional_conditions: Vec<ConditionData>,
    /// The form used before Debezium 2.4, which applies to all tables.
    additional_condition: Option<String>,
    surrogate_key: Option<String>,
    message: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct ConditionData {
    data_collection: Option<TablePattern>,
    /// May be null but not absent, so that a misspelled name does not select every row.
    #[serde(deserialize_with = "Option::deserialize")]
    filter: Option<String>,
}

fn without_nulls<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let list = Option::<Vec<Option<T>>>::deserialize(deserializer)?;
    Ok(list.into_iter().flatten().flatten().collect())
}

impl Signal {
    pub(crate) fn parse(type_: &str, data: &str) -> Result<Signal, InvalidSignal> {
        let data = || match data.trim() {
            "" | "null" => Ok(Data::default()),
            json => serde_json::from_str(json),
        };
        Ok(match type_.trim() {
            "execute-snapshot" => Signal::Execute(data()?.into_request()?),
            "stop-snapshot" => Signal::Stop(data()?.data_collections),
            "pause-snapshot" => Signal::Pause,
            "resume-snapshot" => Signal::Resume,
            "log" => Signal::Log(data()?.message.unwrap_or_default()),
            "snapshot-window-open" | "snapshot-window-close" => Signal::Watermark,
            _ => return Err(InvalidSignal::Type),
        })
    }
}

impl Data {
    fn into_request(self) -> Result<Request, InvalidSignal> {
        let tables = self.data_collections;
        if tables.is_empty() {
            return Err(InvalidSignal::NoTables);
        }
        let for_all = ConditionData { data_collection: None, filter: self.additional_condition };
        let conditions = self.additional_conditions.into_iter().chain([for_all]);
        let conditions: Vec<_> = conditions
            .filter_map(|ConditionData { data_collection, filter }| {
                let filter = filter.filter(|filter| !filter.trim().is_empty())?;
                Some(Condition { data_collection, filter })
            })
            .collect();
        // A second statement could end the read-only transaction.
        if conditions.iter().any(|condition| condition.filter.contains(';')) {
            return Err(InvalidSignal::Semicolon);
        }
        let filters_are_queries = match &*self.r#type.unwrap_or_default().to_ascii_lowercase() {
            "" | "incremental" => false,
            "blocking" => true,
            _ => return Err(InvalidSignal::SnapshotType),
        };
        let surrogate_key = self.surrogate_key.filter(|name| !name.is_empty());
        Ok(Request { tables, stopped: Vec::new(), conditions, filters_are_queries, surrogate_key })
    }
}
