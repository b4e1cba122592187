//! The sections of `docs/performance.md` that a run writes.

use crate::connect::{connectors, jdbc};
use crate::failover;
use crate::figures::Figures;
use crate::page::Section;
use crate::results::Results;
use crate::rows::PARTITIONS;

/// Everything that was measured.
#[derive(Debug)]
pub(crate) struct Report {
    /// The options of the command that say how much was measured.
    pub(crate) options: String,
    pub(crate) full_memory: bool,
    pub(crate) image_size: Option<String>,
    pub(crate) single: Results,
    pub(crate) three: Results,
    pub(crate) latency: Figures,
    pub(crate) many: Figures,
    pub(crate) failover: Figures,
    pub(crate) secure: crate::secure::Costs,
    pub(crate) connections: Figures,
    pub(crate) moves: Figures,
    pub(crate) compaction: Figures,
    /// MB that are compacted.
    pub(crate) compact_mb: u64,
    pub(crate) connect: Figures,
    /// Lines that a connector copies.
    pub(crate) connect_lines: u64,
    pub(crate) jdbc: jdbc::Costs,
    /// Writes its own sections.
    pub(crate) connectors: connectors::Costs,
    /// Writes its own section.
    pub(crate) streams: crate::streams::Report,
}

impl Report {
    /// A section for each part that has figures.
    pub(crate) fn sections(&self) -> Vec<Section> {
        let image = self.image_size.as_ref().map(|size| Section::new("Image", format!("{size}.")));
        let parts = [self.single(), self.three(), self.compaction(), self.latency()];
        let more = [self.many(), self.failover(), self.moves(), self.connect(), self.jdbc(), image];
        parts.into_iter().chain([self.secure(), self.connections()]).chain(more).flatten().collect()
    }

    fn section(&self, heading: &str, part: &str, text: &str, tables: &str) -> Section {
        let command = format!("cargo xtask bench --part {part} {}", self.options);
        Section::new(heading, format!("`{command}`\n\n{text}\n{tables}"))
    }

    fn single(&self) -> Option<Section> {
        let tables = self.single.tables("start and memory")?;
        let heading = if self.full_memory { "One broker, memory full" } else { "One broker" };
        let text = format!(
            "{PARTITIONS} partitions, acks=all; records per broker CPU second. The p99 of transactions is that of a whole one."
        );
        Some(self.section(heading, "single", &text, &tables))
    }

    fn three(&self) -> Option<Section> {
        let tables = self.three.tables("start and memory, all three together")?;
        let text = format!(
            "On one host, each a voter of the metadata quorum as well (Kafka: combined nodes, 512 MiB of heap each). \
             {PARTITIONS} partitions, replication factor 3, acks=all, `min.insync.replicas=2`; records per CPU second of all \
             three brokers together."
        );
        Some(self.section("Three brokers", "three", &text, &tables))
    }

    fn compaction(&self) -> Option<Section> {
        let table = table_of(&self.compaction, "compaction")?;
        let (megabytes, keys) = (self.compact_mb, self.compact_mb * 1_000);
        let text = format!(
            "One partition of {megabytes} MB in which each of {keys} keys was written twice is compacted at once, by a broker \
             that has nothing else to do."
        );
        Some(self.section(
            "Compaction",
            &format!("compact --compact-mb {megabytes}"),
            &text,
            &table,
        ))
    }

    fn connect(&self) -> Option<Section> {
        let table = table_of(&self.connect, "Connect worker")?;
        let text = format!(
            "A standalone worker copies {} lines of {} bytes into one partition, and then into another file, after a third as many \
             to warm up. Both workers use one Vltava broker. For JSON, `HoistField` makes a struct of each line.",
            self.connect_lines,
            crate::connect::LINE_BYTES
        );
        Some(self.section("Connect", "connect", &text, &table))
    }

    fn jdbc(&self) -> Option<Section> {
        let jdbc::Costs { source_rows, sink_rows, source, sink } = &self.jdbc;
        if sink.is_empty() {
            return None;
        }
        let text = format!(
            "One PostgreSQL, one Vltava broker, standalone workers with one task and the batch sizes that they ship with; rows of six \
             columns, topics of one partition. The start of the connector counts.\n\n\
             A sink writes {sink_rows} records of JSON with schemas, after twice as many to warm up. For `upsert`, half of the keys are in the \
             table already. Each table is then compared with the original.\n\n\
             The source reads {source_rows} rows, after {sink_rows} to warm up. Maven Central has no polling JDBC source, so beside it is \
             a plain loop in Java (`bench/drivers/Rows.java`): PostgreSQL's JDBC driver, 1,000 rows a fetch, Kafka's producer with \
             batches of 256 KiB. It writes the same JSON with schemas and the same Avro by code made for these columns, keeps no \
             offsets and asks no registry."
        );
        let tables = sink.table_beside("JDBC sink", "Kafka Connect 4.3.1, Debezium 3.6", "Kafka")
            + &source.table_beside("JDBC source", "plain loop", "loop");
        Some(self.section("Connect with a database", "jdbc", &text, &tables))
    }

    fn latency(&self) -> Option<Section> {
        let table = table_of(&self.latency, "latency")?;
        let text = "Three brokers as above; 1 KiB, batch 16 KiB. Each at half of the rate that it takes itself on this machine, \
                    so that the faster one carries more. The tool's resolution is 1 ms.";
        Some(self.section("Latency at half of the saturation rate", "latency", text, &table))
    }

    fn many(&self) -> Option<Section> {
        let table = table_of(&self.many, "partitions")?;
        let text = "Brokers × partitions, a replica on every broker; of all brokers together, without load.";
        Some(self.section("Many partitions", "many", text, &table))
    }

    fn failover(&self) -> Option<Section> {
        let table = table_of(&self.failover, "failover")?;
        let text = format!(
            "`kill -9` of one of three brokers that leads {} partitions, until a survivor takes a record with acks=all in \
             each. `broker.session.timeout.ms={}`, `broker.heartbeat.interval.ms={}`, the rest as shipped.",
            failover::PARTITIONS,
            failover::SESSION_MS,
            failover::HEARTBEAT_MS,
        );
        Some(self.section("Failover", "failover", &text, &table))
    }

    fn secure(&self) -> Option<Section> {
        let (text, tables) = self.secure.text_and_tables()?;
        Some(self.section("TLS, SCRAM and ACLs", "secure", &text, &tables))
    }

    fn connections(&self) -> Option<Section> {
        let table = table_of(&self.connections, "connections")?;
        Some(self.section("Connections", "connections", &crate::connections::text(), &table))
    }

    fn moves(&self) -> Option<Section> {
        let table = table_of(&self.moves, "growing and shrinking")?;
        let text = "30 partitions of equal size, no load. Three brokers become five by `POST /safety/spread`, as the operator \
             does it, then one old and one new broker are emptied by `POST /safety/evacuate`. Of 3 replicas on three brokers \
             every even placement copies the fewest; of 2 replicas a plan may copy more. Bytes are those that the brokers \
             have counted (`vltava_broker_reassignment_bytes_in_total`); the fewest are the replicas that must move until \
             all brokers have equal shares, times a partition's bytes. On the right is what \
             `kafka-reassign-partitions --generate` proposes for the same brokers at the same moment, times a partition's \
             bytes; it is not carried out. Bytes that are sent twice count twice.";
        Some(self.section("Bytes that growing and shrinking copies", "move", text, &table))
    }
}

fn table_of(figures: &Figures, heading: &str) -> Option<String> {
    (!figures.is_empty()).then(|| figures.table(heading))
}
