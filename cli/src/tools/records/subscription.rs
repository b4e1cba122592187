//! A consumer configured from properties, which follows a topic or a pattern.

use std::time::{Duration, Instant};

use anyhow::bail;
use clap::Args;
use client::{Admin, Consumer, ConsumerConfig, ConsumerRecord, TopicPartition, TopicQuery};
use connect::runtime::client_settings::set_consumer;

use crate::tools::pattern::TopicPattern;
use crate::tools::print;
use crate::tools::settings::Settings;

const POLL_TIMEOUT: Duration = Duration::from_millis(100);
const PATTERN_REFRESH_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
#[group(required = true, multiple = false)]
pub(super) struct Topics {
    /// Topic to read
    #[arg(long)]
    pub(super) topic: Option<String>,
    /// Regular expression for the topics to read
    #[arg(long, visible_alias = "whitelist", value_name = "REGEX")]
    include: Option<String>,
}

pub(super) struct Subscription {
    pub(super) consumer: Consumer,
    pub(super) admin: Admin,
    /// The named topic, until the first poll subscribes to it.
    pending_topic: Option<String>,
    create_topic: bool,
    pattern: Option<TopicPattern>,
    exclude_internal: bool,
    matched: Vec<String>,
    next_refresh: Instant,
}

impl Subscription {
    pub(super) fn new(
        topics: &Topics,
        mut settings: Settings,
        client_id: &str,
    ) -> anyhow::Result<Self> {
        let client = settings.client(client_id)?;
        let commit_interval_ms = settings.parse("auto.commit.interval.ms")?.unwrap_or(5000);
        let mut config = ConsumerConfig {
            group_id: settings.take("group.id"),
            group_instance_id: settings.take("group.instance.id"),
            auto_commit_interval_ms: settings
                .parse("enable.auto.commit")?
                .unwrap_or(true)
                .then_some(commit_interval_ms),
            check_crcs: settings.parse("check.crcs")?.unwrap_or(true),
            ..ConsumerConfig::default()
        };
        settings.apply(|key, value| set_consumer(&mut config, key, value))?;
        let mut consumer = match settings.take_or("group.protocol", "classic").to_lowercase().trim()
        {
            "classic" => Consumer::classic(&client, config),
            "consumer" => Consumer::assigned_by_coordinator(&client, config),
            other => bail!("invalid value '{other}' for group.protocol; use classic or consumer"),
        };
        if let Some(strategy) = settings.take("partition.assignment.strategy") {
            consumer = consumer.with_strategy(strategy.parse()?);
        }
        let subscription = Self {
            consumer,
            admin: client.admin(),
            pending_topic: topics.topic.clone(),
            create_topic: settings.parse("allow.auto.create.topics")?.unwrap_or(true),
            pattern: topics.include.as_deref().map(TopicPattern::new).transpose()?,
            exclude_internal: settings.parse("exclude.internal.topics")?.unwrap_or(true),
            matched: Vec::new(),
            next_refresh: Instant::now(),
        };
        settings.finish()?;
        Ok(subscription)
    }

    /// Reads one partition of the topic, instead of joining a group.
    pub(super) fn assign(&mut self, partition: i32, offset: Option<i64>) -> anyhow::Result<()> {
        let id = TopicPartition::new(self.pending_topic.take().unwrap_or_default(), partition);
        self.consumer.assign(vec![id.clone()]);
        Ok(offset.map_or(Ok(()), |offset| self.consumer.seek(&id, offset))?)
    }

    pub(super) async fn poll(&mut self) -> anyhow::Result<Vec<ConsumerRecord>> {
        if let Some(topic) = self.pending_topic.clone() {
            self.check_topic(&topic).await?;
            self.consumer.subscribe(vec![topic])?;
            self.pending_topic = None;
        }
        if let Some(pattern) = &self.pattern
            && Instant::now() >= self.next_refresh
        {
            match pattern.names(&self.admin, self.exclude_internal).await {
                Ok(names) if names == self.matched => {}
                Ok(names) => {
                    self.consumer.subscribe(names.clone())?;
                    self.matched = names;
                }
                Err(error) if self.matched.is_empty() => return Err(error),
                Err(error) => tracing::warn!("cannot look for new topics: {error:#}"),
            }
            self.next_refresh = Instant::now() + PATTERN_REFRESH_INTERVAL;
        }
        // Offsets are committed automatically, so rebalances need no handling.
        self.consumer.take_rebalance_events();
        Ok(self.consumer.poll(POLL_TIMEOUT).await?)
    }

    /// Checks access to the topic. As with the Java consumer, the broker may create it.
    async fn check_topic(&self, topic: &str) -> anyhow::Result<()> {
        let query = TopicQuery::by_names([topic]).allow_auto_creation(self.create_topic);
        for error in
            self.admin.query_topics(query).await?.into_iter().filter_map(|topic| topic.error)
        {
            if !error.code.is_retriable() {
                return Err(error.into());
            }
            print::notice(&format!("warning: waiting for topic '{topic}' to be created"));
        }
        Ok(())
    }
}
