//! Replaces the references in a configuration by their values.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::redactor::Redactor;
use super::reference::{Reference, has_reference, references};
use crate::api::config::{Config, ConfigProblem, with_prefix};
use crate::api::{ConfigProvider, ConnectError, DataError};
use crate::plugins::Plugins;

pub(crate) const PROVIDERS: &str = "config.providers";

/// Limits on the number of references per configuration and their resolved size.
const MAX_REFERENCES: usize = 1000;
const MAX_RESOLVED_BYTES: usize = 4 << 20;

/// An error creating a config provider or resolving a reference.
#[derive(Debug, thiserror::Error)]
enum ProviderError {
    #[error("the config provider needs a class, such as EnvVarConfigProvider")]
    NoClass,
    #[error("{hint}")]
    UnknownClass { hint: String },
    #[error("{class} has no parameter {name}")]
    UnknownParameter { class: String, name: String },
    #[error("{}", .0.message)]
    InvalidParameter(ConfigProblem),
    #[error(transparent)]
    Create(DataError),
    #[error(
        "a configuration has at most {MAX_REFERENCES} references, for {MAX_RESOLVED_BYTES} \
         bytes in all"
    )]
    LimitExceeded,
    #[error("the config provider has no value for {reference}")]
    NoValue { reference: String },
    #[error("cannot replace {reference}: {error}")]
    Lookup { reference: String, error: DataError },
}

/// A worker's providers, by configured name.
#[derive(Clone, Debug, Default)]
pub(crate) struct Providers {
    by_name: BTreeMap<String, Arc<dyn ConfigProvider>>,
    /// Values resolved in the worker's properties, which tasks also use.
    worker_secrets: Redactor,
}

pub(crate) struct Resolved {
    pub config: Config,
    pub redactor: Redactor,
}

impl Providers {
    /// Creates the worker's providers and resolves its properties with them.
    pub(crate) fn from_worker_config(
        plugins: &Plugins,
        properties: Config,
    ) -> Result<(Providers, Resolved), Vec<ConfigProblem>> {
        let mut providers = Providers::default();
        let names = properties.get(PROVIDERS).map_or_default(String::as_str);
        for name in names.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            let key = format!("{PROVIDERS}.{name}.class");
            let provider = create_provider(plugins, &properties, name, properties.get(&key));
            let provider = provider.map_err(|reason| vec![ConfigProblem::invalid(&key, reason)])?;
            providers.by_name.insert(name.to_owned(), provider);
        }
        let resolved = match providers.by_name.is_empty() {
            true => Resolved { config: properties, redactor: Redactor::default() },
            false => match providers.missing(&properties, None) {
                missing if missing.is_empty() => providers.resolve(&properties)?,
                missing => return Err(missing),
            },
        };
        providers.worker_secrets = resolved.redactor.clone();
        Ok((providers, resolved))
    }

    /// Creates those of a Java worker's providers that also work in this process.
    pub(crate) fn available(plugins: &Plugins, properties: &Config) -> Providers {
        let names = properties.get(PROVIDERS).map_or_default(String::as_str);
        let by_name = names.split(',').map(str::trim).filter_map(|name| {
            let class = properties.get(&format!("{PROVIDERS}.{name}.class"));
            Some((name.to_owned(), create_provider(plugins, properties, name, class).ok()?))
        });
        Providers { by_name: by_name.collect(), ..Providers::default() }
    }

    /// Like [`Providers::resolve`], but keeps a value unchanged if a provider has no value for it.
    pub(crate) fn resolve_available(&self, config: &Config) -> Result<Resolved, ConfigProblem> {
        let mut resolved = config.clone();
        let mut provided = Vec::new();
        for (key, text) in &mut resolved {
            match self.resolve_text(text, &mut provided) {
                Ok(value) => *text = value,
                Err(ProviderError::NoValue { .. } | ProviderError::Lookup { .. }) => {}
                Err(reason) => return Err(ConfigProblem::invalid(key, reason)),
            }
        }
        Ok(Resolved { config: resolved, redactor: Redactor::new(provided) })
    }

    /// Reports references to unknown providers. Already `stored` values are exempt, since they may
    /// be literal text.
    pub(crate) fn missing(&self, config: &Config, stored: Option<&Config>) -> Vec<ConfigProblem> {
        let problem = |(key, text): (&String, &String)| {
            let mut provider_names = references(text).map(|(_, reference)| reference.provider);
            let name = provider_names.find(|name| !self.by_name.contains_key(*name))?;
            let reason = format!(
                "this worker has no config provider {name}; name it in the worker's {PROVIDERS}"
            );
            Some(ConfigProblem::invalid(key, reason))
        };
        let new =
            config.iter().filter(|(key, text)| stored.and_then(|old| old.get(*key)) != Some(*text));
        new.filter_map(problem).collect()
    }

    /// Whether [`Providers::resolve`] would ask a provider.
    pub(crate) fn has_references(&self, config: &Config) -> bool {
        let mut all = config.values().flat_map(|text| references(text));
        all.any(|(_, reference)| self.by_name.contains_key(reference.provider))
    }

    /// Resolves references, reporting those without a value. References to unknown providers are
    /// left unchanged. Blocks.
    pub(crate) fn resolve(&self, config: &Config) -> Result<Resolved, Vec<ConfigProblem>> {
        let mut resolved = Config::new();
        let mut problems = Vec::new();
        let mut provided = Vec::new();
        for (key, text) in config {
            match self.resolve_text(text, &mut provided) {
                Ok(text) => drop(resolved.insert(key.clone(), text)),
                Err(reason) => problems.push(ConfigProblem::invalid(key, reason)),
            }
        }
        if !problems.is_empty() {
            return Err(problems);
        }
        Ok(Resolved {
            config: resolved,
            redactor: Redactor::new(provided).merge(&self.worker_secrets),
        })
    }

    /// Runs [`Providers::resolve`] on a blocking thread, for a job about to start.
    pub(crate) async fn resolve_async(
        &self,
        config: &Arc<Config>,
    ) -> Result<Resolved, ConnectError> {
        if !self.has_references(config) {
            return self.resolve(config).map_err(ConfigProblem::first);
        }
        let providers = self.clone();
        let config = Arc::clone(config);
        match crate::detached::run(move || providers.resolve(&config), drop).await {
            Some(resolved) => resolved.map_err(ConfigProblem::first),
            None => Err(ConnectError::fatal("a config provider ended without an answer")),
        }
    }

    fn resolve_text(
        &self,
        text: &str,
        provided: &mut Vec<(String, String)>,
    ) -> Result<String, ProviderError> {
        let mut out = String::new();
        let mut copied = 0;
        for (at, reference) in references(text) {
            let Some(provider) = self.by_name.get(reference.provider) else { continue };
            let bytes: usize = provided.iter().map(|(_, value)| value.len()).sum();
            if provided.len() >= MAX_REFERENCES || bytes > MAX_RESOLVED_BYTES {
                return Err(ProviderError::LimitExceeded);
            }
            let value = get(&**provider, reference)?;
            out.extend([&text[copied..at], &value]);
            copied = at + reference.text.len();
            provided.push((reference.text.to_owned(), value));
        }
        Ok(out + &text[copied..])
    }
}

