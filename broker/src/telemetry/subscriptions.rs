//! Matches clients against the `client-metrics` config resources.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Uuid;
use quorum::image::ConfigMap;
use regex::Regex;
use ring::digest::{SHA256, digest};

use crate::config::list_items;
use crate::re2;
use crate::session::RequestContext;

/// Kafka's default. It is also how often a client without a subscription asks again.
const DEFAULT_INTERVAL_MS: i32 = 300_000;
const ALL_METRICS: &str = "*";

/// The metrics that a client must push.
#[derive(Debug)]
pub(crate) struct Subscription {
    pub(crate) prefixes: BTreeSet<String>,
    pub(crate) interval_ms: i32,
}

impl Subscription {
    /// Returns an id that is the same on every broker.
    pub(crate) fn id(&self) -> i32 {
        let interval = self.interval_ms.to_string();
        let text = self.prefixes.iter().fold(interval, |text, prefix| text + "," + prefix.as_str());
        let hash = digest(&SHA256, text.as_bytes());
        hash.as_ref().first_chunk().map_or(0, |bytes| i32::from_be_bytes(*bytes))
    }

    pub(super) fn includes(&self, metric: &str) -> bool {
        self.prefixes.iter().any(|prefix| prefix == ALL_METRICS || metric.starts_with(prefix))
    }
}

/// A subscription for the clients that match all of its selectors.
#[derive(Debug)]
struct Rule {
    selectors: Vec<(String, Regex)>,
    subscription: Subscription,
}

impl Rule {
    fn parse(configs: &ConfigMap) -> Option<Self> {
        let value = |key: &str| configs.get(key).map_or("", String::as_str);
        let selectors = list_items(value("match")).map(|item| {
            let (selector, pattern) = item.split_once('=')?;
            Some((selector.trim().to_owned(), re2::compile(pattern.trim()).ok()?))
        });
        let subscription = Subscription {
            prefixes: list_items(value("metrics")).map(str::to_owned).collect(),
            interval_ms: value("interval.ms").trim().parse().unwrap_or(DEFAULT_INTERVAL_MS),
        };
        Some(Self { selectors: selectors.collect::<Option<_>>()?, subscription })
    }
}

#[derive(Debug, Default)]
pub(super) struct Subscriptions {
    /// The configs from which `rules` were compiled.
    configs: BTreeMap<String, ConfigMap>,
    rules: Vec<Rule>,
}

impl Subscriptions {
    pub(super) fn update(&mut self, configs: &BTreeMap<String, ConfigMap>) {
        if self.configs == *configs {
            return;
        }
        self.configs.clone_from(configs);
        self.rules.clear();
        for (name, configs) in configs {
            match Rule::parse(configs) {
                Some(rule) => self.rules.push(rule),
                // Earlier releases did not validate the expressions.
                None => tracing::warn!(
                    name,
                    "ignoring a client metrics subscription; correct the expressions in its `match`"
                ),
            }
        }
    }

    pub(super) fn for_client(&self, instance_id: Uuid, ctx: &RequestContext) -> Subscription {
        let matches = |(selector, pattern): &(String, Regex)| {
            attribute(selector, instance_id, ctx).is_some_and(|value| pattern.is_match(&value))
        };
        let mut union =
            Subscription { prefixes: BTreeSet::new(), interval_ms: DEFAULT_INTERVAL_MS };
        // This version aborts its process if it implements none of the requested metrics. Bindings append
        // its number to their own.
        if ctx.identity.software.get().is_some_and(|it| {
            (it.name == "librdkafka" && it.version == "2.5.0")
                || it.version.ends_with("rdkafka-2.5.0")
        }) {
            return union;
        }
        for rule in self.rules.iter().filter(|rule| rule.selectors.iter().all(matches)) {
            union.prefixes.extend(rule.subscription.prefixes.iter().cloned());
            union.interval_ms = union.interval_ms.min(rule.subscription.interval_ms);
        }
        // Clients recognize the wildcard only if it is alone.
        if union.prefixes.contains(ALL_METRICS) {
            union.prefixes.retain(|prefix| prefix == ALL_METRICS);
        }
        union
    }
}

fn attribute(selector: &str, instance_id: Uuid, ctx: &RequestContext) -> Option<String> {
    let identity = &ctx.identity;
    Some(match selector {
        "client_id" => ctx.client_id.as_ref()?.to_string(),
        "client_instance_id" => instance_id.to_string(),
        "client_software_name" => identity.software.get()?.name.clone(),
        "client_software_version" => identity.software.get()?.version.clone(),
        "client_source_address" => identity.peer.ip().to_canonical().to_string(),
        "client_source_port" => identity.peer.port().to_string(),
        _ => return None,
    })
}
