//! Parses format settings from a connector configuration.

mod keys;
mod separator;

use ::parquet::basic::Compression;
use connect_api::config::{Config, ConfigProblem, Parsed, choose};
use connect_formats::avro::Avro;

pub(crate) use self::keys::{CLASS, formats, gzip};
use crate::FormatKind;
use crate::avro::Codec;

#[derive(Debug)]
pub(crate) struct Settings {
    pub(crate) avro: Avro,
    pub(crate) avro_codec: Codec,
    pub(crate) parquet_codec: Compression,
    pub(crate) spark_compatible: bool,
    pub(crate) gzip: Option<flate2::Compression>,
    pub(crate) numeric_decimals: bool,
    pub(crate) replace_null: bool,
    /// Terminator of each value in a raw bytes file.
    pub(crate) separator: Vec<u8>,
}

/// Returns the format selected by `class_key`, its file extension and its settings.
pub(crate) fn parse(
    config: &Config,
    class_key: &str,
) -> Result<(FormatKind, String, Settings), Vec<ConfigProblem>> {
    let (parsed, problems) = formats(Some("")).extend(gzip()).parse(config);
    let mut values = Values { parsed, problems };
    let class = config.get(class_key).map_or("AvroFormat", |class| class.trim());
    let kind = values.unwrap_or_report(class_key, format_kind(class), FormatKind::Avro);
    let (parquet_codec, infix) = values.choose(keys::PARQUET_CODEC, &parquet_codecs());
    let replace_null = values.parsed.is_true(keys::REPLACE_NULL);
    let separator = separator::parse(config.get(keys::BYTES_SEPARATOR).map_or("\n", |text| text));
    let settings = Settings {
        avro: Avro {
            meta_data: values.parsed.is_true(keys::META_DATA),
            enhanced: values.parsed.is_true(keys::ENHANCED),
            scrub_names: values.parsed.is_true(keys::SCRUB_NAMES),
            optional_map_keys: values.parsed.is_true(keys::OPTIONAL_MAP_KEYS),
            keep_nulls: !replace_null,
            ..Avro::default()
        },
        avro_codec: values.choose(keys::AVRO_CODEC, &Codec::ALL.map(|codec| (codec.name(), codec))),
        parquet_codec,
        spark_compatible: values.parsed.is_true(keys::PARQUET_SPARK),
        gzip: values.gzip(),
        numeric_decimals: values
            .choose(keys::DECIMAL_FORMAT, &[("BASE64", false), ("NUMERIC", true)]),
        replace_null,
        separator: values.unwrap_or_report(keys::BYTES_SEPARATOR, separator, Vec::new()),
    };
    let bytes_extension = values.parsed.text(keys::BYTES_EXTENSION).unwrap_or_default();
    if bytes_extension.contains(|c: char| c == '/' || c.is_control()) {
        let reason = "it must hold no slash and no control character";
        values.problems.push(ConfigProblem::invalid(keys::BYTES_EXTENSION, reason));
    }
    let gz = if settings.gzip.is_some() { ".gz" } else { "" };
    let extension = match kind {
        FormatKind::Avro => ".avro".to_owned(),
        FormatKind::Parquet if class.contains(".hdfs") => ".parquet".to_owned(),
        FormatKind::Parquet => format!("{infix}.parquet"),
        FormatKind::Json => format!(".json{gz}"),
        FormatKind::Bytes => format!("{bytes_extension}{gz}"),
        FormatKind::Text => format!(".txt{gz}"),
    };
    if values.problems.is_empty() { Ok((kind, extension, settings)) } else { Err(values.problems) }
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the format {0} is not supported; the name of the class must end in AvroFormat, \
     ParquetFormat, JsonFormat, ByteArrayFormat or StringFormat"
)]
struct UnsupportedFormat(String);

fn format_kind(class: &str) -> Result<FormatKind, UnsupportedFormat> {
    let name = class.rsplit('.').next().unwrap_or(class).to_ascii_lowercase();
    let name = name.strip_prefix("cloudstorage").unwrap_or(&name);
    match name.strip_suffix("format").unwrap_or(name) {
        "avro" => Ok(FormatKind::Avro),
        "parquet" => Ok(FormatKind::Parquet),
        "json" => Ok(FormatKind::Json),
        "bytearray" => Ok(FormatKind::Bytes),
        "string" => Ok(FormatKind::Text),
        _ => Err(UnsupportedFormat(class.to_owned())),
    }
}

/// Returns each codec with its file name suffix.
fn parquet_codecs() -> [(&'static str, (Compression, &'static str)); 6] {
    [
        ("none", (Compression::UNCOMPRESSED, "")),
        ("uncompressed", (Compression::UNCOMPRESSED, "")),
        ("snappy", (Compression::SNAPPY, ".snappy")),
        ("gzip", (Compression::GZIP(Default::default()), ".gz")),
        ("lz4", (Compression::LZ4_RAW, ".lz4")),
        ("zstd", (Compression::ZSTD(Default::default()), ".zstd")),
    ]
}

struct Values {
    parsed: Parsed,
    problems: Vec<ConfigProblem>,
}

impl Values {
    fn unwrap_or_report<T>(
        &mut self,
        key: &str,
        value: Result<T, impl std::error::Error>,
        fallback: T,
    ) -> T {
        value.unwrap_or_else(|reason| {
            self.problems.push(ConfigProblem::invalid(key, reason));
            fallback
        })
    }

    /// Parses an enumerated value, ignoring case.
    fn choose<T: Copy, const N: usize>(&mut self, key: &str, choices: &[(&str, T); N]) -> T {
        let text = self.parsed.text(key).unwrap_or_default();
        choose(key, text, choices).unwrap_or_else(|problem| {
            self.problems.push(problem);
            choices[0].1
        })
    }

    fn gzip(&mut self) -> Option<flate2::Compression> {
        let mut chosen = None;
        for (type_, level) in keys::GZIP_KEYS {
            if self.choose(type_, &[("none", false), ("gzip", true)]) {
                let level = self.parsed.int(level).and_then(|level| u32::try_from(level).ok());
                chosen = Some(level.map_or_default(flate2::Compression::new));
            }
        }
        chosen
    }
}
