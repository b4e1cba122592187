//! The home page: a live graph of topics and of the stages that read and write them.

mod diagnosis;
mod inspect;
mod rates;
mod stage;
mod status;
mod survey;
mod view;

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Instant;

use axum::Router;
use axum::response::Response;
use axum::routing::get;
use client::{Isolation, OffsetSpec};
use futures_util::{StreamExt as _, stream};
use health::problem::Kind;
use health::stage::Role;
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::IgnoredAny;

use self::inspect::{Candidate, Snapshot};
use self::rates::Rates;
use self::stage::Stage;
use self::status::{Findings, Status};
use self::survey::Survey;
use self::view::{Edge, StageNode, TopicNode};
use crate::brokers::standby::Standby;
use crate::monitor::problem::Problem;
use crate::monitor::{Observation, canary, with_cluster};
use crate::topics::metadata::{self, Topic};
use crate::{Context, Error, Result, Section, files};

pub(crate) const SECTION: Section =
    Section { routes, files: files!["pipeline/home.html", "pipeline/home.css"] };

const CONCURRENT_INSPECTIONS: usize = 8;
const MAX_TOPICS_PER_SIDE: usize = 6;
const MAX_OTHER_TOPICS: usize = 8;

fn routes() -> Router {
    Router::new().route("/", get(|cx: Context| with_cluster(cx, home)))
}

#[derive(Serialize)]
struct Home<'a> {
    stages: Vec<StageNode<'a>>,
    topics: Vec<TopicNode<'a>>,
    edges: Vec<Edge<'a>>,
    /// Topics that no stage in the graph uses.
    other_topics: Vec<TopicNode<'a>>,
    status: Status,
    standby: Option<Standby>,
    errors: Vec<Error>,
    topic_count: usize,
    stage_count: usize,
    max_lag_seconds: Option<i64>,
}

/// The stages to draw, and what else their inspection found.
#[derive(Default)]
struct Inspection {
    stages: Vec<Stage>,
    stage_count: usize,
    /// The problems of resources and services that have no stage.
    other_problems: Vec<Problem>,
    errors: Vec<Error>,
}

async fn home(cx: Context, cluster: Arc<Observation>) -> Result<Response> {
    let (all_topics, mut inspection, registry, standby) = tokio::join!(
        metadata::topics(cx.client(), None),
        inspect_stages(&cx, &cluster),
        check_registry(&cx, &cluster),
        Standby::describe(cx.client(), &cluster)
    );
    inspection.other_problems.extend(registry);
    let mut all_topics = all_topics?;
    cluster.refine(cx.client(), &mut all_topics).await;
    let writes = canary::unconfirmed_writes(cx.client(), &all_topics, jiff::Timestamp::now()).await;
    let unknown = writes.into_iter().chain(standby.as_ref().and_then(Standby::pending_check));
    let status = status(&cx, &cluster, &all_topics, &inspection, unknown.collect());

    let Inspection { mut stages, stage_count, errors, .. } = inspection;
    let filter = cx.listing();
    for stage in &mut stages {
        stage.limit_topics(MAX_TOPICS_PER_SIDE, &|topic| filter.matches(topic));
    }
    let used: HashSet<_> = stages.iter().flat_map(Stage::topics).map(String::as_str).collect();
    let (drawn, mut others): (Vec<_>, Vec<_>) =
        all_topics.iter().partition(|topic| used.contains(&*topic.name));
    others.retain(|topic| filter.matches(&topic.name) && !is_auxiliary(topic));
    others.truncate(MAX_OTHER_TOPICS);
    let (topics, other_topics) =
        tokio::join!(measure(&cx, &cluster, &drawn), measure(&cx, &cluster, &others));

    let now = Instant::now();
    let home = Home {
        edges: stages.iter().flat_map(|stage| view::edges(stage, &topics, now)).collect(),
        stages: stages.iter().map(|stage| StageNode::new(stage, now)).collect(),
        topics,
        other_topics,
        status,
        standby,
        errors,
        topic_count: all_topics.iter().filter(|topic| !is_auxiliary(topic)).count(),
        stage_count,
        max_lag_seconds: stages.iter().filter_map(|stage| stage.lag.seconds).max(),
    };
    cx.render("pipeline/home.html", &home)
}

fn status(
    cx: &Context,
    cluster: &Observation,
    topics: &[Topic],
    inspection: &Inspection,
    unknown: Vec<String>,
) -> Status {
    let survey = cx.state::<Mutex<Survey>>();
    let survey = survey.lock();
    let mut findings = Findings {
        causes: cluster.diagnose(topics),
        other_problems: inspection.other_problems.clone(),
        unknown: unknown.into_iter().chain(cluster.health.pending_checks()).collect(),
        skipped: cluster.skipped_checks(),
        ..Findings::default()
    };
    if cluster.health.all_respond() {
        findings.stages = survey.relevant(&inspection.stages, &cx.listing());
    } else {
        findings.unknown.push("Connectors, apps and groups, until the brokers recover.".to_owned());
    }
    if !inspection.errors.is_empty() {
        findings.unknown.push("The connectors or groups that could not be listed.".to_owned());
    }
    if let count @ 1.. = inspection.stage_count.saturating_sub(survey.inspected()) {
        findings.unknown.push(format!("{count} of the connectors, apps and groups, so far."));
    }
    findings.into()
}

