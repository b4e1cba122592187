//! Lists the stages, and reads the topics, state and lag of each.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::time::Instant;

use futures_util::future::join_all;
use parking_lot::Mutex;

use super::rates::Rates;
use super::stage::{Head, Kind, Stage, State};
use crate::apps::api::{self as apps, App};
use crate::connectors::api::{self as connectors, Listed};
use crate::groups::lag::{Lag, Snapshot};
use crate::ui::segment;
use crate::{Context, Error, Result};

/// A stage of which only the listing is known.
pub(super) struct Candidate {
    pub(super) stage: Stage,
    source: Source,
}

enum Source {
    Connector(Box<Listed>),
    App(App),
    Group,
}

/// Returns the stages, and an error for each service that could not list its own.
pub(super) async fn list(cx: &Context) -> (Vec<Candidate>, Vec<Error>) {
    let (admin, connects) = (cx.admin(), cx.connects());
    let (groups, clusters) =
        tokio::join!(admin.list_groups(), join_all(connects.iter().map(connectors::list)));
    let mut all: Vec<_> = apps::list(cx).into_iter().map(|app| Candidate::app(cx, app)).collect();
    let mut errors = Vec::from_iter(groups.as_ref().err().cloned().map(Error::from));
    for cluster in clusters {
        match cluster {
            Ok(listed) => all.extend(listed.into_iter().map(Candidate::connector)),
            Err(error) => errors.push(error),
        }
    }
    let owned: HashSet<_> = all.iter().filter_map(|it| it.stage.group.clone()).collect();
    let groups = groups.into_iter().flatten();
    let consumers =
        groups.filter(|it| matches!(it.protocol_type.as_str(), "" | "consumer" | "streams"));
    all.extend(
        consumers.map(|it| it.group_id).filter(|id| !owned.contains(id)).map(Candidate::group),
    );
    errors.retain(|error| !error.is_forbidden());
    (all, errors)
}

impl Candidate {
    fn connector(listed: Listed) -> Self {
        let name = listed.connector.name.clone();
        let kind = if listed.status.kind == "sink" { Kind::Sink } else { Kind::Source };
        let group = listed.config.get("consumer.override.group.id").cloned();
        let group = (kind == Kind::Sink).then(|| group.unwrap_or(format!("connect-{name}")));
        let stage = Stage { url: listed.connector.url(), name, kind, group, ..Stage::default() };
        Self { stage, source: Source::Connector(Box::new(listed)) }
    }

    fn app(cx: &Context, app: App) -> Self {
        let resource = cx.resources().named("StreamsApp", &app.name);
        let stage = Stage {
            url: format!("/apps/{}", segment(&app.name)),
            name: app.name.clone(),
            kind: Kind::App,
            group: Some(
                resource.as_ref().map_or(app.name.as_str(), |it| it.kafka_name()).to_owned(),
            ),
            stalled: resource.and_then(|it| it.problem().map(str::to_owned)),
            ..Stage::default()
        };
        Self { stage, source: Source::App(app) }
    }

    fn group(name: String) -> Self {
        let (url, group) = (format!("/groups/{}", segment(&name)), Some(name.clone()));
        Self { stage: Stage { url, name, group, ..Stage::default() }, source: Source::Group }
    }

    /// Completes the stage. One that the user may not see becomes an empty group, which is not drawn.
    pub(super) async fn inspect(self, cx: Context, snapshot: &Snapshot) -> Stage {
        let Self { mut stage, source } = self;
        let measured = measure(&cx, snapshot, &mut stage).await;
        let described = match source {
            Source::Connector(listed) => describe_connector(&cx, &listed, &mut stage).await,
            Source::App(app) => describe_app(&cx, &app, &mut stage).await,
            Source::Group => describe_group(&cx, &mut stage).await,
        };
        match (described, measured) {
            (Err(error), _) if error.is_forbidden() => Stage { url: stage.url, ..Stage::default() },
            (Err(error), _) => Stage { state: State::Unknown(error), ..stage },
            (_, Err(error)) if stage.kind == Kind::Group => {
                Stage { state: State::Unknown(error), ..stage }
            }
            // A user may see a connector without its group. The lag is then shown as unknown.
            _ => stage,
        }
    }
}

