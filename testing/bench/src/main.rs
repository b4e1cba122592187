//! Comparative benchmarks with the same client, workloads and machine, interleaved A B A B.
//!
//! Kafka's performance tools drive both brokers, so neither benefits from a tailored client. The
//! metric is the CPU time of the *broker process*, read from the kernel before and after each row.
//! On a shared machine, wall time mostly reflects the client.
//!
//! | file | contents |
//! |---|---|
//! | `options` | the command line |
//! | `rows` | workloads and their settings |
//! | `server` | lifecycle and resource usage of the brokers under test |
//! | `kafka`, `vltava` | broker startup |
//! | `wire`, `first` | a minimal client; time to the first acknowledged record |
//! | `driver` | Kafka's performance tools as the client |
//! | `floor` | a minimal broker as a lower bound (`bin/floor`) |
//! | `machine` | the current cost of page cache writes |
//! | `compaction` | a topic in which every key was written twice |
//! | `connect` | file, JDBC and other connectors, and the REST proxy |
//! | `streams` | a Streams worker compared with Kafka Streams |
//! | `latency`, `many`, `failover` | half of the saturation rate; 1,000 and 10,000 partitions; a killed leader |
//! | `secure`, `connections` | cost of TLS, SCRAM and ACLs; connection overhead |
//! | `listeners`, `crowd` | TLS listeners; many clients with one request each |
//! | `moves`, `admin` | data moved by scaling; the brokers' admin ports |
//! | `stats`, `figures` | medians, spreads, ratios pair by pair; tables of them |
//! | `results` | measurements per row |
//! | `report`, `page` | report sections; updates to `docs/performance.md` |
#![allow(clippy::print_stdout)] // a command line tool

mod admin;
mod compaction;
mod connect;
mod connections;
mod crowd;
mod driver;
mod failover;
mod figures;
mod first;
mod floor;
mod kafka;
mod latency;
mod listeners;
mod machine;
mod many;
mod moves;
mod options;
mod page;
mod report;
mod results;
mod rows;
mod secure;
mod server;
mod stats;
mod streams;
mod vltava;
mod wire;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use clap::{Parser, ValueEnum};

use connect::{connectors, jdbc};
use failover::Victim;
use figures::Figures;
use listeners::Listeners;
use options::{Options, Part};
use report::Report;
use results::{FLOOR, Results};
use rows::Row;
use server::{Cluster, Plan, Subject};

/// Brokers and partitions that part `many` measures.
const MANY: [(usize, i32); 3] = [(1, 1_000), (1, 10_000), (3, 1_000)];
/// Three brokers do three times the work for a record.
const THREE_SHRINK: u64 = 2;
/// Minimum for a meaningful measurement.
const MIN_RECORDS: u64 = 1_000;

/// A JVM is not representative until it has compiled its hot paths.
const MIN_WARM_UP: u64 = 200_000;

struct Bench {
    options: Options,
    work: tempfile::TempDir,
    tools: driver::Tools,
    report: Report,
    /// Failures in the `connectors` part, which do not stop its other rows.
    failed_rows: usize,
}

