//! The configuration keys of the transformations and predicates that a connector names.

use crate::api::config::{Config, ConfigDef, ConfigKey, ConfigType, Importance, Width};
use crate::definitions::connector::{PREDICATES, TRANSFORMS};
use crate::plugins::Plugins;

pub(super) const TYPE: &str = "type";
pub(super) const PREDICATE: &str = "predicate";
pub(super) const NEGATE: &str = "negate";

/// Maximum number of transformations, and of predicates, per connector.
pub(super) const MAX_ALIASES: usize = 100;

/// Returns the aliases in `list`, which is `transforms` or `predicates`.
pub(super) fn aliases<'a>(
    config: &'a Config,
    list: &str,
) -> impl Iterator<Item = &'a str> + use<'a> {
    let text = config.get(list).map_or_default(|text| text.trim());
    text.split_terminator(',').map(str::trim)
}

/// Defines the fully prefixed keys of all transformations and predicates.
pub(crate) fn def(plugins: &Plugins, config: &Config) -> ConfigDef {
    let mut all = ConfigDef::new();
    for (list, group) in [(TRANSFORMS, "Transforms"), (PREDICATES, "Predicates")] {
        for alias in aliases(config, list).filter(|alias| !alias.is_empty()).take(MAX_ALIASES) {
            let prefix = format!("{list}.{alias}.");
            let class = config.get(&format!("{prefix}{TYPE}")).map_or("", |class| class.trim());
            let plugin_def = match list {
                TRANSFORMS => plugins.transformation(class).map(|(_, plugin)| plugin.config_def()),
                _ => plugins.predicate(class).map(|(_, plugin)| plugin.config_def()),
            };
            let def = common(list).extend(plugin_def.unwrap_or_default());
            for (order, key) in (0..).zip(def.keys()) {
                let name = format!("{prefix}{}", key.name);
                let key = ConfigKey { name: name.clone(), ..key.clone() };
                all = all.define(key.show(group, order, Width::Long, &name));
            }
        }
    }
    all
}

/// The keys that do not depend on the class.
pub(super) fn common(list: &str) -> ConfigDef {
    let class = ConfigKey::required(TYPE, ConfigType::Class).doc(Importance::High, "Its class.");
    let def = ConfigDef::new().define(class);
    if list != TRANSFORMS {
        return def;
    }
    def.define(ConfigKey::optional(PREDICATE, ConfigType::String).doc(
        Importance::Medium,
        "The alias of a predicate. Only matching records are transformed.",
    ))
    .define(ConfigKey::with_default(NEGATE, ConfigType::Boolean, "false").doc(
        Importance::Medium,
        "Whether to transform the records that do not match the predicate instead.",
    ))
}
