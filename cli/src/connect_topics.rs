//! Worker group and internal topics for `vltava connect` and `vltava up`.

use connect::WorkerConfig;

/// Reads the group and topic settings from the worker properties. Warns about per-topic keys.
///
/// # Errors
/// If a numeric setting is invalid.
pub(crate) fn apply(config: &mut WorkerConfig) -> anyhow::Result<()> {
    for key in config.take_uniform_topics().map_err(|problem| anyhow::anyhow!(problem.message))? {
        tracing::warn!(
            "{key} has no effect: only vltava connect-distributed supports per-topic settings"
        );
    }
    Ok(())
}