/// Trims the value, because connectors trim theirs and tasks must see the same value.
fn get(
    provider: &dyn ConfigProvider,
    Reference { text, path, key, .. }: Reference,
) -> Result<String, ProviderError> {
    match provider.get(path, key) {
        Ok(Some(value)) => Ok(value.trim().to_owned()),
        Ok(None) => Err(ProviderError::NoValue { reference: text.to_owned() }),
        Err(error) => Err(ProviderError::Lookup { reference: text.to_owned(), error }),
    }
}

fn create_provider(
    plugins: &Plugins,
    properties: &Config,
    name: &str,
    class: Option<&String>,
) -> Result<Arc<dyn ConfigProvider>, ProviderError> {
    let class = class.ok_or(ProviderError::NoClass)?.trim();
    let (_, plugin) = plugins
        .provider(class)
        .ok_or_else(|| ProviderError::UnknownClass { hint: plugins.not_found(class) })?;
    let config = with_prefix(properties, &format!("{PROVIDERS}.{name}.param."));
    let def = plugin.config_def();
    // A misspelt restriction would allow everything.
    if let Some(unknown) = config.keys().find(|key| def.key(key).is_none()) {
        return Err(ProviderError::UnknownParameter {
            class: class.to_owned(),
            name: unknown.clone(),
        });
    }
    match def.parse(&config).1.into_iter().next() {
        Some(problem) => Err(ProviderError::InvalidParameter(problem)),
        None => plugin.make(&config).map_err(ProviderError::Create),
    }
}

impl Resolved {
    /// Replaces resolved values in `task` with the references from the connector's `stored`
    /// config. Fails if part of a secret would remain.
    pub(crate) fn unresolve(&self, stored: &Config, task: Config) -> Result<Config, ConnectError> {
        let literals = stored.values().filter(|text| !has_reference(text));
        let literals: std::collections::HashSet<&str> = literals
            .flat_map(|text| text.split(',').chain([text.as_str()]))
            .map(str::trim)
            .collect();
        let restore = |(key, value): (String, String)| {
            if let Some(original) = stored.get(&key)
                && self.config.get(&key) == Some(&value)
            {
                return Ok((key, original.clone()));
            }
            // A literal from the user matches a secret only by coincidence.
            if value.split(',').all(|item| literals.contains(item.trim())) {
                return Ok((key, value));
            }
            match self.redactor.restore_references(&value) {
                Some(value) => Ok((key, value)),
                None => Err(ConnectError::fatal(format!(
                    "the key {key} of a task would store a part of a config provider's value; write a reference for each item of the list"
                ))),
            }
        };
        task.into_iter().map(restore).collect()
    }
}
