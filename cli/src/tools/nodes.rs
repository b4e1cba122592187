//! `kafka-cluster`.

use std::process::ExitCode;

use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use client::ApiError;
use protocol::messages::UnregisterBrokerRequest;

use super::cluster::{Cluster, ClusterOptions, endpoints};
use super::print::Width::Fixed;
use super::print::{self, outln};

/// Kafka's tool to show the cluster's id and nodes, and to unregister a broker
#[derive(Debug, Args)]
#[command(mut_arg("bootstrap_server", |option| option.global(true).short('b')))]
#[command(mut_arg("bootstrap_controller", |option| option.global(true).short('C')))]
#[command(mut_arg("command_config", |option| option.global(true).short('c').visible_alias("config")))]
pub(crate) struct Options {
    #[command(flatten)]
    cluster: ClusterOptions,
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print the cluster id
    ClusterId,
    /// Remove the registration of a broker that has left permanently
    Unregister {
        /// Broker id
        #[arg(long, short, value_name = "N")]
        id: i32,
    },
    /// List the brokers or, with --bootstrap-controller, the controllers
    ListEndpoints {
        /// Also list registered brokers that are offline
        #[arg(long)]
        include_fenced_brokers: bool,
    },
}

pub(super) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let cluster = options.cluster.connect().await?;
    match options.action {
        Action::ClusterId => {
            let id = cluster.describe().await?.cluster_id.context("the cluster reports no id")?;
            outln!("Cluster ID: {id}")?;
        }
        Action::Unregister { id } => {
            let response =
                cluster.request(None, &UnregisterBrokerRequest { broker_id: id }).await?;
            ApiError::check_with(response.error_code, response.error_message.as_ref())
                .with_context(|| format!("cannot unregister broker {id}"))?;
            outln!("Broker {id} is no longer registered.")?;
        }
        Action::ListEndpoints { include_fenced_brokers } => {
            list(&cluster, include_fenced_brokers).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn list(cluster: &Cluster, include_fenced_brokers: bool) -> anyhow::Result<()> {
    let is_controllers = cluster.is_controllers();
    ensure!(
        !(is_controllers && include_fenced_brokers),
        "--include-fenced-brokers requires --bootstrap-server"
    );
    let mut nodes =
        endpoints(&cluster.admin, is_controllers, include_fenced_brokers).await?.brokers;
    nodes.sort_by_key(|node| node.broker_id);
    let host_width = nodes.iter().map(|node| node.host.len()).max();
    let rack_width = nodes.iter().filter_map(|node| node.rack.as_deref()).map(str::len).max();
    let columns = [
        ("ID", Fixed(10)),
        ("HOST", Fixed(host_width.unwrap_or(100))),
        ("PORT", Fixed(10)),
        ("RACK", Fixed(rack_width.unwrap_or(10))),
        ("STATE", Fixed(10).only_if(!is_controllers)),
        ("ENDPOINT_TYPE", Fixed(15)),
    ];
    let rows = nodes.iter().map(|node| {
        [
            node.broker_id.to_string(),
            node.host.to_string(),
            node.port.to_string(),
            node.rack.as_deref().unwrap_or("null").to_owned(),
            if node.is_fenced { "fenced" } else { "unfenced" }.to_owned(),
            if is_controllers { "controller" } else { "broker" }.to_owned(),
        ]
    });
    print::table(columns, &Vec::from_iter(rows), " ")
}