async fn measure(cx: &Context, snapshot: &Snapshot, stage: &mut Stage) -> Result<()> {
    let Some(group) = &stage.group else { return Ok(()) };
    let partitions = snapshot.lag(cx.client(), group).await?;
    let now = Instant::now();
    for partition in &partitions {
        let lag = stage.inputs.entry(partition.log.id.topic.to_string()).or_default();
        *lag = lag.saturating_add(partition.records().unwrap_or(0));
    }
    stage.lag = Lag::total(&partitions);
    let lagging = partitions.iter().filter(|it| it.records() > Some(0) && it.seconds().is_some());
    stage.head = lagging.min_by_key(|it| Reverse(it.seconds())).and_then(|it| {
        let offset = it.range.as_ref()?.end - it.records()?;
        Some(Head { partition: it.log.id.clone(), offset, since: now })
    });
    let offsets: Vec<_> = partitions.iter().filter_map(|it| it.committed).collect();
    let rate = cx.state::<Mutex<Rates>>().lock().sample(&stage.url, &offsets, now);
    // Between two commits, a busy consumer looks the same as an idle one.
    stage.rate = rate.filter(|rate| *rate > 0.0 || stage.head.is_none());
    Ok(())
}

async fn describe_connector(cx: &Context, listed: &Listed, stage: &mut Stage) -> Result<()> {
    let Listed { connector, config, .. } = listed;
    let (status, used) = tokio::join!(connector.status(), connector.topics());
    // Topic tracking can be disabled, and lists a topic only after its first record.
    let key = if stage.kind == Kind::Sink { "topics" } else { "topic" };
    let topics = used.ok().filter(|used| !used.is_empty()).unwrap_or_else(|| {
        let configured = config.get(key).into_iter().flat_map(|list| list.split(','));
        configured.map(|topic| topic.trim().to_owned()).collect()
    });
    match stage.kind {
        Kind::Sink => topics.into_iter().for_each(|topic| stage.add_input(topic)),
        _ => stage.outputs = topics,
    }
    stage.outputs.extend(listed.dead_letter_topic().map(str::to_owned));
    // The message can quote the configuration.
    let resource = connector.resource(cx).filter(|_| !config.is_empty());
    stage.stalled = resource.and_then(|it| it.problem().map(str::to_owned));

    let status = status?;
    let failure = status.failed().find_map(|it| it.cause()).unwrap_or("A task has failed.");
    let waiting = status.tasks.iter().find_map(|task| task.message.clone());
    stage.tasks = status.tasks.len();
    stage.state = match status.state() {
        "FAILED" => State::Failed(failure.to_owned()),
        "PAUSED" | "STOPPED" => State::Paused,
        "RUNNING" => waiting.map_or(State::Running, State::Waiting),
        _ => State::Starting,
    };
    Ok(())
}

async fn describe_app(cx: &Context, app: &App, stage: &mut Stage) -> Result<()> {
    let report = app.report(cx).await?;
    let mut rate = 0.0;
    for step in &report.topology.steps {
        let Some(topic) = step.topic.clone() else { continue };
        if step.is_repartition {
            stage.inputs.remove(&topic);
        } else if step.kind == "source" {
            rate += step.records_per_second;
            stage.add_input(topic);
        } else if !stage.outputs.contains(&topic) {
            stage.outputs.push(topic);
        }
    }
    stage.rate = Some(rate);
    stage.failed_records = report.workers.iter().map(|it| it.failed).fold(0, u64::saturating_add);
    if let Some(worst) = report.workers.first() {
        stage.state = match (worst.state.as_str(), worst.message.clone()) {
            ("ERROR", message) => State::Failed(message.unwrap_or_default()),
            ("UNREACHABLE", Some(message)) => State::Unknown(Error::unavailable(message)),
            (_, Some(message)) => State::Waiting(message),
            ("RUNNING", None) => State::Running,
            (_, None) => State::Starting,
        };
    }
    Ok(())
}

async fn describe_group(cx: &Context, stage: &mut Stage) -> Result<()> {
    let group = cx.admin().describe_group(&stage.name).await?;
    for partition in group.members.iter().flat_map(|member| member.assigned_partitions()) {
        stage.add_input(partition.topic.to_string());
    }
    stage.state = match group.state.as_str() {
        // Consumers that assign partitions themselves commit without joining.
        "Empty" if group.protocol_type.is_empty() => State::Running,
        "Empty" | "Dead" => State::Empty,
        "Stable" => State::Running,
        _ => State::Starting,
    };
    Ok(())
}
