//! One round: reads the offsets of the source's groups and the offset syncs, and commits translated
//! offsets on the target.

use client::Admin;
use connect_api::ConnectorContext;
use connect_api::config::ConfigProblem;
use futures_util::{StreamExt, stream};
use tokio::time::Instant;

use super::Settings;
use super::requests::{commit, offsets, others, topics};
use super::translation::{Translation, Translator};
use crate::error::{ClusterError, ErrorContext};
use crate::offsets::SyncLog;

/// Groups that are worked on at a time.
const CONCURRENCY: usize = 16;

pub(super) struct Outcome {
    pub(super) translation: Translation,
    /// When the offsets were read (epoch ms), if the target group would resume at or after them.
    pub(super) committed_as_of: Option<i64>,
}

pub(super) struct Checkpointer {
    pub(super) settings: Settings,
    source: Admin,
    target: Admin,
    own: SyncLog,
    reverse: SyncLog,
    groups: Option<(Instant, Vec<String>)>,
}

impl Checkpointer {
    pub(super) fn new(
        settings: Settings,
        context: &ConnectorContext,
    ) -> Result<Checkpointer, ConfigProblem> {
        let (source, target) = (settings.source.client(context)?, settings.target.client(context)?);
        Ok(Checkpointer {
            own: SyncLog::for_flow(&settings.flow, &source, &target),
            reverse: SyncLog::for_reverse_flow(&settings.flow, &source, &target),
            settings,
            source: source.admin(),
            target: target.admin(),
            groups: None,
        })
    }

    /// Why no offset can be translated, after a round.
    pub(super) fn untranslatable_reason(&self) -> Option<String> {
        let side = self.settings.flow.syncs_cluster("source", "target");
        let is_empty = self.own.syncs.is_empty() && self.reverse.syncs.is_empty();
        is_empty.then(|| format!("waits for offset syncs in {} on the {side}", self.own.topic()))
    }

    pub(super) async fn next(
        &mut self,
    ) -> Result<Vec<(String, Result<Outcome, ClusterError>)>, ClusterError> {
        let groups = self.groups().await?;
        let source = topics(&self.source).await.context("list the source's topics")?;
        let target = topics(&self.target).await.context("list the target's topics")?;
        self.own.catch_up().await?;
        self.reverse.catch_up().await?;
        let others = others(&self.target, &target, &self.settings.flow, &self.own).await;
        let translator = Translator {
            flow: &self.settings.flow,
            filter: &self.settings.topics,
            source: &source,
            target: &target,
            own: &self.own.syncs,
            reverse: &self.reverse.syncs,
            others: &others,
        };
        let each: Vec<_> = groups.into_iter().map(|group| self.named(group, &translator)).collect();
        Ok(stream::iter(each).buffered(CONCURRENCY).collect().await)
    }

    async fn groups(&mut self) -> Result<Vec<String>, ClusterError> {
        let is_fresh = |listed: &Instant| {
            self.settings.groups_interval.is_none_or(|item| listed.elapsed() < item)
        };
        if let Some((_, groups)) = self.groups.as_ref().filter(|(listed, _)| is_fresh(listed)) {
            return Ok(groups.clone());
        }
        let listed = self.source.list_groups().await.context("list the source's groups")?;
        let readers =
            listed.into_iter().filter(|item| !matches!(&*item.protocol_type, "connect" | "share"));
        let groups: Vec<String> = readers
            .map(|item| item.group_id)
            .filter(|item| self.settings.groups.accepts(item))
            .collect();
        self.groups = Some((Instant::now(), groups.clone()));
        Ok(groups)
    }

    async fn named(
        &self,
        group: String,
        translator: &Translator<'_>,
    ) -> (String, Result<Outcome, ClusterError>) {
        let outcome = self.translate(&group, translator).await;
        (group, outcome)
    }

    async fn translate(
        &self,
        group: &str,
        translator: &Translator<'_>,
    ) -> Result<Outcome, ClusterError> {
        let read_ms = crate::now_ms();
        let committed = offsets(&self.source, group).await;
        let mut translation = translator
            .translate(&committed.context(format!("read the offsets of the group {group}"))?);
        let commits =
            |item: &Translation| self.settings.commits_offsets && !item.positions.is_empty();
        if !commits(&translation) && translation.others.is_empty() {
            return Ok(Outcome { translation, committed_as_of: None });
        }
        let present = offsets(&self.target, group).await;
        let present =
            present.context(format!("read the offsets of the group {group} on the target"))?;
        translation.remove_unsafe(&present);
        let mut committed_as_of = None;
        if commits(&translation) {
            let is_committed = commit(&self.target, group, &translation, &present).await;
            let is_committed = is_committed
                .context(format!("commit offsets of the group {group} on the target"))?;
            committed_as_of = is_committed.then_some(read_ms);
        }
        Ok(Outcome { translation, committed_as_of })
    }
}
