//! The output of a planned operator, and the facts that hold for it.

use std::ops::Deref;

use sql_types::Field;

use super::{FragmentId, NodeId};

/// The output of a node. Any number of nodes can read it.
#[derive(Clone, Debug)]
pub(crate) struct Stream {
    pub(super) node: NodeId,
    pub(super) fragment: FragmentId,
    pub properties: Properties,
}

impl Deref for Stream {
    type Target = Properties;

    fn deref(&self) -> &Properties {
        &self.properties
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Properties {
    pub columns: Vec<Field>,
    /// Whether all weights are positive.
    pub is_append_only: bool,
    /// The `timestamp` and `timestamptz` columns that have a watermark.
    pub watermarks: Vec<usize>,
    /// Whether the rows are versions of a table. A late one is never dropped: its time is raised.
    pub has_versions: bool,
    pub distribution: Distribution,
    /// Columns that are unique at the end of every flush, and whose values always belong to the
    /// same task. A sink with such a key needs no state. A key of the query is not enough, since an
    /// exchange can deliver a new row before the retraction of the old one.
    pub unique_key: Option<Vec<usize>>,
}

/// The task that has a row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Distribution {
    Any,
    /// The task that an exchange by these columns, in this order, would choose.
    Hash(Vec<usize>),
    /// The fragment has one task.
    Single,
}

impl Distribution {
    /// Returns the distribution after `map` has moved or dropped columns.
    pub(crate) fn map(&self, map: impl Fn(usize) -> Option<usize>) -> Self {
        let Self::Hash(columns) = self else { return self.clone() };
        let columns: Option<_> = columns.iter().map(|column| map(*column)).collect();
        columns.map_or(Self::Any, Self::Hash)
    }
}

impl Properties {
    /// Returns the properties of an updating stream without watermarks or a unique key.
    pub(crate) fn new(columns: &[Field], distribution: Distribution) -> Self {
        Self {
            columns: columns.to_vec(),
            is_append_only: false,
            watermarks: Vec::new(),
            has_versions: false,
            distribution,
            unique_key: None,
        }
    }

    /// Returns the same properties for rows that have `columns`, after `map` has moved or dropped
    /// the current ones.
    pub(crate) fn map(&self, columns: &[Field], map: impl Fn(usize) -> Option<usize>) -> Self {
        let map_key = |key: &Vec<usize>| key.iter().map(|column| map(*column)).collect();
        Self {
            columns: columns.to_vec(),
            is_append_only: self.is_append_only,
            watermarks: self.watermarks.iter().filter_map(|column| map(*column)).collect(),
            has_versions: self.has_versions,
            distribution: self.distribution.map(&map),
            unique_key: self.unique_key.as_ref().and_then(map_key),
        }
    }

    /// Returns whether rows that are equal in `keys` are in the same task.
    pub(crate) fn is_partitioned_by(&self, keys: &[usize]) -> bool {
        match &self.distribution {
            Distribution::Any => false,
            Distribution::Hash(columns) => columns.iter().all(|column| keys.contains(column)),
            Distribution::Single => true,
        }
    }
}
