//! The interface between groupings and `count`, `aggregate` and `reduce`.

use super::Flow;
use crate::processor::AggregateFn;
use crate::topology::GraphBuilder;
use crate::{Type, Value};
use std::any::Any;
use std::fmt::Debug;

/// The functions that aggregate a group.
#[derive(Clone)]
pub(crate) struct Aggregation {
    /// The initial aggregate. Null for `reduce`.
    pub init: Value,
    pub add: AggregateFn,
    /// Set if [`Groups::subtracts`].
    pub subtract: Option<AggregateFn>,
    /// Set if [`Groups::merges`]. The record's value is the other aggregate.
    pub merge: Option<AggregateFn>,
    pub ty: Type,
}

pub(crate) trait Groups: Any + Debug + Send + Sync {
    /// Returns a description for messages, such as `a grouped stream`.
    fn describe(&self) -> &'static str;

    /// Whether members leave their group, as the rows of a table do.
    fn subtracts(&self) -> bool {
        false
    }

    /// Whether two groups can become one, as sessions do.
    fn merges(&self) -> bool {
        false
    }

    /// Aggregates `flow`, which has these groups, into the store `name`.
    fn aggregate(
        &self,
        graph: &mut GraphBuilder,
        name: &str,
        flow: Flow,
        aggregation: Aggregation,
    ) -> Flow;
}
