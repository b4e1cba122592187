//! `examples/lake` writes each order once on Kubernetes, despite a killed worker and broker.

use std::net::SocketAddr;

use anyhow::Result;
use e2e::kubectl::Namespace;
use e2e::lake::{Lake, command_in_manual};
use e2e::link::Link;
use e2e::node;
use e2e::postgres::Postgres;

use crate::operator;
use crate::orders::{kill, kubectl, service};

const COMMANDS: [&str; 2] = [
    "kubectl create secret generic lake --from-literal=postgres=example --from-literal=s3=testtest",
    "kubectl apply -k examples/lake",
];

#[test]
fn writes_each_order_once_to_its_daily_partition_despite_kills() -> Result<()> {
    operator::installed()?;
    let host = node::connect_pods_to_host()?;
    let lake = Lake::set_up(Postgres::start_also_on(host)?)?;
    let store = Link::on(host, lake.s3.address())?;
    Namespace::run("lake", |namespace| {
        namespace.apply(&service("postgres", 5432, SocketAddr::new(host, lake.postgres.port())))?;
        namespace.apply(&service("s3", 8333, store.address()))?;
        for command in COMMANDS {
            kubectl(namespace, &command_in_manual(command)?)?;
        }
        namespace.wait_until_ready()?;
        lake.check_first_orders()?;
        for component in ["connect", "broker"] {
            lake.insert()?;
            kill(namespace, component, || lake.insert())?;
            lake.until_equal()?;
        }
        namespace.wait_until_ready()
    })
}
