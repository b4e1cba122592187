//! A problem as `ui.problems` shows it.

use health::Health;
use health::cluster::{RootCause, Subject};
use health::problem::Kind;
use serde::Serialize;

use crate::topics;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Severity {
    Danger,
    Warn,
}

#[derive(Debug, Clone, Serialize)]
pub(crate) struct Problem {
    pub(crate) kind: Kind,
    pub(crate) severity: Severity,
    pub(crate) subject: String,
    summary: &'static str,
    cause: String,
    symptoms: Vec<String>,
    pub(crate) next_step: &'static str,
    alert: Option<&'static str>,
    /// The page on which to take the next step.
    pub(crate) url: Option<String>,
}

impl Problem {
    pub(crate) fn new(kind: Kind, subject: String, cause: String, url: Option<String>) -> Self {
        Self {
            kind,
            severity: if kind.health() == Health::Failing {
                Severity::Danger
            } else {
                Severity::Warn
            },
            subject,
            summary: kind.label(),
            cause,
            symptoms: Vec::new(),
            next_step: kind.next_step(),
            alert: kind.alert(),
            url,
        }
    }
}

impl From<RootCause> for Problem {
    fn from(cause: RootCause) -> Self {
        let (subject, url) = match cause.subject {
            Subject::Quorum => ("Metadata quorum".to_owned(), Some("/brokers".to_owned())),
            Subject::Broker(id) => (format!("Broker {id}"), Some(format!("/brokers/{id}"))),
            Subject::Voter(id) => (format!("Node {id}"), None),
            Subject::Topic(name) => (name.clone(), Some(topics::url(&name))),
            Subject::Principal(name) => (name, Some("/brokers#clients".to_owned())),
            Subject::Listener(name) => (format!("Listener {name}"), None),
            Subject::Archive => ("Archive".to_owned(), Some("/brokers#archive".to_owned())),
            Subject::Standby => ("Standby".to_owned(), Some("/brokers#standby".to_owned())),
        };
        Self { symptoms: cause.symptoms, ..Self::new(cause.kind, subject, cause.message, url) }
    }
}
