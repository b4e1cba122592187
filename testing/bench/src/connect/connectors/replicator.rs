//! Our replicator and MirrorMaker's connector copy a topic from one broker to another.

use anyhow::Result;
use serde_json::json;

use super::{Row, Stage, WARM_UP_SHARE, add_cpu, finish, orders};
use crate::connect::has_records;
use crate::figures::{Figures, SUBJECTS};
use crate::first;
use crate::server::{Plan, Subject as _};
use crate::wire::Wire;

pub(super) const ROW: Row = Row {
    name: "Replicator",
    records: 3_000_000,
    beside: Some(("Kafka Connect 4.3.1, MirrorMaker", "Kafka")),
    text: "`MirrorSourceConnector` in a standalone worker copies one partition of {records} \
        records of about 130 bytes between two Vltava brokers, at least once. Both workers have \
        the same configuration and warm up with a third as many records. Connector startup is \
        included.",
    measure,
};

const BYTES_CONVERTER: &str = "org.apache.kafka.connect.converters.ByteArrayConverter";

fn measure(stage: &Stage<'_>, records: u64, figures: &mut Figures) -> Result<()> {
    let mut source = stage.vltava.start(&stage.folder.join("source"), &Plan::single())?;
    first::acknowledged(&mut source)?;
    let [warm_up, counted] = [("warm-up", records / WARM_UP_SHARE), ("counted", records)];
    for (topic, records) in [warm_up, counted] {
        orders::fill(&source.bootstrap, topic, records)?;
    }
    let mut wire = Wire::connect(stage.bootstrap)?;
    for subject in 0..SUBJECTS {
        let (worker, alias) = (stage.worker(subject)?, format!("source{subject}"));
        let mut copy = |(topic, records): (&str, u64)| {
            let config = json!({
                "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector",
                "source.cluster.alias": alias,
                "source.cluster.bootstrap.servers": source.bootstrap,
                "target.cluster.alias": format!("target{subject}"),
                "target.cluster.bootstrap.servers": stage.bootstrap,
                "topics": topic,
                "replication.factor": "1",
                "offset-syncs.topic.replication.factor": "1",
                "sync.topic.acls.enabled": "false",
                "key.converter": BYTES_CONVERTER,
                "value.converter": BYTES_CONVERTER,
            });
            let copy = format!("{alias}.{topic}");
            worker.run((&copy, &config), || has_records(&mut wire, &copy, records))
        };
        copy(warm_up)?;
        add_cpu(figures, "copying", subject, copy(counted)?, records);
        finish(worker, figures, subject)?;
    }
    source.stop()
}