fn main() -> Result<()> {
    let options = Options::parse();
    let work = tempfile::tempdir().context("failed to make a work folder")?;
    let tools = driver::Tools::new(&options.kafka_lib, work.path())?;
    let subjects: [Box<dyn Subject>; FLOOR + 1] = [
        Box::new(vltava::Vltava::new(&options.vltava)?),
        Box::new(kafka::Kafka::new(&options.kafka_lib)?),
        Box::new(floor::Floor::new()?),
    ];
    let rows = |shrink: u64| -> Vec<Row> {
        let shrunk = |row: Row| Row { records: (row.records / shrink).max(MIN_RECORDS), ..row };
        rows::matching(options.row.as_deref().unwrap_or_default()).into_iter().map(shrunk).collect()
    };
    let report = Report {
        options: options.as_typed(Part::Single),
        full_memory: options.full_memory,
        image_size: options.image_size.clone(),
        single: Results::new(&rows(options.shrink)),
        three: Results::new(&rows(options.shrink * THREE_SHRINK)),
        latency: Figures::default(),
        many: Figures::default(),
        failover: Figures::default(),
        secure: secure::Costs::new(rows(options.shrink * secure::SHRINK)),
        connections: Figures::default(),
        moves: Figures::default(),
        compaction: Figures::default(),
        compact_mb: options.compact_mb,
        connect: Figures::default(),
        connect_lines: (connect::LINES / options.shrink).max(MIN_RECORDS),
        jdbc: jdbc::Costs::new((jdbc::ROWS / options.shrink).max(MIN_RECORDS)),
        connectors: connectors::Costs::new(options.row.as_deref(), options.shrink),
        streams: streams::Report::new(options.streams.with(options.row.as_deref(), options.shrink)),
    };
    if options.full_memory {
        machine::fill_memory(work.path())?;
    }
    let mut bench = Bench { options, work, tools, report, failed_rows: 0 };
    for run in 0..bench.options.runs(Part::Single) {
        // Interleave A B A B so that machine drift affects both subjects equally.
        for part in Part::value_variants() {
            for (number, subject) in subjects.iter().enumerate() {
                let is_wanted = bench.options.part.is_empty() || bench.options.part.contains(part);
                let runs = bench.options.runs(*part);
                if is_wanted && run < runs && (number != FLOOR || *part == Part::Single) {
                    eprintln!("run {} of {runs}: {part:?}, {}", run + 1, subject.name());
                    bench
                        .run(*part, &**subject, number)
                        .with_context(|| format!("{part:?} of {}", subject.name()))?;
                }
            }
        }
    }
    let Bench { options, report, .. } = &bench;
    let mut sections = report.sections();
    sections.extend(report.connectors.sections(&options.as_typed(Part::Connectors)));
    sections.extend(report.streams.section(&options.as_typed(Part::Streams)));
    write_page(options.out.as_deref().filter(|_| !options.streams.is_for_profiling()), &sections)?;
    ensure!(bench.failed_rows == 0, "{} rows have failed: see above", bench.failed_rows);
    Ok(())
}

fn write_page(path: Option<&Path>, sections: &[page::Section]) -> Result<()> {
    let Some(path) = path else {
        println!("{}", page::with_sections("", sections));
        return Ok(());
    };
    let old = match std::fs::read_to_string(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => "# Performance\n".to_owned(),
        read => read.with_context(|| format!("failed to read {}", path.display()))?,
    };
    std::fs::write(path, page::with_sections(&old, sections))
        .with_context(|| format!("failed to write {}", path.display()))
}

impl Bench {
    fn run(&mut self, part: Part, subject: &dyn Subject, number: usize) -> Result<()> {
        let shrink = self.options.shrink;
        match part {
            Part::Single => {
                if number != FLOOR {
                    let cost = machine::write_cost(self.work.path())?;
                    self.report.single.machine(number, cost);
                }
                self.on(subject, &Plan::single(), |bench, cluster| {
                    let results = &mut bench.report.single;
                    all_rows(cluster, &bench.tools, shrink, (results, number))
                })
            }
            Part::Three => self.on(subject, &Plan::three(), |bench, cluster| {
                let results = &mut bench.report.three;
                all_rows(cluster, &bench.tools, shrink * THREE_SHRINK, (results, number))
            }),
            Part::Compact => self.on(subject, &compaction::plan(), |bench, cluster| {
                first::acknowledged(cluster)?;
                let folder = bench.work.path().join("cluster");
                let figures = (&mut bench.report.compaction, number);
                compaction::measure(
                    cluster,
                    &bench.tools,
                    (&folder, bench.options.compact_mb),
                    figures,
                )
            }),
            Part::Latency => self.on(subject, &Plan::three(), |bench, cluster| {
                first::acknowledged(cluster)?;
                warm_up(cluster, &bench.tools, shrink * THREE_SHRINK)?;
                let figures = &mut bench.report.latency;
                latency::measure(cluster, &bench.tools, shrink, (figures, number))
            }),
            Part::Many => {
                for (nodes, partitions) in MANY {
                    let plan = if nodes == 1 { Plan::single() } else { Plan::three() };
                    let measured = self.on(subject, &plan, |bench, cluster| {
                        many::measure(cluster, partitions, (&mut bench.report.many, number))
                    });
                    // Running out of file descriptors is reported as a result.
                    if let Err(error) = measured {
                        let what = format!("{nodes} × {partitions} partitions");
                        self.report.many.failed(&what, subject.name(), &error);
                    }
                }
                Ok(())
            }
            Part::Failover => [Victim::Broker, Victim::Controller].into_iter().try_for_each(|v| {
                self.on(subject, &failover::plan(), |bench, cluster| {
                    failover::measure(cluster, v, (&mut bench.report.failover, number))
                })
            }),
            Part::Secure => self.secure(subject, number),
            Part::Connections => self.connections(subject, number),
            // The Kafka baseline is its tool's proposal for the Vltava brokers.
            Part::Move if number > 0 => Ok(()),
            Part::Move => self.moves(),
            Part::Connect => self.connect(number),
            // One run has both sides, because they share topics.
            Part::Jdbc | Part::Connectors | Part::Streams if number > 0 => Ok(()),
            Part::Jdbc => self.jdbc(),
            Part::Connectors => self.connectors(),
            Part::Streams => self.streams(subject),
        }
    }

