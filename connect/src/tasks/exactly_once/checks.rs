//! Checks that the worker and connector support a source's exactly-once settings.

use std::time::Duration;

use super::Boundary;
use crate::api::config::{Config, ConfigProblem, Parsed};
use crate::api::{ExactlyOnceSupport, SourceConnector};
use crate::definitions::connector::{
    EXACTLY_ONCE_SUPPORT, TRANSACTION_BOUNDARY, TRANSACTION_INTERVAL_MS, equals_ignore_case,
};
use crate::settings::WorkerSettings;
use crate::settings::task::EXACTLY_ONCE;
use crate::tasks::overrides;

/// `parsed` is `config` parsed with the source definition.
pub(crate) fn problems(
    worker: &WorkerSettings,
    source: &dyn SourceConnector,
    parsed: &Parsed,
    config: &Config,
) -> Vec<ConfigProblem> {
    let mut problems = Vec::new();
    if equals_ignore_case(parsed, EXACTLY_ONCE_SUPPORT, "required") {
        let reason = unsupported_reason(worker, source, config);
        problems.extend(reason.map(|reason| ConfigProblem::invalid(EXACTLY_ONCE_SUPPORT, reason)));
    }
    if !worker.tasks.exactly_once {
        // There are no transactions, so their keys have no effect.
        return problems;
    }
    let boundary = Boundary::new(parsed, worker.offset_flush_interval);
    if boundary.context().is_some() && !source.can_define_transactions(config) {
        let reason = "the connector does not end transactions itself; use 'poll' or 'interval'";
        problems.push(ConfigProblem::invalid(TRANSACTION_BOUNDARY, reason));
    }
    let interval = boundary.interval();
    let timeout_ms = overrides::transaction_timeout_ms(&worker.properties, config, interval);
    if !interval.is_zero() && interval >= Duration::from_millis(timeout_ms.into()) {
        let reason = format!(
            "it must be less than the producer's transaction.timeout.ms, which is {timeout_ms}"
        );
        problems.push(ConfigProblem::invalid(TRANSACTION_INTERVAL_MS, reason));
    }
    problems
}

fn unsupported_reason(
    worker: &WorkerSettings,
    source: &dyn SourceConnector,
    config: &Config,
) -> Option<String> {
    match source.exactly_once_support(config) {
        _ if !worker.tasks.exactly_once => {
            Some(format!("this worker does not have {EXACTLY_ONCE}=enabled"))
        }
        ExactlyOnceSupport::Supported => None,
        ExactlyOnceSupport::Unsupported(reason) => {
            Some(format!("the connector cannot deliver exactly once: {reason}"))
        }
        _ => Some(
            "the connector does not declare whether it delivers exactly once; use 'requested'"
                .to_owned(),
        ),
    }
}
