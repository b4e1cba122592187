//! `kafka-groups`.

use std::process::ExitCode;

use clap::Args;
use client::Admin;

use super::list;
use crate::escape;
use crate::tools::cluster::BrokerOptions;
use crate::tools::print::{self, outln};

const TYPES: [&str; 4] = ["Classic", "Consumer", "Share", "Streams"];
const FILTERS: [&str; 2] = ["group_type", "protocol"];

/// Kafka's tool to list groups of all types
#[derive(Debug, Args)]
pub(crate) struct Options {
    #[command(flatten)]
    brokers: BrokerOptions,
    /// List groups
    #[arg(long = "list", required = true)]
    _list: bool,
    /// Only groups of this type
    #[arg(long, value_name = "TYPE", value_parser = TYPES, ignore_case = true)]
    group_type: Option<String>,
    /// Only groups with this protocol type, such as connect
    #[arg(long)]
    protocol: Option<String>,
    /// Only consumer groups, including classic ones
    #[arg(long, group = "kind", conflicts_with_all = FILTERS)]
    consumer: bool,
    /// Only share groups
    #[arg(long, group = "kind", conflicts_with_all = FILTERS)]
    share: bool,
    /// Only streams groups
    #[arg(long, group = "kind", conflicts_with_all = FILTERS)]
    streams: bool,
}

impl Options {
    fn selects(&self, group_type: &str, protocol: &str) -> bool {
        self.group_type.as_ref().is_none_or(|filter| filter.eq_ignore_ascii_case(group_type))
            && self.protocol.as_ref().is_none_or(|filter| filter == protocol)
            && (!self.consumer || matches!(protocol, "" | "consumer"))
            && (!self.share || group_type == "Share")
            && (!self.streams || group_type == "Streams")
    }
}

pub(crate) async fn run(options: &Options) -> anyhow::Result<ExitCode> {
    let result = print_list(&options.brokers.admin()?, options).await;
    print::outcome("Error while executing groups command : ", result)
}

async fn print_list(admin: &Admin, options: &Options) -> anyhow::Result<()> {
    let mut rows = Vec::new();
    for (id, group) in list::fetch_all(admin).await? {
        let known = TYPES.into_iter().find(|name| name.eq_ignore_ascii_case(&group.group_type));
        let group_type = known.unwrap_or_default();
        if options.selects(group_type, &group.protocol_type) {
            let cells = [id.as_str(), group_type, group.protocol_type.as_str()];
            rows.push(cells.map(|cell| escape::line(cell).into_owned()));
        }
    }
    let width = rows.iter().flatten().map(|cell| cell.chars().count()).fold(20, usize::max);
    // Formatting panics with a larger width.
    let width = width.min(u16::MAX.into());
    outln!("{:width$} {:width$} {:width$}", "GROUP", "TYPE", "PROTOCOL")?;
    rows.iter()
        .try_for_each(|[id, kind, protocol]| outln!("{id:width$} {kind:width$} {protocol:width$} "))
}
