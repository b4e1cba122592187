//! Derives a connector's ACLs from its configuration. No I/O.

use std::collections::BTreeMap;

use crds::connector::resource::Connector;
use crds::user::AclOperation::{Create, Delete, DescribeConfigs, Read, Write};
use crds::user::AclResourceType::{Group, Topic};
use crds::user::access::Access;
use kube::ResourceExt as _;

use super::topic_names::{self, list};
use crate::controllers::user::Permissions;

type Config = BTreeMap<String, String>;

/// Aliases of the sources whose `topics` are those of another cluster.
const MIRRORS: [&str; 3] = ["MirrorSource", "MirrorCheckpoint", "MirrorHeartbeat"];

/// A connector's required permissions.
#[derive(Debug)]
pub(crate) struct RequiredAccess {
    pub(crate) permissions: Permissions,
    /// The `access` field that must list topics that cannot be derived.
    required_field: Option<&'static str>,
}

impl RequiredAccess {
    pub(crate) fn of(object: &Connector) -> Self {
        let mut required =
            Self::of_config(object.kafka_name(), &object.spec.class, &object.spec.config);
        required.permissions.add_access(object.spec.access.as_ref());
        required
    }

    pub(crate) fn of_config(name: &str, class: &str, config: &Config) -> Self {
        let mut permissions = Permissions::default();
        let value = |key: &str| config.get(key).map(|v| v.trim()).filter(|v| !v.is_empty());
        let (topics, field, operations) = if consumes_topics(class, config) {
            // Resetting offsets deletes the group.
            permissions.allow(Group, &format!("connect-{name}"), &[Read, Delete]);
            let mut topics: Vec<_> = list(config, "topics").map(topic_names::literal).collect();
            topics.extend(value("topics.regex").into_iter().flat_map(topic_names::from_regex));
            (topics, "reads", [Read].as_slice())
        } else {
            (topic_names::from_source_config(config), "writes", [Write, Create].as_slice())
        };
        topics.iter().flatten().for_each(|topic| permissions.allow(Topic, topic, operations));
        for (key, operations) in [
            ("errors.deadletterqueue.topic.name", [Write, Create].as_slice()),
            ("offsets.storage.topic", &[Read, Write, Create, DescribeConfigs]),
        ] {
            if let Some(topic) = value(key).and_then(topic_names::literal) {
                permissions.allow(Topic, &topic, operations);
            }
        }
        for topic in topic_names::from_reporter(name, config).iter().flatten() {
            permissions.allow(Topic, topic, &[Write, Create]);
        }
        let is_known = !topics.is_empty() && topics.iter().all(Option::is_some);
        Self { permissions, required_field: (!is_known).then_some(field) }
    }

    /// Explains what the user must add for the connector to work.
    pub(crate) fn problem(&self, object: &Connector) -> Option<String> {
        let field = self.required_field?;
        let lists_topics = |access: &Access| {
            !(if field == "reads" { &access.reads } else { &access.writes }).is_empty()
        };
        let is_provided = object.spec.access.as_ref().is_some_and(lists_topics);
        (!is_provided).then(|| {
            format!(
                "the config of Connector {} does not show all topics that it {field}, and the cluster allows only those that are \
                 named: list them in its spec.access.{field}",
                object.name_any()
            )
        })
    }
}

pub(super) fn is_sink(object: &Connector) -> bool {
    consumes_topics(&object.spec.class, &object.spec.config)
}

/// Returns whether the configuration names topics to consume from the workers' cluster.
fn consumes_topics(class: &str, config: &Config) -> bool {
    let alias = class.trim().rsplit('.').next().unwrap_or_default().trim_end_matches("Connector");
    let is_set = |key: &str| config.get(key).is_some_and(|v| !v.trim().is_empty());
    !MIRRORS.contains(&alias) && (is_set("topics") || is_set("topics.regex"))
}

