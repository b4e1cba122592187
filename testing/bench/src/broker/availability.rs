//! The time until partitions accept writes, after a start or a broker failure.

use anyhow::{Result, ensure};

use crate::harness::{Broker, Cluster, Environment, Meter, Plan, Round, Wire};

const TOPIC: &str = "availability";
const FAILOVER_PARTITIONS: u64 = 300;

pub(super) fn startup(environment: &Environment, broker: Broker) -> Result<Round> {
    let cluster = Cluster::start(environment, broker, &Plan::new(1))?;
    Wire::connect(&cluster.bootstrap)?.create_topic(TOPIC, 1)?;
    write_to_each(&cluster, 1)?;
    Meter::since_spawn(cluster.pids(), cluster.started).finish(1)
}

pub(super) fn failover(environment: &Environment, broker: Broker) -> Result<Round> {
    // With the default of 9 s, the result for Kafka would be little more than that timeout.
    let plan = Plan::new(3)
        .set("broker.session.timeout.ms", 1500)
        .set("broker.heartbeat.interval.ms", 250);
    let mut cluster = Cluster::start(environment, broker, &plan)?;
    let partitions = environment.scaled(FAILOVER_PARTITIONS);
    let mut wire = Wire::connect(&cluster.bootstrap)?;
    wire.create_topic(TOPIC, partitions as i32)?;
    write_to_each(&cluster, partitions as i32)?;

    let victim = usize::try_from(wire.active_controller()? - 1)?;
    cluster.nodes.remove(victim);
    let process = cluster.processes.remove(victim);
    let meter = Meter::start(cluster.pids())?;
    process.kill();
    write_to_each(&cluster, partitions as i32)?;
    meter.finish(partitions)
}

/// Retries on all brokers until each partition has acknowledged a record.
fn write_to_each(cluster: &Cluster, partitions: i32) -> Result<()> {
    let wires = cluster.nodes.iter().map(|node| Wire::connect(&node.address));
    let mut wires = wires.collect::<Result<Vec<_>>>()?;
    let mut pending: Vec<i32> = (0..partitions).collect();
    cluster.processes[0].until("partition leaders", || {
        for wire in &mut wires {
            if !pending.is_empty() {
                let acknowledged = wire.produce(TOPIC, &pending)?;
                pending.retain(|partition| !acknowledged.contains(partition));
            }
        }
        ensure!(pending.is_empty(), "{} partitions reject writes", pending.len());
        Ok(())
    })
}
