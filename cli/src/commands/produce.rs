//! `vltava produce`: produces records from standard input.

use std::collections::VecDeque;
use std::process::ExitCode;

use anyhow::{Context, bail};
use bytes::Bytes;
use clap::{Args, ValueEnum};
use client::{Compression, Delivery, Producer, ProducerConfig, ProducerRecord};

use super::cluster::ClusterArgs;
use crate::format::Format;
use crate::input::{Lines, split_once};

/// Maximum number of unacknowledged records.
const MAX_IN_FLIGHT: usize = 10_000;
const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

const EXAMPLES: &str = "Examples:
  vltava produce lines < book.txt                       one record per line
  echo 'alice:42' | vltava produce visits -k : --value-format long
  seq 1000 | vltava produce numbers --compression zstd";

/// Produce records from standard input, one per line
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct ProduceArgs {
    /// The topic
    topic: String,
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Separator between key and value. By default records have no key
    #[arg(short, long, value_name = "TEXT")]
    key_separator: Option<String>,
    /// Type of keys
    #[arg(long, value_enum, default_value = "string", value_name = "FORMAT")]
    key_format: Format,
    /// Type of values
    #[arg(long, value_enum, default_value = "string", value_name = "FORMAT")]
    value_format: Format,
    /// Partition to write to. By default it is chosen by key
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(i32).range(0..))]
    partition: Option<i32>,
    /// Compression of record batches
    #[arg(short, long, value_enum, default_value = "none", value_name = "CODEC")]
    compression: Codec,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Codec {
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl From<Codec> for Compression {
    fn from(codec: Codec) -> Self {
        match codec {
            Codec::None => Self::None,
            Codec::Gzip => Self::Gzip,
            Codec::Snappy => Self::Snappy,
            Codec::Lz4 => Self::Lz4,
            Codec::Zstd => Self::Zstd,
        }
    }
}

pub(crate) async fn run(args: ProduceArgs) -> anyhow::Result<ExitCode> {
    let client = args.cluster.client()?;
    let config =
        ProducerConfig { compression: args.compression.into(), ..ProducerConfig::default() };
    let producer = Producer::new(&client, config);
    let mut in_flight = VecDeque::new();
    // The lines before an invalid one are written, so that the user knows where to continue.
    let invalid_line = send_lines(&args, &producer, &mut in_flight).await?;
    for line in in_flight {
        line.await_delivery(&args.topic).await?;
    }
    producer.close().await?;
    match invalid_line {
        Some(error) => Err(error.context("only the lines before this one were written")),
        None => Ok(ExitCode::SUCCESS),
    }
}

/// Sends standard input up to the first line that cannot be sent, and returns that line's error.
///
/// # Errors
/// If the delivery of a record has failed.
async fn send_lines(
    args: &ProduceArgs,
    producer: &Producer,
    in_flight: &mut VecDeque<SentLine>,
) -> anyhow::Result<Option<anyhow::Error>> {
    let first_format =
        if args.key_separator.is_some() { args.key_format } else { args.value_format };
    let is_json = matches!(args.value_format, Format::Json);
    let mut input = Lines::stdin();
    loop {
        let (number, mut line) = match input.read().await {
            Ok(Some(line)) => line,
            Ok(None) => return Ok(None),
            Err(error) => return Ok(Some(error)),
        };
        if number == 1 && (is_json || !matches!(first_format, Format::String)) {
            line = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(line);
        }
        if is_json && line.trim_ascii().is_empty() {
            continue;
        }
        let sent = async { anyhow::Ok(producer.send(record(args, line)?).await?) };
        match sent.await {
            Ok(delivery) => in_flight.push_back(SentLine { number, delivery }),
            Err(error) => return Ok(Some(error.context(format!("line {number}")))),
        }
        if in_flight.len() > MAX_IN_FLIGHT
            && let Some(oldest) = in_flight.pop_front()
        {
            oldest.await_delivery(&args.topic).await?;
        }
    }
}

struct SentLine {
    number: u64,
    delivery: Delivery,
}

impl SentLine {
    /// Lines are awaited in order, so the error names the first one that failed.
    async fn await_delivery(self, topic: &str) -> anyhow::Result<()> {
        let Self { number, delivery } = self;
        delivery.await.with_context(|| {
            format!(
                "cannot write to topic '{topic}' from line {number} (the earlier lines were \
                 written; this and later ones may have been)"
            )
        })?;
        Ok(())
    }
}

fn record(args: &ProduceArgs, line: &[u8]) -> anyhow::Result<ProducerRecord> {
    let (key, value) = split(line, args.key_separator.as_deref())?;
    Ok(ProducerRecord {
        topic: args.topic.clone().into(),
        partition: args.partition,
        key: key.map(|key| encode(key, args.key_format)).transpose()?,
        value: Some(encode(value, args.value_format)?),
        headers: Vec::new(),
        timestamp_ms: None,
    })
}

fn split<'a>(
    line: &'a [u8],
    separator: Option<&str>,
) -> anyhow::Result<(Option<&'a [u8]>, &'a [u8])> {
    let Some(separator) = separator.filter(|separator| !separator.is_empty()) else {
        return Ok((None, line));
    };
    match split_once(line, separator) {
        Some((key, value)) => Ok((Some(key), value)),
        None => bail!("there is no '{separator}' between key and value"),
    }
}

/// Encodes a key or value. Strings pass through unchanged, which preserves invalid UTF-8.
fn encode(part: &[u8], format: Format) -> anyhow::Result<Bytes> {
    match format {
        Format::String => Ok(Bytes::copy_from_slice(part)),
        _ => Ok(format.encode(&String::from_utf8_lossy(part))?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_line_at_first_separator() {
        assert_eq!(split(b"a:b:c", Some(":")).expect("split"), (Some(&b"a"[..]), &b"b:c"[..]));
        assert_eq!(split(b"a=>b", Some("=>")).expect("split"), (Some(&b"a"[..]), &b"b"[..]));
        assert_eq!(split(b"a:b", None).expect("whole"), (None, &b"a:b"[..]));
        let error = split(b"ab", Some(":")).expect_err("no separator").to_string();
        assert_eq!(error, "there is no ':' between key and value");
    }
}
