//! The configuration of the CloudEvents converter.

use std::sync::Arc;

use super::{CloudEventsConverter, Layout, Mapping};
use crate::api::config::{
    Config, ConfigDef, ConfigKey, ConfigProblem, ConfigType, Importance, Parsed, Validator,
    with_prefix,
};
use crate::api::{Converter, ConverterPlugin, DataError, Role};
use crate::converters::json::{DecimalFormat, JsonConverter, JsonPlugin};
use crate::definitions::connector::{equals_ignore_case, one_of_any_case};

pub(crate) const CLASS: &str = "io.debezium.converters.CloudEventsConverter";
pub(crate) const AVRO_CLASS: &str = "io.confluent.connect.avro.AvroConverter";

const SERIALIZER: &str = "serializer.type";
const DATA_SERIALIZER: &str = "data.serializer.type";
const METADATA_SOURCE: &str = "metadata.source";
const EXTENSIONS: &str = "extension.attributes.enable";
const TRACING: &str = "opentelemetry.tracing.attributes.enable";
const SCHEMA_NAME: &str = "schema.cloudevents.name";
const NAME_ADJUSTMENT: &str = "schema.name.adjustment.mode";
const DATA_NAME_HEADER: &str = "schema.data.name.source.header.enable";
const REGISTRY_URL: &str = "avro.schema.registry.url";

pub(crate) struct CloudEventsPlugin {
    /// The worker's Avro converter, if this build has one.
    pub(crate) avro: Option<Arc<dyn ConverterPlugin>>,
}

impl ConverterPlugin for CloudEventsPlugin {
    fn config_def(&self) -> ConfigDef {
        let text = |name, default| ConfigKey::with_default(name, ConfigType::String, default);
        let flag = |name, default| ConfigKey::with_default(name, ConfigType::Boolean, default);
        let format = |name| {
            text(name, "json")
                .check(Validator::Custom(|item| one_of_any_case(item, &["json", "avro"])))
        };
        let adjustments = Validator::Custom(|item| one_of_any_case(item, &["avro", "none"]));
        let sources = "value,id:generate,type:generate,traceparent:header,dataSchemaName:generate";
        let keys = [
            (format(SERIALIZER), "The format of events: json or avro."),
            (format(DATA_SERIALIZER), "The format of their data, configured by json.* or avro.*."),
            (ConfigKey::optional(REGISTRY_URL, ConfigType::List), "The registry's URLs, for Avro."),
            (
                ConfigKey::with_default(METADATA_SOURCE, ConfigType::List, sources),
                "The location of source, op and transaction, then the origin of each attribute.",
            ),
            (flag(EXTENSIONS, "true"), "Whether events have the iodebezium* attributes."),
            (flag(TRACING, "false"), "Whether the header traceparent becomes an attribute."),
            (ConfigKey::optional(SCHEMA_NAME, ConfigType::String), "The schema name of events."),
            (
                text(NAME_ADJUSTMENT, "avro").check(adjustments),
                "avro replaces invalid characters in that name, and none keeps them.",
            ),
            (flag(DATA_NAME_HEADER, "false"), "Whether dataSchemaName may come from a header."),
        ];
        keys.into_iter()
            .fold(ConfigDef::new(), |def, (key, doc)| def.define(key.doc(Importance::Medium, doc)))
    }

    fn make(&self, role: Role, config: &Config) -> Result<Box<dyn Converter>, DataError> {
        let (parsed, _) = self.config_def().parse(config);
        let layout = match [SERIALIZER, DATA_SERIALIZER]
            .map(|key| equals_ignore_case(&parsed, key, "avro"))
        {
            [false, false] => Layout::Json,
            [false, true] => Layout::AvroInJson,
            [true, true] => Layout::Avro,
            [true, false] => return Err(invalid(DATA_SERIALIZER, "Avro events need avro data")),
        };
        let registry_url =
            parsed.list(REGISTRY_URL).first().and_then(|item| without_credentials(item));
        let data = match (layout, &self.avro, &registry_url) {
            (Layout::Json, ..) => JsonPlugin.make(role, &with_prefix(config, "json."))?,
            (_, None, _) => {
                return Err(invalid(
                    DATA_SERIALIZER,
                    "avro needs a build with the feature registry",
                ));
            }
            (.., None) => return Err(invalid(REGISTRY_URL, "avro needs a schema registry's URL")),
            (_, Some(avro), _) => avro.make(role, &with_prefix(config, "avro."))?,
        };
        Ok(Box::new(CloudEventsConverter {
            layout,
            mapping: mapping(&parsed)?,
            json: JsonConverter::new(false, DecimalFormat::Base64, true),
            data,
            registry_url: registry_url.unwrap_or_default(),
        }))
    }
}

fn mapping(config: &Parsed) -> Result<Mapping, DataError> {
    let malformed = || {
        let reason = "expected value or header, then NAME:header or NAME:generate for id, type, \
                   traceparent or dataSchemaName";
        invalid(METADATA_SOURCE, reason)
    };
    let is_header = |word: &str, other: &str| match word.trim().to_ascii_lowercase().as_str() {
        "header" => Ok(true),
        word if word == other => Ok(false),
        _ => Err(malformed()),
    };
    let (first, entries) = config.list(METADATA_SOURCE).split_first().ok_or_else(malformed)?;
    let metadata_in_headers = is_header(first, "value")?;
    let mut attributes =
        ["id", "type", "traceparent", "dataSchemaName"].map(|item| (item, metadata_in_headers));
    for entry in entries {
        let (name, origin) = entry.split_once(':').ok_or_else(malformed)?;
        let attribute = attributes.iter_mut().find(|item| item.0 == name).ok_or_else(malformed)?;
        attribute.1 = is_header(origin, "generate")?;
    }
    let in_headers = attributes.into_iter().filter(|(name, in_header)| match *name {
        "traceparent" => config.is_true(TRACING),
        "dataSchemaName" => *in_header && config.is_true(DATA_NAME_HEADER),
        _ => *in_header,
    });
    Ok(Mapping {
        metadata_in_headers,
        header_attributes: in_headers.map(|(name, _)| name).collect(),
        header_converter: JsonConverter::new(true, DecimalFormat::Base64, true),
        has_extensions: config.is_true(EXTENSIONS),
        schema_name: config.text(SCHEMA_NAME).map(str::to_owned),
        adjusts_schema_name: equals_ignore_case(config, NAME_ADJUSTMENT, "avro"),
    })
}

fn without_credentials(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim_end_matches('/').split_once("://")?;
    Some(format!("{scheme}://{}", rest.rsplit('@').next()?))
}

fn invalid(key: &str, reason: &str) -> DataError {
    DataError::new(ConfigProblem::invalid(key, reason).message)
}