/// Returns the consumer group of a sink, or `None` for a source.
pub(crate) fn consumer_group(object: &Connector) -> Option<String> {
    let config = &object.spec.config;
    let custom = config.get("consumer.override.group.id").map(|group| group.trim().to_owned());
    is_sink(object).then(|| custom.unwrap_or_else(|| format!("connect-{}", object.kafka_name())))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the granted topics, with `?` for unknown ones.
    fn topics(config: &[(&str, &str)]) -> String {
        let config = config.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
        let required = RequiredAccess::of_config("x", "Any", &config);
        let entries =
            required.permissions.entries().into_iter().filter(|e| e.resource.type_ == Topic);
        let names = entries.map(|entry| {
            let is_prefix = entry.resource.pattern_type == crds::user::PatternType::Prefix;
            entry.resource.name.unwrap() + if is_prefix { "*" } else { "" }
        });
        names.chain(required.required_field.map(|_| "?".to_owned())).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn sink_reads_only_configured_topics() {
        let dead_letter_topic = ("errors.deadletterqueue.topic.name", "bad");
        assert_eq!(topics(&[("topics", "a, b"), dead_letter_topic]), "a b bad");
        assert_eq!(topics(&[("topics", "*")]), "?");
        assert_eq!(topics(&[("topics", "${dir:/mnt/x:topics}")]), "?");
        for (regex, expected) in [
            (r"shop\..*", "shop.*"),
            ("^orders", "orders"),
            ("orders?", "order*"),
            ("a+b", "a*"),
            ("ab{0,2}", "a*"),
            ("a.b|c-(d|e)|f[|]", "a* c-* f*"),
            (".*-orders", "?"),
            ("(?i)orders|b", "?"),
            ("a(?i)b|c", "?"),
            (r"a\d", "a*"),
        ] {
            assert_eq!(topics(&[("topics.regex", regex)]), expected, "{regex}");
        }
    }

    #[test]
    fn http_connectors_write_entity_and_report_topics() {
        let pattern = ("topic.name.pattern", "api-${entityName}");
        assert_eq!(topics(&[pattern, ("entity.names", "a, b")]), "api-a api-b");
        assert_eq!(topics(&[pattern, ("entity.names", "${env:NAMES}")]), "?");
        assert_eq!(topics(&[("topic.name.pattern", "a")]), "a");
        assert_eq!(topics(&[("topics", "a"), ("reporter.error.topic.name", "bad")]), "a bad");
        let defaults = [("topics", "a"), ("reporter.bootstrap.servers", "kafka:9092")];
        assert_eq!(topics(&defaults), "a x-error x-success");
    }

    #[test]
    fn mirror_with_topics_is_a_source() {
        let config = Config::from([("topics".to_owned(), "orders".to_owned())]);
        for class in ["org.apache.kafka.connect.mirror.MirrorSourceConnector", "MirrorCheckpoint"] {
            let required = RequiredAccess::of_config("x", class, &config);
            assert_eq!(required.required_field, Some("writes"), "{class}");
            assert!(required.permissions.entries().is_empty(), "{class}");
        }
    }

    #[test]
    fn source_writes_to_routed_topics() {
        assert_eq!(topics(&[("topic.prefix", "db-")]), "db-*");
        assert_eq!(topics(&[("table.whitelist", "public.orders,users")]), "orders users");
        assert_eq!(topics(&[("file", "in.txt")]), "?");
        let routed = |type_, key, value| {
            topics(&[
                ("topic", "a"),
                ("transforms", "t"),
                ("transforms.t.type", type_),
                (key, value),
            ])
        };
        let regex = |to| routed("x.RegexRouter", "transforms.t.replacement", to);
        assert_eq!(
            [regex("b"), regex("b-$1"), regex("$0-b"), regex("$1")],
            ["a b", "a b-*", "a a-b", "a ?"]
        );
        assert_eq!(routed("TimestampRouter", "other", ""), "a a-*");
        assert_eq!(routed("TimestampRouter", "transforms.t.topic.format", "${timestamp}-a"), "a ?");
    }
}
