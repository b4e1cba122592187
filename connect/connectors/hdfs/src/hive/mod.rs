//! External tables and their partitions in Hive's metastore.
//!
//! They are created before their files are committed, so a crash leaves at worst an empty
//! partition.
//!
//! * `update`: the steps for one table. `backups`: how tasks keep from overwriting each other's
//!   columns.
//! * `table`, `partition`, `columns`, `types`, `avro`, `field_names`: definitions.
//! * `metastore`: the calls. `thrift`: their bytes.

mod avro;
mod backups;
mod columns;
mod field_names;
mod metastore;
mod partition;
mod settings;
mod table;
#[cfg(test)]
mod tests;
mod thrift;
mod types;
mod update;

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use connect_api::Schema;
use connect_file_formats::FormatKind;

use self::columns::Columns;
use self::metastore::Metastore;
pub(crate) use self::settings::HiveSettings;
use self::table::Table;
use self::thrift::Struct;
use self::update::Update;
use crate::error::SinkError;
use crate::hadoop::Hdfs;
use crate::settings::Settings;

/// Cache lifetime, since tables and partitions can be dropped externally.
const CACHE_TTL: Duration = Duration::from_secs(300);
/// Limit on cached partition directories per topic.
const MAX_DIRS: usize = 10_000;
const MAX_SCHEMAS: usize = 16;

pub(crate) struct Hive {
    settings: HiveSettings,
    metastore: Metastore,
    topics: HashMap<String, CachedTable>,
}

#[derive(Default)]
struct CachedTable {
    table: Struct,
    schemas: Vec<Schema>,
    dirs: HashSet<String>,
    /// When the table was first read.
    since: Option<Instant>,
}

impl Hive {
    pub(crate) fn new(settings: HiveSettings) -> Hive {
        Hive {
            metastore: Metastore::new(settings.servers.clone()),
            settings,
            topics: HashMap::new(),
        }
    }

    /// Creates the tables and partitions for files, given by topic, schema and directory.
    pub(crate) async fn prepare(
        &mut self,
        settings: &Settings,
        hdfs: &Hdfs,
        files: Vec<(&str, &Schema, &str)>,
    ) -> Result<(), SinkError> {
        self.topics.retain(|_, cached| cached.since.is_some_and(|time| time.elapsed() < CACHE_TTL));
        let mut result = Ok(());
        for file in files {
            result = self.prepare_one(settings, hdfs, file).await;
            if result.is_err() {
                self.topics.remove(file.0);
                break;
            }
        }
        self.metastore.disconnect();
        result
    }

    async fn prepare_one(
        &mut self,
        settings: &Settings,
        hdfs: &Hdfs,
        (topic, schema, dir): (&str, &Schema, &str),
    ) -> Result<(), SinkError> {
        let table = Table {
            database: &self.settings.database,
            name: self.settings.table(topic),
            server: format!("hdfs://{}", settings.cluster.address.server()),
            dir: settings.topic_dir(topic)?,
            partition_columns: &self.settings.partition_columns,
            is_avro: settings.format.kind() == FormatKind::Avro,
        };
        let mut update = Update { table, metastore: &mut self.metastore, hdfs };
        let cached = self.topics.entry(topic.to_owned()).or_default();
        if !cached.schemas.contains(schema) {
            let columns = columns(settings, &self.settings, &update.table, (topic, schema))?;
            cached.table = update.columns(&columns).await?;
            cached.since.get_or_insert_with(Instant::now);
            cached.schemas.insert(0, schema.clone());
            cached.schemas.truncate(MAX_SCHEMAS);
        }
        if !cached.dirs.contains(dir) {
            update.partition(&cached.table, dir).await?;
            if cached.dirs.len() >= MAX_DIRS {
                cached.dirs.clear();
            }
            cached.dirs.insert(dir.to_owned());
        }
        Ok(())
    }
}

/// Returns the file's columns, if a table can represent them.
fn columns(
    settings: &Settings,
    hive: &HiveSettings,
    table: &Table<'_>,
    (topic, schema): (&str, &Schema),
) -> Result<Columns, SinkError> {
    if topic.starts_with(['_', '.']) {
        return Err(table.failure("would have no rows: Hive leaves out files whose names begin with _ or a dot; leave that topic out"));
    }
    let reserved = if hive.is_by_fields { &[] } else { table.partition_columns };
    if let Some(reason) = field_names::problem(schema, reserved) {
        return Err(table.failure(&format!("cannot take a record: {reason}; rename or drop it with a transformation such as ReplaceField or Flatten")));
    }
    let avro = table.is_avro.then(|| settings.format.avro_schema(schema)).transpose();
    Ok(Columns::from_schema(schema, avro.map_err(|error| SinkError::Fatal(error.to_string()))?))
}

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) fn parse_any(bytes: &[u8]) {
    drop((thrift::read_reply(bytes), Columns::parse(bytes)));
    let text = String::from_utf8_lossy(bytes);
    let (old, new) = text.split_once('\n').unwrap_or((&text, &text));
    types::can_read(&types::merge(old, new), new);
    if let Some(merged) = avro::merged(Some(old), new, |_| false) {
        avro::unreadable_field(&merged.to_string(), new);
    }
}
