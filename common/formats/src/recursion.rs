//! Reads recursive types by unrolling them.
//!
//! Connect schemas have no cycles, and sinks rely on that. A read plan therefore repeats a recursive
//! type a limited number of times and ends in a placeholder. When a record reaches the placeholder,
//! the plan is rebuilt deeper and the record is read again. Plans only grow, so the schema that a
//! sink sees rarely changes.

use std::fmt;
use std::sync::Arc;

use connect_api::{Schema, SchemaBuilder};
use parking_lot::Mutex;

use crate::format::FormatError;
use crate::limits::check_depth;

const PLACEHOLDER_FIELD: &str = "__recursion";
const TOO_SHALLOW: &str = "the value is nested deeper than its unrolled schema";

/// Returns the schema that ends a recursion. No value has it. It has a required field, because
/// Parquet has no empty groups, and so that projecting a deeper value onto it fails.
pub(crate) fn placeholder() -> SchemaBuilder {
    SchemaBuilder::structure().field(PLACEHOLDER_FIELD, Schema::boolean())
}

/// Returns whether a schema contains a placeholder.
pub(crate) fn is_unrolled(schema: &Schema) -> bool {
    schema
        .fields()
        .iter()
        .any(|field| field.name == PLACEHOLDER_FIELD || is_unrolled(&field.schema))
        || [schema.key_schema(), schema.value_schema()].into_iter().flatten().any(is_unrolled)
}

/// Returns the error of a read that reaches a placeholder.
pub(crate) fn too_shallow() -> FormatError {
    FormatError::data(TOO_SHALLOW)
}

pub(crate) fn is_too_shallow(error: &FormatError) -> bool {
    match error {
        FormatError::InField(_, cause) => is_too_shallow(cause),
        FormatError::Data(message) => message == TOO_SHALLOW,
        FormatError::Schema(_) => false,
    }
}

/// The number of times that types may repeat on a path from the root of a plan.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RecursionLimit(usize);

impl RecursionLimit {
    /// Returns whether the last type of `path` must become a placeholder.
    pub(crate) fn is_reached<T>(self, path: &[T], same: impl Fn(&T, &T) -> bool) -> bool {
        let is_repeat = |at: usize| path[..at].iter().any(|outer| same(outer, &path[at]));
        path.len().checked_sub(1).is_some_and(is_repeat)
            && (0..path.len()).filter(|at| is_repeat(*at)).count() > self.0
    }
}

type Build<P> = Box<dyn Fn(RecursionLimit) -> Result<P, FormatError> + Send + Sync>;

/// A read plan that grows with its records if the schema is recursive.
pub(crate) enum Unrolled<P> {
    Fixed(P),
    Recursive { build: Build<P>, deepest: Mutex<(RecursionLimit, Arc<P>)> },
}

impl<P> fmt::Debug for Unrolled<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Unrolled").finish_non_exhaustive()
    }
}

impl<P: AsRef<Schema>> Unrolled<P> {
    pub(crate) fn new(
        build: impl Fn(RecursionLimit) -> Result<P, FormatError> + Send + Sync + 'static,
    ) -> Result<Self, FormatError> {
        let plan = build(RecursionLimit(0))?;
        if !is_unrolled(plan.as_ref()) {
            return Ok(Unrolled::Fixed(plan));
        }
        let deepest = Mutex::new((RecursionLimit(0), Arc::new(plan)));
        Ok(Unrolled::Recursive { build: Box::new(build), deepest })
    }

    /// Returns the schema of all values.
    pub(crate) fn fixed_schema(&self) -> Result<&Schema, FormatError> {
        match self {
            Unrolled::Fixed(plan) => Ok(plan.as_ref()),
            Unrolled::Recursive { .. } => {
                Err(FormatError::schema("a recursive schema can be read, but not written"))
            }
        }
    }

    /// Calls `read` with a plan that is deep enough. A failed read leaves the plan unchanged.
    pub(crate) fn with<T>(
        &self,
        read: impl Fn(&P) -> Result<T, FormatError>,
    ) -> Result<T, FormatError> {
        let (build, deepest) = match self {
            Unrolled::Fixed(plan) => return read(plan),
            Unrolled::Recursive { build, deepest } => (build, deepest),
        };
        let (mut recursion_limit, mut plan) = deepest.lock().clone();
        let value = loop {
            match read(&plan) {
                Err(error) if is_too_shallow(&error) => recursion_limit.0 += 1,
                result => break result?,
            }
            check_depth(recursion_limit.0)?;
            plan = Arc::new(build(recursion_limit)?);
        };
        let (cached_limit, cached_plan) = &mut *deepest.lock();
        if recursion_limit.0 > cached_limit.0 {
            (*cached_limit, *cached_plan) = (recursion_limit, plan);
        }
        Ok(value)
    }
}
