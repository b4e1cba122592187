//! One group.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use client::{GroupDescription, GroupMemberDescription, TopicPartition};
use health::problem::Kind;
use serde::Serialize;

use super::batch::Query as _;
use super::committed::Committed;
use super::history::{History, Sample};
use super::lag::{self, Lag};
use super::probe::Prober;
use super::transaction::Transaction;
use crate::monitor::problem::Problem;
use crate::monitor::{Observation, with_cluster};
use crate::paging::Pager;
use crate::ui::Name;
use crate::{Context, Error, Params, Result};

#[derive(Serialize)]
struct View<'a> {
    name: &'a str,
    state: &'a str,
    protocol: Option<String>,
    is_queue: bool,
    assignor: &'a str,
    coordinator: i32,
    problems: Vec<Problem>,
    lag: Lag,
    history: VecDeque<Sample>,
    members: Vec<Member<'a>>,
    rows: Vec<Partition<'a>>,
    pager: Pager,
}

#[derive(Serialize)]
struct Member<'a> {
    id: &'a str,
    instance: Option<&'a str>,
    client: &'a str,
    host: &'a str,
    partitions: usize,
}

#[derive(Serialize)]
struct Partition<'a> {
    topic: &'a str,
    partition: i32,
    committed: Option<i64>,
    offsets: Option<&'a Range<i64>>,
    records: Option<i64>,
    uncommitted: Option<i64>,
    seconds: Option<i64>,
    /// The client ID and the member ID of each consumer. Only a share group has several.
    owners: &'a [(&'a str, &'a str)],
}

pub(super) async fn page(cx: Context, Path(Name(name)): Path<Name>) -> Result<Response> {
    with_cluster(cx, |cx, cluster| render(cx, cluster, &name)).await
}

async fn render(cx: Context, cluster: Arc<Observation>, name: &str) -> Result<Response> {
    let group = describe(&cx, name).await?;
    let listing = cx.listing();
    let mut owners = BTreeMap::<_, Vec<_>>::new();
    let mut members = Vec::new();
    for member in &group.members {
        let assigned = assignment(&group, member);
        let id = &*member.member_id;
        let client = &*member.client_id;
        let instance = member.instance_id.as_deref();
        let host = member.client_host.trim_start_matches('/');
        members.push(Member { id, instance, client, host, partitions: assigned.len() });
        for partition in assigned {
            owners.entry(partition).or_default().push((client, id));
        }
    }
    let mut offsets: BTreeMap<_, _> = owners.keys().map(|id| (id.clone(), None)).collect();
    offsets.extend(Committed::single(cx.client(), name).await?);
    let mut partitions =
        lag::measure(cx.client(), &cx.state::<Prober>(), &[&offsets]).await?.concat();
    let lag = Lag::total(&partitions);
    let history = cx.state::<History>();
    history.add(name, lag, jiff::Timestamp::now());
    let problems = problems(&cx, &cluster, name, lag::oldest_transaction(&partitions)).await;

    partitions.sort_by(|a, b| {
        listing.order(match listing.column() {
            "records" => a.records().cmp(&b.records()),
            "seconds" => a.seconds().cmp(&b.seconds()),
            _ => a.log.id.cmp(&b.log.id),
        })
    });
    let pager = listing.page(&mut partitions);
    let coordinator = cx.admin().coordinator_of(name).await?;
    // Only ListGroups reports the rebalance protocol.
    let listed = super::list::coordinated_by(cx.client(), coordinator).await.unwrap_or_default();
    let rows = partitions.iter().map(|lag| Partition {
        topic: &lag.log.id.topic,
        partition: lag.log.id.partition,
        committed: lag.committed,
        offsets: lag.range.as_ref(),
        records: lag.records(),
        uncommitted: lag.uncommitted(),
        seconds: lag.seconds(),
        owners: owners.get(&lag.log.id).map_or_default(Vec::as_slice),
    });
    let view = View {
        name,
        state: &group.state,
        protocol: listed
            .into_iter()
            .find(|listed| listed.name == name)
            .map(|listed| listed.protocol),
        is_queue: group.protocol_type == "share",
        assignor: &group.protocol,
        coordinator,
        problems,
        lag,
        history: history.samples(name),
        members,
        rows: rows.collect(),
        pager,
    };
    cx.render("groups/detail.html", &view)
}

/// Returns the causes that the group's offsets do not show.
async fn problems(
    cx: &Context,
    cluster: &Observation,
    name: &str,
    transaction: Option<Transaction>,
) -> Vec<Problem> {
    let problem = |kind, cause| Problem::new(kind, name.to_owned(), cause, None);
    let mut problems = Vec::new();
    if let Some(finding) = cluster.health.group_finding(name) {
        problems.push(problem(finding.cause.into(), finding.message.clone()));
    }
    if let Some(mut transaction) = transaction.filter(Transaction::is_old) {
        transaction.find_owner(cx.client()).await;
        problems.push(problem(Kind::OpenTransaction, transaction.to_string()));
    }
    problems
}

pub(super) async fn delete(
    cx: Context,
    Path(Name(name)): Path<Name>,
    form: Params,
) -> Result<Response> {
    form.confirm(&name)?;
    require_inactive(&describe(&cx, &name).await?)?;
    cx.admin().delete_group(&name).await?;
    Ok(cx.redirect_with_notice("/groups", &format!("Deleted group {name}.")))
}

pub(super) async fn describe(cx: &Context, name: &str) -> Result<GroupDescription> {
    let group = cx.admin().describe_group(name).await?;
    if group.state == "Dead" {
        return Err(Error::not_found(format!("Group {name} does not exist.")));
    }
    Ok(group)
}

pub(super) fn require_inactive(group: &GroupDescription) -> Result<()> {
    if group.members.is_empty() {
        return Ok(());
    }
    Err(Error::conflict(format!("Group {} has active members.", group.group_id))
        .with_remedy("Stop its consumers first."))
}

fn assignment(group: &GroupDescription, member: &GroupMemberDescription) -> Vec<TopicPartition> {
    match &*group.protocol_type {
        "consumer" | "streams" | "share" => member.assigned_partitions(),
        _ => Vec::new(),
    }
}
