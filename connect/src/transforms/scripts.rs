//! The permission to run the code in a connector's configuration.

use super::keys::{TYPE, aliases};
use crate::api::config::{Config, ConfigProblem};
use crate::definitions::connector::TRANSFORMS;
use crate::plugins::Plugins;
use crate::settings::WorkerSettings;

const JAVASCRIPT_CLASS: &str = "dev.vltava.connect.transforms.JavaScript";

/// Rejects JavaScript transformations, unless the worker's owner allows them. It must precede
/// [`super::Chain::make`], which compiles the code.
pub(crate) fn check_scripts(
    plugins: &Plugins,
    settings: &WorkerSettings,
    config: &Config,
) -> Result<(), Vec<ConfigProblem>> {
    let is_script = |key: &String| {
        let plugin = config.get(key).and_then(|class| plugins.transformation(class.trim()));
        plugin.is_some_and(|(class, _)| class.starts_with(JAVASCRIPT_CLASS))
    };
    let mut keys = aliases(config, TRANSFORMS).map(|alias| format!("{TRANSFORMS}.{alias}.{TYPE}"));
    match keys.find(is_script) {
        Some(key) if !settings.allows_javascript() => Err(vec![ConfigProblem::invalid(
            &key,
            "this worker does not run JavaScript; its owner can set javascript.allowed=true in the worker's configuration",
        )]),
        _ => Ok(()),
    }
}
