//! Selects a record's directory according to `partitioner.class`.

use connect_api::config::{ConfigProblem, Parsed};
use connect_api::{DataError, SinkRecord};
use jiff::tz::TimeZone;

use crate::path_format::PathFormat;
use crate::time::{self, DAY_MS, HOUR_MS};
use crate::timestamp::Extractor;
use crate::{field, keys};

const PACKAGES: [&str; 2] =
    ["io.confluent.connect.storage.partitioner.", "io.confluent.connect.hdfs.partitioner."];
const DAILY: &str = "'year'=YYYY/'month'=MM/'day'=dd";
const HOURLY: &str = "'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH";

#[derive(Clone, Debug)]
pub(crate) enum Partitioner {
    KafkaPartition,
    Fields(Vec<String>),
    Time { extractor: Extractor, length_ms: i64, format: PathFormat, zone: TimeZone },
}

/// A record's location before the directory name is formatted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Location {
    /// The Kafka partition or period start. Equal numbers imply the same directory.
    pub(crate) number: Option<i64>,
    pub(crate) time_ms: Option<i64>,
}

fn out_of_range() -> DataError {
    DataError::new("the record's time, in milliseconds, is not within the years ±9999")
}

impl Partitioner {
    pub(crate) fn new(parsed: &Parsed, zone: &TimeZone) -> Result<Partitioner, ConfigProblem> {
        let text = |key| parsed.text(key).unwrap_or_default();
        let class = text(keys::PARTITIONER).to_ascii_lowercase();
        let name =
            PACKAGES.iter().find_map(|package| class.strip_prefix(package)).unwrap_or(&class);
        let (length_ms, pattern) = match name.strip_suffix("partitioner").unwrap_or(name) {
            "" | "default" => return Ok(Partitioner::KafkaPartition),
            "field" => return Partitioner::from_fields(parsed.list(keys::FIELDS)),
            "daily" => (DAY_MS, DAILY),
            "hourly" => (HOUR_MS, HOURLY),
            "timebased" => (parsed.int(keys::DURATION).unwrap_or(0), text(keys::PATH_FORMAT)),
            _ => {
                let reason = "it must be DefaultPartitioner, FieldPartitioner, TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner";
                return Err(ConfigProblem::invalid(keys::PARTITIONER, reason));
            }
        };
        if length_ms <= 0 {
            let reason = "TimeBasedPartitioner needs a time above 0";
            return Err(ConfigProblem::invalid(keys::DURATION, reason));
        }
        let format = PathFormat::new(pattern);
        let format = format.map_err(|reason| ConfigProblem::invalid(keys::PATH_FORMAT, reason))?;
        let language = text(keys::LOCALE).split(['-', '_']).next().unwrap_or_default();
        if format.is_locale_dependent()
            && !matches!(&*language.to_ascii_lowercase(), "" | "en" | "us")
        {
            let reason = "the names in path.format can be written in English only";
            return Err(ConfigProblem::invalid(keys::LOCALE, reason));
        }
        let extractor = Extractor::new(parsed)?;
        Ok(Partitioner::Time { extractor, length_ms, format, zone: zone.clone() })
    }

    fn from_fields(names: &[String]) -> Result<Partitioner, ConfigProblem> {
        let names: Vec<String> = names.iter().filter(|name| !name.is_empty()).cloned().collect();
        if names.is_empty() {
            return Err(ConfigProblem::invalid(keys::FIELDS, "FieldPartitioner needs a field"));
        }
        Ok(Partitioner::Fields(names))
    }

    pub(crate) fn locate(&self, record: &SinkRecord, now_ms: i64) -> Result<Location, DataError> {
        let (number, time_ms) = match self {
            Partitioner::KafkaPartition => (Some(record.original.partition.into()), None),
            Partitioner::Fields(_) => (None, None),
            Partitioner::Time { extractor, length_ms, zone, .. } => {
                let time_ms = extractor.time_ms(&record.record, zone, now_ms)?;
                let period_start =
                    time::period(time_ms, *length_ms, zone).ok_or_else(out_of_range)?;
                (Some(period_start), Some(time_ms))
            }
        };
        Ok(Location { number, time_ms })
    }

    pub(crate) fn directory(
        &self,
        record: &SinkRecord,
        location: Location,
    ) -> Result<String, DataError> {
        match self {
            Partitioner::KafkaPartition => Ok(format!("partition={}", record.original.partition)),
            Partitioner::Fields(names) => {
                let parts = names.iter().map(|name| field::directory(&record.record.value, name));
                Ok(parts.collect::<Result<Vec<_>, _>>()?.join("/"))
            }
            Partitioner::Time { format, zone, .. } => {
                let period_start =
                    location.number.and_then(|period_start| time::from_local(period_start, zone));
                Ok(format.write(&period_start.ok_or_else(out_of_range)?))
            }
        }
    }

    pub(crate) fn reads_values(&self) -> bool {
        use Partitioner::{Fields, Time};
        matches!(self, Fields(_) | Time { extractor: Extractor::Field(_), .. })
    }

    pub(crate) fn columns(&self) -> Option<Vec<String>> {
        match self {
            Partitioner::KafkaPartition => Some(vec!["partition".to_owned()]),
            Partitioner::Fields(names) => Some(names.clone()),
            Partitioner::Time { format, .. } => format.columns(),
        }
    }
}
