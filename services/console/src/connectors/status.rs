//! The state of a connector and its tasks.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Status {
    pub(crate) connector: Instance,
    pub(crate) tasks: Vec<Instance>,
    /// `source`, `sink` or `unknown`.
    #[serde(rename(deserialize = "type"))]
    pub(crate) kind: String,
}

/// A task, or the connector itself.
#[derive(Debug, Clone, Default, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct Instance {
    pub(crate) id: Option<u32>,
    pub(crate) state: String,
    pub(crate) worker_id: String,
    pub(crate) trace: Option<String>,
    /// The reason that a running task is blocked. Kafka Connect does not report it.
    pub(crate) message: Option<String>,
}

impl Instance {
    /// Returns the innermost cause of a failure, without stack frames.
    pub(crate) fn cause(&self) -> Option<&str> {
        let mut lines = self.trace.as_ref()?.lines();
        let first = lines.next()?;
        let line = lines.rev().find_map(|line| line.strip_prefix("Caused by: ")).unwrap_or(first);
        match line.split_once("Exception: ") {
            Some((class, message)) if !class.contains(' ') && message.contains(' ') => {
                Some(message)
            }
            _ => Some(line),
        }
    }
}

impl Status {
    /// Returns the overall state. A connector reports `RUNNING` even if all its tasks have failed.
    pub(crate) fn state(&self) -> &str {
        match self.connector.state.as_str() {
            _ if self.failed().next().is_some() => "FAILED",
            "" => "UNASSIGNED",
            state => state,
        }
    }

    pub(crate) fn failed(&self) -> impl Iterator<Item = &Instance> {
        std::iter::once(&self.connector).chain(&self.tasks).filter(|it| it.state == "FAILED")
    }

    /// Returns the texts that can quote secrets.
    pub(super) fn details(&mut self) -> impl Iterator<Item = &mut String> {
        let instances = std::iter::once(&mut self.connector).chain(&mut self.tasks);
        instances.flat_map(|it| [&mut it.trace, &mut it.message]).flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cause_is_the_innermost_exception() {
        for (trace, cause) in [
            (
                "a.OuterException: x\n\tat f\nCaused by: a.IOException: disk full\n\tat g",
                "disk full",
            ),
            ("a.NoSuchFileException: /in", "a.NoSuchFileException: /in"),
            ("cannot connect", "cannot connect"),
        ] {
            let task = Instance { trace: Some(trace.to_owned()), ..Instance::default() };
            assert_eq!(task.cause(), Some(cause));
        }
    }
}
