//! Builds a connector's transformations and their predicates.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::keys::{MAX_ALIASES, NEGATE, PREDICATE, TYPE, aliases, common, def};
use super::scripts::{NOT_ALLOWED, Scripts, is_script};
use crate::api::config::{Config, ConfigProblem, with_prefix};
use crate::api::{DataError, Predicate, Transformation};
use crate::definitions::connector::{PREDICATES, TRANSFORMS};
use crate::plugins::Plugins;

/// The transformations of one task, in order.
#[derive(Debug, Default)]
pub(crate) struct Chain(pub(crate) Vec<Arc<Link>>);

#[derive(Debug)]
pub(crate) struct Link {
    pub alias: String,
    pub class: &'static str,
    pub is_script: bool,
    pub transformation: Box<dyn Transformation>,
    /// A predicate and the result that enables the transformation.
    pub condition: Option<(Arc<dyn Predicate>, bool)>,
}

/// Predicates by alias. `None` if construction failed.
type Predicates<'a> = BTreeMap<&'a str, Option<Arc<dyn Predicate>>>;

/// The keys of one transformation or predicate.
struct AliasConfig<'a> {
    alias: &'a str,
    prefix: String,
    config: Config,
}

impl Chain {
    /// # Errors
    /// Reports individually invalid keys or, if there are none, conflicting keys.
    pub(crate) fn make(
        plugins: &Plugins,
        config: &Config,
        scripts: Scripts,
    ) -> Result<Chain, Vec<ConfigProblem>> {
        let (_, mut problems) = def(plugins, config).parse(config);
        problems
            .extend([TRANSFORMS, PREDICATES].iter().filter_map(|list| check_aliases(config, list)));
        if !problems.is_empty() {
            return Err(problems);
        }
        let mut predicates = Predicates::new();
        for alias_config in alias_configs(config, PREDICATES) {
            let predicate =
                alias_config.predicate(plugins).map_err(|problem| problems.push(problem));
            predicates.insert(alias_config.alias, predicate.ok());
        }
        let links = alias_configs(config, TRANSFORMS).filter_map(|alias_config| {
            let link = match (alias_config.is_script(plugins), scripts) {
                (true, Scripts::Omit) => return None,
                (true, Scripts::Reject) => Err(alias_config.problem(TYPE, NOT_ALLOWED)),
                (true, Scripts::Run) | (false, _) => alias_config.link(plugins, &predicates),
            };
            link.map(Arc::new).map_err(|problem| problems.push(problem)).ok()
        });
        let chain = Chain(links.collect());
        if problems.is_empty() { Ok(chain) } else { Err(problems) }
    }

    /// Returns the final topic for records of `topic`, or `None` if it varies by record.
    pub(crate) fn route(&self, topic: String) -> Option<String> {
        self.0.iter().try_fold(topic, |topic, link| {
            let routed = link.transformation.route(&topic);
            routed.filter(|routed| link.condition.is_none() || *routed == topic)
        })
    }
}

fn check_aliases(config: &Config, list: &str) -> Option<ConfigProblem> {
    let all: Vec<&str> = aliases(config, list).take(MAX_ALIASES + 1).collect();
    let reason = if all.len() > MAX_ALIASES {
        format!("there are more than {MAX_ALIASES} aliases")
    } else if all.contains(&"") {
        "an alias is empty".to_owned()
    } else {
        let (_, duplicate) =
            all.iter().enumerate().find(|(index, alias)| all[..*index].contains(alias))?;
        format!("the alias {duplicate} is listed twice")
    };
    Some(ConfigProblem::invalid(list, reason))
}

fn alias_configs<'a>(config: &'a Config, list: &'a str) -> impl Iterator<Item = AliasConfig<'a>> {
    aliases(config, list).map(move |alias| {
        let prefix = format!("{list}.{alias}.");
        AliasConfig { alias, config: with_prefix(config, &prefix), prefix }
    })
}

impl AliasConfig<'_> {
    fn class(&self) -> &str {
        self.config.get(TYPE).map_or("", |class| class.trim())
    }

    fn is_script(&self, plugins: &Plugins) -> bool {
        plugins.transformation(self.class()).is_some_and(|(class, _)| is_script(class))
    }

    fn problem(&self, key: &str, reason: impl std::fmt::Display) -> ConfigProblem {
        ConfigProblem::invalid(&format!("{}{key}", self.prefix), reason)
    }

    /// Plugin errors do not identify a key.
    fn plugin_problem(&self, error: DataError) -> ConfigProblem {
        let message = format!("{} does not work: {error}", self.prefix.trim_end_matches('.'));
        ConfigProblem { key: format!("{}{TYPE}", self.prefix), message }
    }

    fn predicate(&self, plugins: &Plugins) -> Result<Arc<dyn Predicate>, ConfigProblem> {
        let unknown = || self.problem(TYPE, plugins.not_found(self.class()));
        let (_, plugin) = plugins.predicate(self.class()).ok_or_else(unknown)?;
        plugin.make(&self.config).map(Arc::from).map_err(|error| self.plugin_problem(error))
    }

    fn link(&self, plugins: &Plugins, predicates: &Predicates) -> Result<Link, ConfigProblem> {
        let Some((class, plugin)) = plugins.transformation(self.class()) else {
            let class = self.class();
            return Err(match plugins.transformation(&format!("{class}$Value")) {
                Some(_) => self.problem(TYPE, format!("write {class}$Key or {class}$Value")),
                None => self.problem(TYPE, plugins.not_found(class)),
            });
        };
        let transformation =
            plugin.make(&self.config).map_err(|error| self.plugin_problem(error))?;
        let (parsed, _) = common(TRANSFORMS).parse(&self.config);
        let condition = match parsed.text(PREDICATE).filter(|alias| !alias.is_empty()) {
            None if parsed.is_true(NEGATE) => {
                return Err(self.problem(NEGATE, "there is no predicate to negate"));
            }
            None => None,
            Some(alias) => {
                let unknown =
                    || self.problem(PREDICATE, format!("'{PREDICATES}' does not name {alias}"));
                let predicate = predicates.get(alias).ok_or_else(unknown)?.clone();
                predicate.map(|predicate| (predicate, !parsed.is_true(NEGATE)))
            }
        };
        Ok(Link {
            alias: self.alias.to_owned(),
            class,
            is_script: is_script(class),
            transformation,
            condition,
        })
    }
}
