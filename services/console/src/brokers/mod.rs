//! Brokers: their disks, traffic, configuration, reassignments, archive, and whether each is safe to stop.
//!
//! A part that the cluster does not support, or denies to the user, is shown as unknown.

pub(crate) mod archive;
mod cluster;
mod config;
pub(crate) mod disks;
mod reassignments;
pub(crate) mod standby;
pub(crate) mod traffic;

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::response::Response;
use axum::routing::get;
use health::cluster::{Subject, TopicHealth};
use jiff::Timestamp;
use serde::Serialize;

use crate::monitor::problem::Problem;
use crate::monitor::{Observation, with_cluster};
use crate::paging::Pager;
use crate::{Context, Error, Result, Section, files};
use archive::Archive;
use cluster::{Broker, Cluster};
use reassignments::Reassignment;
use standby::Standby;
use traffic::Traffic;

pub(crate) const SECTION: Section = Section {
    routes,
    files: files![
        "brokers/archive.html",
        "brokers/config.html",
        "brokers/standby.html",
        "brokers/traffic.html",
        "brokers/detail.html",
        "brokers/list.html",
        "brokers/parts.html"
    ],
};

fn routes() -> Router {
    Router::new()
        .route("/brokers", get(|cx: Context| with_cluster(cx, list)))
        .route("/brokers/{id}", get(detail))
        .route("/brokers/{id}/config", get(config::page))
}

#[derive(Serialize)]
struct ListView<'a> {
    cluster_id: Option<&'a str>,
    brokers: Vec<Broker>,
    partitions: usize,
    replication: TopicHealth,
    problems: Vec<Problem>,
    traffic: Traffic,
    archive: Option<Archive>,
    standby: Option<Standby>,
    reassignments: Vec<Reassignment>,
    reassignment_error: Option<Error>,
    pager: Pager,
}

async fn list(cx: Context, observed: Arc<Observation>) -> Result<Response> {
    let cluster = Cluster::describe(cx.client(), Arc::clone(&observed)).await?;
    let ids = cluster.broker_ids();
    let (traffic, status) = tokio::join!(
        Traffic::of_brokers(cx.client(), &observed, &ids),
        archive::read_status(cx.client(), &observed)
    );
    let status = status.ok().flatten();
    let now = Timestamp::now();
    let (mut reassignments, reassignment_error) =
        match reassignments::list(cx.client(), &cluster).await {
            Ok(found) => (found, None),
            Err(error) => (Vec::new(), Some(error)),
        };
    let partitions = cluster.partitions();
    let view = ListView {
        cluster_id: observed.cluster_id.as_deref(),
        brokers: ids.into_iter().map(|id| cluster.broker(id)).collect(),
        partitions: partitions.len(),
        problems: observed.health.diagnose(&partitions).into_iter().map(Problem::from).collect(),
        replication: observed.health.topic_health(partitions),
        traffic,
        standby: Standby::new(&observed.health, status.as_ref(), now),
        archive: status.and_then(|status| Archive::new(status, now)),
        pager: cx.listing().page(&mut reassignments),
        reassignments,
        reassignment_error,
    };
    cx.render("brokers/list.html", &view)
}

#[derive(Serialize)]
struct DetailView {
    #[serde(flatten)]
    broker: Broker,
    problems: Vec<Problem>,
    traffic: Traffic,
}

async fn detail(cx: Context, Path(id): Path<i32>) -> Result<Response> {
    with_cluster(cx, |cx, observed| render_detail(cx, observed, id)).await
}

async fn render_detail(cx: Context, observed: Arc<Observation>, id: i32) -> Result<Response> {
    let cluster = Cluster::describe(cx.client(), Arc::clone(&observed)).await?;
    if !cluster.broker_ids().contains(&id) {
        return Err(Error::not_found(format!("The cluster has no broker {id}.")));
    }
    let traffic = Traffic::of_brokers(cx.client(), &observed, &[id]).await;
    let mut causes = observed.diagnose(&cluster.topics);
    causes.retain(|cause| [Subject::Quorum, Subject::Broker(id)].contains(&cause.subject));
    let problems = causes.into_iter().map(Problem::from).collect();
    cx.render("brokers/detail.html", &DetailView { broker: cluster.broker(id), problems, traffic })
}
