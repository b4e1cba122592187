//! Replaces the references in a configuration by their values, and puts them back.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::hidden::Hidden;
use super::reference::{Reference, references};
use crate::api::{ConfigProvider, ConnectError};
use crate::config::{Config, ConfigProblem, with_prefix};
use crate::plugins::Plugins;

/// The worker's key that lists the names of its providers.
pub(crate) const PROVIDERS: &str = "config.providers";

/// Most references in one configuration, and most bytes that they may stand for.
const MAX_REFERENCES: usize = 1000;
const MAX_RESOLVED_BYTES: usize = 4 << 20;

/// The providers of a worker, by the names that its properties give them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Providers {
    by_name: BTreeMap<String, Arc<dyn ConfigProvider>>,
    /// What they gave for the worker's own properties, which tasks use too.
    of_worker: Hidden,
}

/// A configuration with values in the place of its references.
pub(crate) struct Resolved {
    pub config: Config,
    pub hidden: Hidden,
}

impl Providers {
    /// The providers that a worker's properties name, and these properties resolved by them.
    pub(crate) fn of_worker(
        plugins: &Plugins,
        properties: Config,
    ) -> Result<(Providers, Resolved), Vec<ConfigProblem>> {
        let mut providers = Providers::default();
        let names = properties.get(PROVIDERS).map(String::as_str).unwrap_or_default();
        for name in names.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            let key = format!("{PROVIDERS}.{name}.class");
            let provider = make(plugins, &properties, name, properties.get(&key));
            let provider = provider.map_err(|why| vec![ConfigProblem::invalid(&key, why)])?;
            providers.by_name.insert(name.to_owned(), provider);
        }
        let resolved = match providers.by_name.is_empty() {
            true => Resolved { config: properties, hidden: Hidden::default() },
            false => providers.resolve(&properties)?,
        };
        providers.of_worker = resolved.hidden.clone();
        Ok((providers, resolved))
    }

    /// Blocks. The problems are the references that stand for nothing.
    pub(crate) fn resolve(&self, config: &Config) -> Result<Resolved, Vec<ConfigProblem>> {
        let (mut resolved, mut problems) = (Config::new(), Vec::new());
        let mut given = Vec::new();
        for (key, text) in config {
            match self.resolve_text(text, &mut given) {
                Ok(text) => drop(resolved.insert(key.clone(), text)),
                Err(why) => problems.push(ConfigProblem::invalid(key, why)),
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        Ok(Resolved { config: resolved, hidden: Hidden::new(given).and(&self.of_worker) })
    }

    /// As [`Providers::resolve`], on a thread that may block, for what is about to run.
    pub(crate) async fn resolve_apart(
        &self,
        config: &Arc<Config>,
    ) -> Result<Resolved, ConnectError> {
        let (providers, config) = (self.clone(), Arc::clone(config));
        match tokio::task::spawn_blocking(move || providers.resolve(&config)).await {
            Ok(resolved) => resolved.map_err(ConfigProblem::first),
            Err(_) => Err(ConnectError::fatal("a config provider panicked")),
        }
    }

    fn resolve_text(
        &self,
        text: &str,
        given: &mut Vec<(String, String)>,
    ) -> Result<String, String> {
        let (mut out, mut done) = (String::new(), 0);
        for (at, reference) in references(text) {
            let bytes: usize = given.iter().map(|(_, value)| value.len()).sum();
            if given.len() >= MAX_REFERENCES || bytes > MAX_RESOLVED_BYTES {
                return Err(format!(
                    "a configuration has at most {MAX_REFERENCES} references, for {MAX_RESOLVED_BYTES} bytes in all"
                ));
            }
            let value = self.get(reference)?;
            out.extend([&text[done..at], &value]);
            done = at + reference.text.len();
            given.push((reference.text.to_owned(), value));
        }
        Ok(out + &text[done..])
    }

    fn get(&self, Reference { text, provider, path, key }: Reference) -> Result<String, String> {
        let Some(found) = self.by_name.get(provider) else {
            return Err(format!(
                "this worker has no config provider {provider} to replace {text}; name it in the worker's {PROVIDERS}"
            ));
        };
        match found.get(path, key) {
            Ok(value) => {
                value.ok_or_else(|| format!("the config provider has no value for {text}"))
            }
            Err(error) => Err(format!("cannot replace {text}: {error}")),
        }
    }
}

fn make(
    plugins: &Plugins,
    properties: &Config,
    name: &str,
    class: Option<&String>,
) -> Result<Arc<dyn ConfigProvider>, String> {
    let class =
        class.ok_or("the config provider needs a class, such as EnvVarConfigProvider")?.trim();
    let (_, plugin) = plugins.provider(class).ok_or_else(|| plugins.not_found(class))?;
    let config = with_prefix(properties, &format!("{PROVIDERS}.{name}.param."));
    let def = plugin.config_def();
    // A misspelt restriction would allow everything.
    if let Some(unknown) = config.keys().find(|key| def.key(key).is_none()) {
        return Err(format!("{class} has no parameter {unknown}"));
    }
    match def.parse(&config).1.into_iter().next() {
        Some(problem) => Err(problem.message),
        None => plugin.make(&config).map_err(|error| error.to_string()),
    }
}

impl Resolved {
    /// A task's configuration as it is stored: with the references of `written`, the connector's, for what was resolved.
    pub(crate) fn unresolve(&self, written: &Config, task: Config) -> Config {
        let as_written = |(key, value): (String, String)| {
            let same = written.get(&key).filter(|_| self.config.get(&key) == Some(&value));
            let value = same.cloned().unwrap_or_else(|| self.hidden.in_config(&value));
            (key, value)
        };
        task.into_iter().map(as_written).collect()
    }
}
