//! The connector's keys, and the schema that they select.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use connect_api::config::keys::{number, optional};
use connect_api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, Importance, Validator, Values,
};
use connect_api::{ConnectorContext, Schema, SchemaAndValue, Value};

use crate::generator::Generator;
use crate::quickstarts::{QUICKSTARTS, Quickstart};
use crate::state::State;

pub(crate) const TOPIC: &str = "kafka.topic";
pub(crate) const SCHEMA_FILE: &str = "schema.filename";
const SCHEMA_TEXT: &str = "schema.string";
const KEY_FIELD: &str = "schema.keyfield";
const QUICKSTART: &str = "quickstart";
const MAX_INTERVAL: &str = "max.interval";
pub(crate) const ITERATIONS: &str = "iterations";
const SEED: &str = "random.seed";

const MAX_FILE_BYTES: u64 = 1 << 20;

pub(crate) fn def() -> ConfigDef {
    use ConfigType::{Long, String};
    let names = QUICKSTARTS.map(|quickstart| quickstart.name).join("`, `");
    let keys = [
        ConfigKey::required(TOPIC, String)
            .doc(Importance::High, "The topic to write.")
            .check(Validator::NonEmpty),
        optional(QUICKSTART, String, &format!("A built-in schema: `{names}`.")),
        optional(SCHEMA_TEXT, String, "An Avro record schema, with optional `arg.properties`."),
        optional(SCHEMA_FILE, String, "A file with such a schema."),
        optional(KEY_FIELD, String, "The field to use as the key. A quickstart has a default."),
        number(
            MAX_INTERVAL,
            500,
            (i64::MIN, i32::MAX.into()),
            "The longest random delay between a task's records, in milliseconds.",
        ),
        number(
            ITERATIONS,
            -1,
            (i64::MIN, i64::MAX),
            "Records per task, if positive. Differs: the task then idles instead of failing.",
        ),
        optional(SEED, Long, "Makes the records repeatable. Each task generates different ones."),
        optional("generate.timeout", Long, "Missing: the work for a record has a fixed limit.")
            .check(Validator::Custom(|_| Err("This key is not supported; remove it".to_owned()))),
    ];
    keys.into_iter().fold(ConfigDef::new(), ConfigDef::define)
}

enum SchemaSource {
    Quickstart(Quickstart),
    Text(String),
    File(String),
}

pub(crate) struct Settings {
    pub(crate) topic: String,
    pub(crate) max_interval: Duration,
    pub(crate) iterations: Option<i64>,
    pub(crate) seed: Option<i64>,
    source: SchemaSource,
    key_field: Option<String>,
}

impl Settings {
    pub(crate) fn read(config: &Config) -> Result<Self, ConfigProblem> {
        let values = Values::read(&def(), config)?;
        let mut key_field = values.text(KEY_FIELD);
        let source = match [QUICKSTART, SCHEMA_TEXT, SCHEMA_FILE].map(|key| values.text(key)) {
            [Some(_), None, None] => {
                let quickstart = values.choice(QUICKSTART, &QUICKSTARTS.map(|it| (it.name, it)))?;
                key_field = key_field.or(Some(quickstart.key_field));
                SchemaSource::Quickstart(quickstart)
            }
            [None, Some(text), None] => SchemaSource::Text(text.to_owned()),
            [None, None, Some(path)] => SchemaSource::File(path.to_owned()),
            _ => {
                let reason =
                    format!("set exactly one of {QUICKSTART}, {SCHEMA_TEXT} and {SCHEMA_FILE}");
                return Err(ConfigProblem::invalid(QUICKSTART, reason));
            }
        };
        Ok(Self {
            topic: values.text(TOPIC).unwrap_or_default().to_owned(),
            max_interval: values.duration(MAX_INTERVAL),
            iterations: values.int(ITERATIONS).filter(|count| *count > 0),
            seed: values.int(SEED),
            source,
            key_field: key_field.map(str::to_owned),
        })
    }

    /// Checks the schema, unless it is in a file.
    pub(crate) fn check(&self) -> Result<(), ConfigProblem> {
        match &self.source {
            SchemaSource::Quickstart(it) => self.compile(QUICKSTART, &it.schema()).map(drop),
            SchemaSource::Text(text) => self.compile(SCHEMA_TEXT, text).map(drop),
            SchemaSource::File(_) => Ok(()),
        }
    }

    pub(crate) fn generator(&self, context: &ConnectorContext) -> Result<Generator, ConfigProblem> {
        match &self.source {
            SchemaSource::Quickstart(it) => self.compile(QUICKSTART, &it.schema()),
            SchemaSource::Text(text) => self.compile(SCHEMA_TEXT, text),
            SchemaSource::File(name) => self.compile(SCHEMA_FILE, &load(name, context)?),
        }
    }

    /// Returns a record's key, or `None` if it lacks the key field.
    pub(crate) fn key(&self, record: &SchemaAndValue) -> Option<SchemaAndValue> {
        let Some(name) = &self.key_field else {
            return Some(SchemaAndValue::new(Schema::optional_string(), Value::Null));
        };
        let Value::Struct(fields) = &record.value else { return None };
        Some(SchemaAndValue::new(fields.schema().field(name)?.1.clone(), fields.get(name)?.clone()))
    }

    /// Compiles the schema from `key`, and tests it with one record.
    fn compile(&self, key: &str, schema: &str) -> Result<Generator, ConfigProblem> {
        let invalid = |error| ConfigProblem::invalid(key, error);
        let generator = Generator::new(schema).map_err(invalid)?;
        let sample = generator.generate(&mut State::default()).map_err(invalid)?;
        match self.key(&sample) {
            Some(_) => Ok(generator),
            None => {
                Err(ConfigProblem::invalid(KEY_FIELD, "the schema has no such top-level field"))
            }
        }
    }
}

/// Reads a schema file. As in the original, a name like `users_schema.avro` may be a quickstart's.
fn load(name: &str, context: &ConnectorContext) -> Result<String, ConfigProblem> {
    let path = context.file(name);
    read_file(&path).or_else(|error| {
        let is_missing = error.kind() == io::ErrorKind::NotFound;
        let stem = if is_missing { name.strip_suffix("_schema.avro") } else { None };
        let quickstart = QUICKSTARTS.into_iter().find(|it| Some(it.name) == stem);
        quickstart.map(|it| it.schema()).ok_or_else(|| {
            ConfigProblem::invalid(SCHEMA_FILE, format!("cannot read {}: {error}", path.display()))
        })
    })
}

fn read_file(path: &Path) -> io::Result<String> {
    let metadata = fs::metadata(path)?;
    if !metadata.is_file() || metadata.len() > MAX_FILE_BYTES {
        return Err(io::Error::other(format!(
            "it is not a file of at most {MAX_FILE_BYTES} bytes"
        )));
    }
    fs::read_to_string(path)
}
