//! The operator, the chart and the examples on a real cluster: three nodes, made for the test and
//! removed after it, whatever comes out.

use anyhow::Result;

use crate::cluster::Cluster;

const CLUSTER_NAME: &str = "vltava-test";

pub(crate) fn run(keep: bool) -> Result<()> {
    let cluster = Cluster::named(CLUSTER_NAME)?;
    let result = test(&cluster);
    if keep {
        println!(
            "the cluster is left running; remove it by `cargo xtask cluster down --name {CLUSTER_NAME}`"
        );
        return result;
    }
    let removed = cluster.down();
    result.and(removed)
}

fn test(cluster: &Cluster) -> Result<()> {
    cluster.up()?;
    let image = cluster.load()?;
    crate::kubernetes::e2e(false, &[], &cluster.environment(&image)?)
}
