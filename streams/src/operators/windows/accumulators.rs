//! Windowed aggregations that need more state than their results.

use super::processor::{Update, WindowAggregate};
use super::{EmitStrategy, WindowedGroups, Windows};
use crate::compiler::Aggregation;
use crate::operators::time_queue::TimeQueue;
use crate::processor::{AggregateFn, Supplier};
use crate::record::Record;
use crate::topology::{GraphBuilder, NodeId};
use crate::{Context, ProcessError, Type, Value, Window};
use std::sync::Arc;

/// The state from which the results of windows are computed. It is in the node's last store.
pub(crate) trait WindowAccumulators: Send {
    /// Permanently closes the windows that end before `end_ms`. Returns the highest such bound so
    /// far, which differs from `end_ms` after an edit has extended the grace period.
    fn close_before(&mut self, context: &mut Context<'_>, end_ms: i64)
    -> Result<i64, ProcessError>;

    /// Adds `record` to the windows of `updates` that contain it, and sets the values. An update
    /// with a null value is a session that merges into the last one. An error changes no state.
    fn apply(
        &mut self,
        context: &mut Context<'_>,
        record: &Record,
        updates: &mut [Update],
    ) -> Result<(), ProcessError>;
}

impl WindowedGroups {
    /// Returns how long after a window closes a new one can still be copied from it.
    pub(crate) fn copy_period_ms(self) -> i64 {
        match self.windows {
            Windows::Sliding(windows) => windows.size_ms,
            _ => 0,
        }
    }

    /// Adds a node whose results, of the type `ty`, are computed by `accumulators`. The stores
    /// `name` and `accumulator_store` must exist.
    pub(crate) fn accumulating_node(
        self,
        graph: &mut GraphBuilder,
        [name, accumulator_store]: [&str; 2],
        parent: NodeId,
        ty: Type,
        accumulators: impl Fn() -> Box<dyn WindowAccumulators> + Send + Sync + 'static,
    ) -> NodeId {
        let queue =
            (self.emit == EmitStrategy::OnWindowClose).then(|| TimeQueue::add_store(graph, name));
        let stores: Vec<&str> =
            [name].into_iter().chain(queue.as_deref()).chain([accumulator_store]).collect();
        let types = (Window::key_type(), ty.clone());
        // The aggregation only selects the windows to update.
        let select: AggregateFn = Arc::new(|_, _, _| Ok(Value::Bool(true)));
        let merge = Some(select.clone());
        let aggregation = Aggregation { init: Value::Null, add: select, subtract: None, merge, ty };
        let supplier: Supplier = Arc::new(move || {
            let mut processor = WindowAggregate::new(self, aggregation.clone());
            processor.accumulators = Some(accumulators());
            Box::new(processor)
        });
        let node = graph.processor(name, parent, supplier, &stores, types);
        self.declare_table(graph, node, name)
    }
}
