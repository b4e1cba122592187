//! The inputs of the catalog.

use std::sync::Arc;

use sql_types::{Field, Result};

/// Describes a session, and the relations that its user may see.
pub trait Server: Send + Sync {
    fn user(&self) -> &str;

    /// Returns the name and the value of each setting.
    fn settings(&self) -> Vec<(String, String)>;

    /// Returns the relations, whose names are distinct. The call may block.
    fn relations(&self) -> Result<Arc<[RelationInfo]>>;
}

/// A relation as tools see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RelationInfo {
    pub name: String,
    pub kind: RelationKind,
    /// The columns of `*`.
    pub columns: Vec<Field>,
    /// The indexes of the columns that are never null.
    pub not_null: Vec<usize>,
    pub primary_key: Option<Vec<usize>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RelationKind {
    /// A topic whose records add rows.
    Source,
    /// A topic whose records replace or delete the row with their key.
    Table,
    /// The topic of an app's materialized view.
    View,
}

impl RelationKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Source => "source",
            Self::Table => "table",
            Self::View => "view",
        }
    }
}