    fn secure(&mut self, subject: &dyn Subject, number: usize) -> Result<()> {
        if number == 0 {
            self.report.secure.measure_decisions()?;
        }
        let listeners = &Listeners::new(self.work.path())?;
        self.on(subject, &secure::plan(listeners), |bench, cluster| {
            let clients = (listeners, &bench.tools, bench.work.path());
            secure::measure(cluster, clients, (&mut bench.report.secure, number))
        })
    }

    fn connections(&mut self, subject: &dyn Subject, number: usize) -> Result<()> {
        for case in connections::Case::ALL {
            let listeners = &Listeners::new(self.work.path())?;
            let measured = self.on(subject, &connections::plan(listeners), |bench, cluster| {
                let what = (case, listeners, bench.options.shrink);
                connections::measure(cluster, what, (&mut bench.report.connections, number))
            });
            // Running out of memory or file descriptors is reported as a result.
            if let Err(error) = measured {
                self.report.connections.failed(case.name(), subject.name(), &error);
            }
        }
        Ok(())
    }

    fn connect(&mut self, number: usize) -> Result<()> {
        let vltava = vltava::Vltava::new(&self.options.vltava)?;
        let worker = match number {
            0 => vltava.connect_standalone(),
            _ => kafka::Kafka::new(&self.options.kafka_lib)?.connect_standalone(),
        };
        self.on(&vltava, &Plan::single(), |bench, cluster| {
            first::acknowledged(cluster)?;
            let (folder, report) = (bench.work.path().join("cluster"), &mut bench.report);
            let figures = (&mut report.connect, number);
            connect::measure(worker, (&folder, &cluster.bootstrap), report.connect_lines, figures)
        })
    }

    fn jdbc(&mut self) -> Result<()> {
        let vltava = &vltava::Vltava::new(&self.options.vltava)?;
        let kafka = &kafka::Kafka::new(&self.options.kafka_lib)?;
        let debezium = &self.options.debezium_lib.clone().context("--debezium-lib is missing")?;
        self.on(vltava, &Plan::single(), |bench, cluster| {
            first::acknowledged(cluster)?;
            let programs = jdbc::Programs { vltava, kafka, tools: &bench.tools, debezium };
            let folder = bench.work.path().join("cluster");
            jdbc::measure(&programs, (&folder, &cluster.bootstrap), &mut bench.report.jdbc)
        })
    }

    fn connectors(&mut self) -> Result<()> {
        let vltava = &vltava::Vltava::new(&self.options.vltava)?;
        let kafka = &kafka::Kafka::new(&self.options.kafka_lib)?;
        let plugins =
            &self.options.connectors_lib.clone().context("--connectors-lib is missing")?;
        let folder = &self.work.path().join("cluster");
        for row in 0..self.report.connectors.rows() {
            let measured = self.on(vltava, &Plan::single(), |bench, cluster| {
                first::acknowledged(cluster)?;
                let stage = connectors::Stage {
                    vltava,
                    kafka,
                    plugins,
                    folder,
                    bootstrap: &cluster.bootstrap,
                };
                bench.report.connectors.measure(row, &stage)
            });
            self.failed_rows += usize::from(measured.is_err());
        }
        Ok(())
    }