async fn inspect_stages(cx: &Context, cluster: &Observation) -> Inspection {
    // A standby has no coordinators, and its workers wait for the promotion.
    if cluster.health.is_standby() {
        *cx.state::<Mutex<Survey>>().lock() = Survey::default();
        return Inspection::default();
    }
    // Until a failed broker is fenced, the requests for its groups and partitions would hang.
    if !cluster.health.all_respond() {
        let stages = cx.state::<Mutex<Survey>>().lock().outline(&cx.listing(), Instant::now());
        return Inspection { stages, ..Inspection::default() };
    }
    let (candidates, errors) = inspect::list(cx).await;
    Inspection {
        stage_count: candidates.len(),
        other_problems: stalled_resources(cx, &candidates),
        stages: stages_to_draw(cx, cluster, candidates).await,
        errors,
    }
}

async fn stages_to_draw(
    cx: &Context,
    cluster: &Observation,
    mut candidates: Vec<Candidate>,
) -> Vec<Stage> {
    let survey = cx.state::<Mutex<Survey>>();
    let filter = cx.listing();
    let listed = candidates.iter().map(|candidate| &candidate.stage).collect();
    let due = survey.lock().plan(listed, &filter, Instant::now());
    candidates.retain(|candidate| due.contains(&candidate.stage.url));
    let snapshot = Snapshot::fetch(cx, &candidates).await;
    let inspections: Vec<_> =
        candidates.into_iter().map(|it| it.inspect(cx.clone(), &snapshot)).collect();
    let mut stages: Vec<_> =
        stream::iter(inspections).buffer_unordered(CONCURRENT_INSPECTIONS).collect().await;

    let now = Instant::now();
    for stage in &mut stages {
        let finding = stage.group.as_ref().and_then(|group| cluster.health.group_finding(group));
        stage.finding = finding.cloned();
        survey.lock().record(stage, &filter, now);
    }
    survey::select(stages.iter().collect(), &filter, now).into_iter().cloned().collect()
}

async fn measure<'a>(
    cx: &Context,
    cluster: &Observation,
    topics: &[&'a Topic],
) -> Vec<TopicNode<'a>> {
    let logs: Vec<_> = topics.iter().flat_map(|topic| topic.logs()).collect();
    let ends =
        metadata::offsets(cx.client(), &logs, OffsetSpec::Latest, Isolation::ReadUncommitted).await;
    let rates = cx.state::<Mutex<Rates>>();
    let now = Instant::now();
    let nodes = topics.iter().map(|&topic| {
        let offsets: Vec<_> =
            topic.logs().iter().filter_map(|log| ends.get(&log.id).copied()).collect();
        TopicNode {
            name: &topic.name,
            partitions: topic.partitions.len(),
            rate: rates.lock().sample(&topic.name, &offsets, now),
            status: cluster.topic_health(topic),
        }
    });
    nodes.collect()
}

/// Reports a schema registry that does not respond. Rejecting the user counts as a response.
async fn check_registry(cx: &Context, cluster: &Observation) -> Option<Problem> {
    if cluster.health.is_standby() {
        return None;
    }
    let error = cx.registry()?.get::<IgnoredAny>(&["schemas", "types"], &[]).await.err()?;
    let subject = "Schema registry".to_owned();
    let url = Some("/schemas".to_owned());
    let is_down = error.status.is_server_error();
    is_down.then(|| Problem::new(Kind::Unreachable, subject, error.message, url))
}

/// Reports the stalled resources that have no stage. No ACL covers an object that was never created,
/// so a console with logins omits them.
fn stalled_resources(cx: &Context, candidates: &[Candidate]) -> Vec<Problem> {
    if cx.has_login() {
        return Vec::new();
    }
    let filter = cx.listing();
    let problems = cx.resources().all().into_iter().filter_map(|resource| {
        if !filter.matches(resource.name()) {
            return None;
        }
        let cause = resource.problem()?;
        let is_named = |name: &str| name == resource.name() || resource.manages(name);
        let mut same_name = candidates.iter().filter(|it| is_named(&it.stage.name));
        let has_stage = same_name.any(|it| {
            matches!(
                (resource.kind(), it.stage.role),
                ("StreamsApp", Role::App) | ("Connector", Role::Source | Role::Sink)
            )
        });
        (!has_stage).then(|| {
            Problem::new(Kind::InvalidManifest, format!("{resource:?}"), cause.to_owned(), None)
        })
    });
    problems.collect()
}

/// Returns whether a topic, by the usual naming, holds a component's state instead of user data.
fn is_auxiliary(topic: &Topic) -> bool {
    let ends_with = |suffixes: &[&str]| suffixes.iter().any(|suffix| topic.name.ends_with(suffix));
    topic.name.starts_with('_')
        || ends_with(&["-changelog", "-repartition", "-dead-letters"])
        || topic.name.contains("connect") && ends_with(&["-configs", "-offsets", "-status"])
}
