//! The parts of a value that an app reads.

use protocol::Str;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A selection of nested fields. It applies to maps: any other value is selected whole.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Fields {
    #[default]
    All,
    Only(Arc<BTreeMap<Str, Fields>>),
}

impl Fields {
    pub(crate) fn none() -> Fields {
        Fields::Only(Arc::default())
    }

    /// Selects `inner` of the field `name`.
    pub(crate) fn one(name: &Str, inner: Fields) -> Fields {
        Fields::Only(Arc::new([(name.clone(), inner)].into()))
    }

    /// Returns the selection within the field `name`, or `None` if it is not selected.
    #[inline]
    pub(crate) fn within(&self, name: &str) -> Option<&Fields> {
        match self {
            Fields::All => Some(self),
            Fields::Only(fields) => fields.get(name),
        }
    }

    pub(crate) fn add(&mut self, other: &Fields) {
        let (Fields::Only(fields), Fields::Only(other)) = (&mut *self, other) else {
            *self = Fields::All;
            return;
        };
        for (name, inner) in other.iter() {
            Arc::make_mut(fields).entry(name.clone()).or_insert_with(Fields::none).add(inner);
        }
    }

    /// Returns whether one is a clone of the other.
    #[inline]
    pub(crate) fn is_same(&self, other: &Fields) -> bool {
        match (self, other) {
            (Fields::All, Fields::All) => true,
            (Fields::Only(fields), Fields::Only(other)) => Arc::ptr_eq(fields, other),
            _ => false,
        }
    }
}