    fn streams(&mut self, broker: &dyn Subject) -> Result<()> {
        let Options { vltava, kafka_lib, .. } = &self.options;
        let programs = streams::Programs::new(vltava, kafka_lib, self.work.path())?;
        self.on(broker, &streams::plan(), |bench, cluster| {
            first::acknowledged(cluster)?;
            let folder = bench.work.path().join("cluster");
            streams::measure(&programs, (&folder, &cluster.bootstrap), &mut bench.report.streams)
        })
    }

    fn moves(&mut self) -> Result<()> {
        let folder = self.work.path().join("cluster");
        let vltava = vltava::Vltava::new(&self.options.vltava)?;
        moves::REPLICAS.into_iter().try_for_each(|replicas| {
            let (place, figures) = ((&*folder, self.options.shrink), &mut self.report.moves);
            Self::clean(&folder, moves::measure(&vltava, &self.tools, place, replicas, figures))
        })
    }

    /// Runs a measurement against new brokers.
    fn on(
        &mut self,
        subject: &dyn Subject,
        plan: &Plan,
        measure: impl FnOnce(&mut Self, &mut Cluster) -> Result<()>,
    ) -> Result<()> {
        let folder = self.work.path().join("cluster");
        let mut cluster = subject.start(&folder, plan)?;
        let measured = measure(self, &mut cluster);
        let stopped = cluster.stop();
        drop(cluster);
        Self::clean(&folder, measured.and(stopped))
    }

    /// Deletes a run's data, which may take gigabytes.
    fn clean(folder: &Path, measured: Result<()>) -> Result<()> {
        if let Err(error) = &measured {
            show_logs(folder);
            eprintln!("{error:#}");
        }
        std::fs::remove_dir_all(folder).ok();
        measured
    }
}

/// Prints the tail of each broker's log before its directory is deleted.
fn show_logs(folder: &Path) {
    for log in ["1", "2", "3", "4", "5"]
        .iter()
        .flat_map(|id| ["kafka.out", "vltava.out"].map(|log| format!("{id}/{log}")))
        .chain(["worker.out", "registry.out", "rest.out"].map(str::to_owned))
    {
        if let Ok(text) = std::fs::read_to_string(folder.join(&log)) {
            let lines: Vec<&str> = text.lines().collect();
            let last = lines.len().saturating_sub(20);
            eprintln!("{log}:\n{}", lines[last..].join("\n"));
        }
    }
}

fn warm_up(cluster: &Cluster, tools: &driver::Tools, shrink: u64) -> Result<()> {
    for row in rows::warm_up() {
        let records = (row.records / shrink).max(MIN_WARM_UP);
        driver::run(&Row { records, ..row }, cluster, tools)?;
    }
    Ok(())
}

fn all_rows(
    cluster: &mut Cluster,
    tools: &driver::Tools,
    shrink: u64,
    (results, subject): (&mut Results, usize),
) -> Result<()> {
    let start = first::acknowledged(cluster)?;
    if subject != FLOOR {
        results.start(subject, start, cluster.rss_bytes()?);
    }
    warm_up(cluster, tools, shrink)?;
    for number in 0..results.rows().len() {
        let row = results.rows()[number].clone();
        if subject == FLOOR && !row.has_floor() {
            continue;
        }
        let cost =
            driver::run(&row, cluster, tools).with_context(|| format!("row '{}'", row.name))?;
        let (cpu, wall, rate) = (cost.cpu_seconds, cost.wall_seconds, cost.rate.unwrap_or(0.0));
        eprintln!("  {}: {cpu:.3} CPU s, {wall:.3} s, {rate:.0} records/s", row.name);
        results.row(number, subject, cost);
    }
    if subject != FLOOR {
        results.end(subject, cluster.rss_bytes()?);
    }
    Ok(())
}
