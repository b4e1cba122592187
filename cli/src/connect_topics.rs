//! The group and the topics of the worker of `vltava connect` and `vltava up`.

use connect::WorkerConfig;

/// Takes them from the worker's properties, and warns of the keys of single topics.
///
/// # Errors
/// A sentence about a number that is none.
pub(crate) fn take(config: &mut WorkerConfig) -> Result<(), String> {
    for key in config.take_uniform_topics().map_err(|problem| problem.message)? {
        tracing::warn!(
            "{key} has no effect: only vltava connect-distributed supports per-topic settings"
        );
    }
    Ok(())
}
