//! Selects the nodes that receive table updates through the cache.

use super::{Guarantee, NodeId, NodeKind, Topic, Topology};

impl Topology {
    /// Updates are merged where a table's changes become a stream, are grouped or are written to a
    /// topic. A node with stores receives every update, since it may look up the table's current
    /// row.
    ///
    /// Flush points differ after a crash, so updates that feed state can be merged only if earlier
    /// output was aborted. A worker that enables transactions later cannot assume that of its
    /// predecessor.
    pub(crate) fn is_cached(&self, id: NodeId) -> bool {
        let is_table = |node| self.details(node).view.is_some();
        let leaves_table = !is_table(id)
            && self.node(id).stores.is_empty()
            && self
                .only_parent(id)
                .is_some_and(|parent| is_table(parent) && self.forwards_every_update(parent));
        leaves_table
            && (self.leads_to_no_state(id) || self.initial_guarantee() == Guarantee::ExactlyOnceV2)
    }

    fn only_parent(&self, id: NodeId) -> Option<NodeId> {
        let parents = (0..self.nodes.len()).map(NodeId);
        let mut parents = parents.filter(|node| self.node(*node).children.contains(&id));
        parents.next().filter(|_| parents.next().is_none())
    }

    /// Whether `table` forwards every update of a store's rows. `suppress` and windows that emit
    /// when they close have merged theirs.
    fn forwards_every_update(&self, table: NodeId) -> bool {
        let mut ancestors = std::iter::successors(Some(table), |node| self.only_parent(*node));
        ancestors
            .find(|node| !self.node(*node).stores.is_empty())
            .is_some_and(|node| self.details(node).stores_rows && self.has_no_buffer(node))
    }

    /// Whether `table` stores only its rows and their accumulators.
    fn has_no_buffer(&self, table: NodeId) -> bool {
        match self.node(table).stores[..] {
            [_] => true,
            [rows, _] => self.definitions[rows].aggregates.is_some(),
            _ => false,
        }
    }

    fn leads_to_no_state(&self, id: NodeId) -> bool {
        let (mut stack, mut seen) = (vec![id], std::collections::BTreeSet::new());
        while let Some(id) = stack.pop() {
            let node = self.node(id);
            let repartitions = matches!(&node.kind,
                NodeKind::Sink(sink) if matches!(sink.topic, Topic::Repartition(_)));
            if repartitions || !node.stores.is_empty() {
                return false;
            }
            stack.extend(node.children.iter().filter(|child| seen.insert(**child)));
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use crate::app::compile_app;
    use crate::operators::testing::spec;
    use crate::topology::{Guarantee, NodeId, Topology};

    /// Counts the cached nodes in these steps after a grouping, without and with transactions.
    fn cached(steps: &str) -> [usize; 2] {
        let spec = spec(&format!(
            "sources: [{{name: in, topic: in}}]
pipelines: [{{name: p, from: in, steps: [{{name: g, groupByKey: {{}}}}, {steps}], to: {{topic: out}}}}]"
        ));
        let count = |topology: Topology| {
            (0..topology.nodes().len()).filter(|id| topology.is_cached(NodeId(*id))).count()
        };
        let topology = || compile_app(&spec).unwrap();
        let chosen = [Guarantee::AtLeastOnce, Guarantee::ExactlyOnceV2]
            .map(|guarantee| count(topology().with_guarantee(guarantee)));
        assert_eq!(count(topology()), chosen[0], "it may begin without transactions");
        chosen
    }

    #[test]
    fn caches_updates_that_feed_state_only_with_transactions() {
        let count = "{name: c, count: {}}";
        assert_eq!(cached(count), [1, 1]);
        assert_eq!(cached(&format!("{count}, {{name: f, filter: {{where: value > 1}}}}")), [1, 1]);
        assert_eq!(cached(&format!("{count}, {{name: s, toStream: {{}}}}")), [1, 1]);
        let again = "{name: r, groupBy: {key: value}}, {name: d, count: {}}";
        assert_eq!(cached(&format!("{count}, {again}")), [1, 2]);
        assert_eq!(cached(&format!("{count}, {{name: s, toStream: {{}}}}, {again}")), [1, 2]);
        assert_eq!(cached(&format!("{{name: w, windowedBy: {{tumbling: 1m}}}}, {count}")), [1, 1]);
    }

    #[test]
    fn accumulators_do_not_prevent_caching() {
        let summary = "{name: s, summarize: {fields: [{name: total, count: '*'}]}}";
        assert_eq!(cached(summary), [1, 1]);
        let windows = "{name: w, windowedBy: {tumbling: 1m, emit: onWindowClose}}";
        assert_eq!(cached(&format!("{windows}, {summary}")), [0, 0]);
    }

    #[test]
    fn final_results_are_not_cached() {
        let windows = "{name: w, windowedBy: {tumbling: 1m}}, {name: c, count: {}}";
        assert_eq!(
            cached(&format!("{windows}, {{name: s, suppress: {{untilWindowCloses: true}}}}")),
            [0, 0]
        );
    }
}
