//! The topics that a connector writes after its transformations.

use super::Chain;
use crate::api::Uses;
use crate::api::config::Config;
use crate::definitions::connector::CONNECTOR_CLASS;
use crate::plugins::{PluginKind, Plugins};
use crate::providers::has_reference;

impl Plugins {
    /// Returns the statically known inputs and outputs of a connector. Topic names reflect its
    /// transformations.
    pub fn uses(&self, config: &Config) -> Uses {
        let class = config.get(CONNECTOR_CLASS).map_or("", |class| class.trim());
        let Some((_, connector)) = self.connector(class) else { return Uses::default() };
        let uses = connector.connector().uses(config);
        let literal_topics = uses.topics_written.into_iter().filter(|topic| !has_reference(topic));
        // A sink's transformations apply only to the records that it reads.
        if connector.kind() == PluginKind::Sink {
            return Uses { topics_written: literal_topics.collect(), ..uses };
        }
        let chain = Chain::make(self, config).ok();
        let topics_written =
            literal_topics.filter_map(|topic| chain.as_ref()?.route(topic)).collect();
        Uses { topics_written, ..uses }
    }
}
