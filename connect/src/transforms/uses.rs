//! The topics that a connector writes after its transformations.

use super::{Chain, Scripts};
use crate::api::Uses;
use crate::api::config::Config;
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::plugins::{PluginKind, Plugins};
use crate::providers::has_reference;

impl Plugins {
    /// Returns the statically known inputs and outputs of a connector. Topic names reflect its
    /// transformations. A sink's report topics are omitted, because it creates them itself.
    pub fn uses(&self, config: &Config) -> Uses {
        let class = config.get(CONNECTOR_CLASS).map_or("", |class| class.trim());
        let Some((_, connector)) = self.connector(class) else { return Uses::default() };
        let uses = connector.connector().uses(config);
        if connector.kind() == PluginKind::Sink {
            return Uses { topics_written: Vec::new(), ..uses };
        }
        let chain = Chain::make(self, config, Scripts::Omit).ok();
        let literal_topics = uses.topics_written.into_iter().filter(|topic| !has_reference(topic));
        let topics_written =
            literal_topics.filter_map(|topic| chain.as_ref()?.route(topic)).collect();
        Uses { topics_written, ..uses }
    }
}
