//! Cost of copying lines from a file to a topic and on to another file. Both workers use our
//! broker.

pub(crate) mod connectors;
pub(crate) mod jdbc;
mod worker;

use std::fs::File;
use std::io::{BufWriter, Read as _, Seek as _, SeekFrom, Write as _};
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use self::worker::Worker;
use crate::figures::Figures;
use crate::wire::Wire;

/// Lines per measured run, before `--shrink`.
pub(crate) const LINES: u64 = 3_000_000;
/// Line length, including the newline.
pub(crate) const LINE_BYTES: usize = 100;
/// Divisor of the line count for the warm-up run.
const WARM_UP_SHARE: u64 = 3;
const JSON_CONVERTER: &str = "org.apache.kafka.connect.json.JsonConverter";
const TIMEOUT: Duration = Duration::from_secs(600);
/// Delay before measuring idle memory.
const IDLE: Duration = Duration::from_secs(2);

struct Format {
    name: &'static str,
    converter: &'static str,
    /// Whether the source wraps each line in a struct.
    is_struct: bool,
}

const FORMATS: [Format; 2] = [
    Format { name: "text", converter: "storage.StringConverter", is_struct: false },
    Format { name: "JSON with schemas", converter: "json.JsonConverter", is_struct: true },
];

/// Starts a worker with `command`, copies lines in each format and adds the results to `figures`.
pub(crate) fn measure(
    command: Command,
    (folder, bootstrap): (&Path, &str),
    lines: u64,
    (figures, subject): (&mut Figures, usize),
) -> Result<()> {
    let mut worker = Worker::start(command, folder, bootstrap, "")?;
    figures.add("healthy after", 1e3, 0, " ms", subject, worker.ready_after.as_secs_f64());
    std::thread::sleep(IDLE);
    let idle = worker.process.begin_peak()?;
    figures.add("memory without connectors", 1e-6, 0, " MB", subject, idle as f64);
    let mut wire = Wire::connect(bootstrap)?;
    for (number, format) in FORMATS.iter().enumerate() {
        let warm_up = (&*format!("warm-up-{number}"), lines / WARM_UP_SHARE);
        copy(&worker, &mut wire, folder, format, warm_up)?;
        let costs = copy(&worker, &mut wire, folder, format, (&format!("lines-{number}"), lines))?;
        for (side, cpu) in ["source", "sink"].into_iter().zip(costs) {
            let name = format!("file {side}, {}: CPU seconds for a million lines", format.name);
            figures.add(name, 1e6, 2, " s", subject, cpu / lines as f64);
        }
    }
    figures.add("peak memory", 1e-6, 0, " MB", subject, worker.process.peak_bytes()? as f64);
    worker.process.stop()
}

/// Runs the source, then the sink, and returns the CPU seconds of each.
fn copy(
    worker: &Worker,
    wire: &mut Wire,
    folder: &Path,
    format: &Format,
    (topic, lines): (&str, u64),
) -> Result<[f64; 2]> {
    let (input, output) = (format!("{topic}.in"), format!("{topic}.out"));
    write_lines(&folder.join(&input), lines)?;
    create_topic(wire, topic)?;

    let mut source = config("Source", &input, format);
    source["topic"] = topic.into();
    if format.is_struct {
        source["transforms"] = "struct".into();
        source["transforms.struct.type"] =
            "org.apache.kafka.connect.transforms.HoistField$Value".into();
        source["transforms.struct.field"] = "line".into();
    }
    let read = worker.run((&input, &source), || has_records(wire, topic, lines))?;

    let mut sink = config("Sink", &output, format);
    sink["topics"] = topic.into();
    let written =
        worker.run((&output, &sink), || ends_with(&folder.join(&output), &line(lines)))?;
    Ok([read, written])
}

/// Creates a single-partition topic.
fn create_topic(wire: &mut Wire, topic: &str) -> Result<()> {
    let code = wire.create_with(topic, 1, &[])?;
    ensure!(code == 0, "the topic {topic} is rejected: error {code}");
    Ok(())
}

/// Fails unless the topic has exactly `records` records.
fn has_records(wire: &mut Wire, topic: &str, records: u64) -> Result<()> {
    let end = wire.end_offset(topic)?;
    ensure!(u64::try_from(end) == Ok(records), "the topic {topic} has {end} of {records} records");
    Ok(())
}

fn config(kind: &str, file: &str, format: &Format) -> Value {
    let converter = format!("org.apache.kafka.connect.{}", format.converter);
    json!({ "connector.class": format!("FileStream{kind}"), "file": file, "value.converter": converter })
}

fn line(number: u64) -> String {
    format!("{number:0width$}", width = LINE_BYTES - 1)
}

fn write_lines(path: &Path, lines: u64) -> Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    (1..=lines).try_for_each(|number| writeln!(file, "{}", line(number)))?;
    Ok(file.flush()?)
}

/// Fails unless the file's last line contains `text`, possibly wrapped in a field.
fn ends_with(path: &Path, text: &str) -> Result<()> {
    let (mut file, mut end) = (File::open(path)?, String::new());
    file.seek(SeekFrom::End(-2 * LINE_BYTES as i64))?;
    file.read_to_string(&mut end)?;
    ensure!(end.contains(text), "the file ends with {end}");
    Ok(())
}
