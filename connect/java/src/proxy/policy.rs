//! Rejects connector configurations that would reach the worker's credentials or state.
//!
//! Connectors have the worker's permissions, so ACLs cannot enforce this. The proxy sees only the
//! configuration: it cannot check a topic name that a task computes.

use connect::config::{Config, ConfigProblem};
use connect::foreign::ForeignWorker;
use connect_transforms::java::Regex;

/// Returns the problems of a configuration whose references are resolved. None quotes a value.
pub(super) fn problems(worker: &ForeignWorker, name: &str, config: &Config) -> Vec<ConfigProblem> {
    let problem = |(key, value): (&String, &String)| {
        Some(ConfigProblem::invalid(key, why_forbidden(worker, key, trim(value))?))
    };
    let mut problems: Vec<_> = config.iter().filter_map(problem).collect();
    let is_sink = config.contains_key("topics") || config.contains_key("topics.regex");
    if is_sink && worker.config().group_id == format!("connect-{name}") {
        let reason = "the sink's consumer group is reserved for the workers; rename the connector";
        problems.push(ConfigProblem::invalid("name", reason));
    }
    problems
}

fn why_forbidden(worker: &ForeignWorker, key: &str, value: &str) -> Option<&'static str> {
    let config = worker.config();
    let internal = [&*config.config_topic, &*config.offset_topic, &*config.status_topic];
    match key {
        // Each of Kafka's configuration classes creates the providers that its input declares,
        // without the worker's `allowed.paths` (CVE-2024-31141).
        _ if key.contains("config.providers") => {
            Some("only the worker may declare config providers; move this key to the Connect")
        }
        "topics" | "topics.regex" if value.contains("${") => {
            Some("the reference cannot be resolved; name the topics directly")
        }
        "topics.regex" => match Regex::new(value) {
            Ok(regex) if !internal.iter().any(|topic| regex.matches(topic).unwrap_or(true)) => None,
            Ok(_) => Some("it matches a topic that is reserved for the worker's state; narrow it"),
            Err(_) => Some("it is not a valid regular expression, or uses unsupported syntax"),
        },
        "offsets.storage.topic" if value == config.offset_topic => None,
        _ if key.contains("exclude") => None,
        _ if value.split(',').any(|item| internal.contains(&trim(item))) => {
            Some("it names a topic that is reserved for the worker's state; use another topic")
        }
        "topics" => None,
        _ if worker.read_only_topics().iter().any(|topic| topic == value) => Some(
            "the topic is read-only; use another, or change the worker's connector.read.only.topics",
        ),
        _ => None,
    }
}

/// Trims like Java, which also removes control characters.
fn trim(text: &str) -> &str {
    text.trim_matches(|c| c <= ' ')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn rejects_providers_and_the_workers_topics_and_group() {
        let worker = ForeignWorker::new(connect::WorkerConfig::local("broker:9092", ".")).unwrap();
        for (name, key, value, is_rejected) in [
            ("a", "topics", "orders, connect-configs-copy", false),
            ("a", "topics", "orders, connect-configs\u{1}", true),
            ("a", "topics", "${vault:topics}", true),
            ("a", "topics.regex", "orders-.*", false),
            ("a", "topics.regex", "orders|.*-status", true),
            ("a", "topics.regex", "(?!orders).*", true),
            ("a", "topics.exclude", "connect-configs", false),
            ("a", "errors.deadletterqueue.topic.name", "connect-offsets", true),
            ("a", "offsets.storage.topic", "connect-offsets", false),
            ("a", "offsets.storage.topic", "connect-configs", true),
            ("a", "config.providers", "file", true),
            ("a", "value.converter.config.providers", "file", true),
            ("a", "iceberg.kafka.config.providers.dir.param.allowed.paths", "/", true),
            ("a", "topics", "_schemas", false),
            ("a", "topic", "_schemas", true),
            ("cluster", "topics", "orders", true),
            ("cluster", "topic", "orders", false),
        ] {
            let config = Config::from([(key.to_owned(), value.to_owned())]);
            assert_eq!(!problems(&worker, name, &config).is_empty(), is_rejected, "{key}={value}");
        }
    }
}
