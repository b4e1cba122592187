//! `repartition` on sources and tables.

use crate::Topology;
use crate::compiler::Diagnostic;
use app_spec::AppSpec;

pub(super) fn apply(mut topology: Topology, spec: &AppSpec) -> Result<Topology, Diagnostic> {
    let sources = spec.sources.iter().map(|source| ("sources", &source.topic, source.repartition));
    let tables = spec.tables.iter().map(|table| ("tables", &table.topic, table.repartition));
    for (index, (list, topic, repartition)) in sources.enumerate().chain(tables.enumerate()) {
        let Some(is_enabled) = repartition else { continue };
        topology = topology.with_input_repartitioning(topic, is_enabled).map_err(|error| {
            Diagnostic::new(
                format!("{list}[{index}].repartition"),
                format!("{error}: remove the field"),
            )
        })?;
    }
    Ok(topology)
}
