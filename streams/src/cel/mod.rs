//! CEL expressions: parsed by the `cel` crate, type-checked and evaluated here.
//!
//! An expression is compiled once, before the app starts. [`check`] types each syntax node and
//! lowers it to [`op::Op`], with all names resolved. [`optimize`] folds its constants and finds the
//! fields that it reads, and [`eval`] runs it.
//!
//! An expression is at most [`MAX_EXPRESSION_BYTES`] long and [`MAX_DEPTH`] deep. An evaluation is
//! limited to [`MAX_STEPS`] loop steps, [`MAX_TEXT_BYTES`] per string and [`MAX_EVALUATION_BYTES`]
//! of memory. Evaluation is pure, so the same record always gives the same result.

mod budget;
mod builtins;
mod check;
#[cfg(test)]
mod conformance;
mod duration;
mod encodings;
mod eval;
mod format;
mod functions;
mod lists;
mod logical;
mod math;
mod op;
mod optimize;
mod param;
mod parse;
mod pattern;
mod problem;
mod scope;
mod show;
mod strict;
mod strings;
#[cfg(test)]
mod tests;
mod time_text;
mod times;
mod timestamp;
mod type_names;
mod types;
mod user;
mod zone_text;

pub(crate) use budget::{Budget, deep_size};
pub(crate) use check::{convert, infer};
pub(crate) use duration::parse_duration;
pub use functions::{FUNCTIONS, Function};
pub use op::EvalError;
pub use problem::Problem;
pub(crate) use scope::VARIABLES;
pub use scope::{Bindings, Scope};
pub(crate) use time_text::epoch_millis;
pub(crate) use user::UserFunction;

use crate::value::Fields;
use crate::{Type, Value};
use eval::Evaluation;
use op::Op;
use std::sync::Arc;

/// Maximum expression length in bytes.
pub const MAX_EXPRESSION_BYTES: usize = 8 * 1024;
/// Maximum nesting depth of an expression.
pub const MAX_DEPTH: usize = 64;
/// Maximum iterations of `map`, `filter`, `all`, `exists` and `exists_one` per evaluation.
pub const MAX_STEPS: u32 = 1_000_000;
/// Maximum size of a string returned by a function.
pub const MAX_TEXT_BYTES: usize = 16 * 1024 * 1024;
/// Memory limit per evaluation. A worker has 1 GiB by default.
pub const MAX_EVALUATION_BYTES: usize = 128 * 1024 * 1024;

/// A compiled expression. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Expression {
    source: Arc<str>,
    root: Arc<Op>,
    ty: Type,
    has_decimals: bool,
    ambiguous_division: Option<Arc<Problem>>,
    unknown_columns: Arc<[Problem]>,
    input_fields: Fields,
    reads_key: bool,
    calls: Arc<[Arc<UserFunction>]>,
}

impl Expression {
    /// Compiles `source` with the variables of `scope`. Errors have a 1-based line and column, and
    /// suggest a fix.
    pub fn compile(source: &str, scope: &Scope) -> Result<Expression, Problem> {
        let check::Root { mut op, ty, has_decimals, ambiguous_division, unknown_columns, calls } =
            parse::with_large_stack(|| {
                let parsed = parse::parse(source)?;
                check::check(&parsed, scope)
            })?;
        optimize::simplify(&mut op);
        let input = scope.find("value").or_else(|| scope.find("left"));
        let input_fields = input
            .map_or_else(Fields::none, |(var, _)| optimize::fields_read(&mut op, var, Fields::All));
        let reads_key = scope.find("key").is_some_and(|(var, _)| {
            optimize::fields_read(&mut op, var, Fields::All) != Fields::none()
        });
        let root = Arc::new(op);
        let ty = (&ty).into();
        let ambiguous_division = ambiguous_division.map(Arc::new);
        Ok(Expression {
            source: source.into(),
            root,
            ty,
            has_decimals,
            ambiguous_division,
            unknown_columns: unknown_columns.into(),
            input_fields,
            reads_key,
            calls: calls.into(),
        })
    }

    pub fn type_of(&self) -> &Type {
        &self.ty
    }

    /// Returns whether the expression creates decimals, which [`Type`] describes as `dyn`.
    pub(crate) fn has_decimals(&self) -> bool {
        self.has_decimals
    }

    /// Returns the first division that truncates only if a record has whole numbers.
    pub(crate) fn ambiguous_division(&self) -> Option<&Problem> {
        self.ambiguous_division.as_deref()
    }

    /// Returns the reads of columns that a CSV row does not have.
    pub(crate) fn unknown_columns(&self) -> &[Problem] {
        &self.unknown_columns
    }

    /// Returns the fields that the expression reads of `value`, or of `left` in a join.
    pub(crate) fn input_fields(&self) -> &Fields {
        &self.input_fields
    }

    /// Returns the app's functions that the expression calls.
    pub(crate) fn calls(&self) -> &[Arc<UserFunction>] {
        &self.calls
    }

    pub fn source(&self) -> &str {
        &self.source
    }

    #[inline]
    pub fn eval(&self, bindings: &Bindings<'_>) -> Result<Value, EvalError> {
        self.eval_with(bindings, &[])
    }

    /// Evaluates with `extra` bound to the [`Scope::with_variable`] variables, in order. Missing
    /// values are null.
    #[inline]
    pub fn eval_with(&self, bindings: &Bindings<'_>, extra: &[&Value]) -> Result<Value, EvalError> {
        self.eval_within(bindings, extra, &mut Budget::default())
    }

    /// Like [`Expression::eval_with`], with one budget for evaluations whose results are kept
    /// together.
    pub(crate) fn eval_within(
        &self,
        bindings: &Bindings<'_>,
        extra: &[&Value],
        budget: &mut Budget,
    ) -> Result<Value, EvalError> {
        if let Some(key) = &self.unsigned_key(bindings) {
            return self.eval_within(&Bindings { key, ..*bindings }, extra, budget);
        }
        Evaluation { bindings, extra, budget, is_strict: false }.owned(&self.root, None)
    }

    /// Returns the key that the expression reads, if it differs from the record's.
    #[inline]
    fn unsigned_key(&self, bindings: &Bindings<'_>) -> Option<Value> {
        self.reads_key.then(|| bindings.key.unsigned_key())?
    }

    /// Evaluates a condition. A non-boolean result, which can only come from JSON, is an error.
    pub fn holds(&self, bindings: &Bindings<'_>) -> Result<bool, EvalError> {
        self.test(bindings, false)
    }

    /// Like [`Expression::holds`], but `==`, `!=` and `in` fail on types that are never equal, such
    /// as an int and a string. In an interactive search, such a comparison is a mistake.
    pub fn holds_strictly(&self, bindings: &Bindings<'_>) -> Result<bool, EvalError> {
        self.test(bindings, true)
    }

    #[inline]
    fn test(&self, bindings: &Bindings<'_>, is_strict: bool) -> Result<bool, EvalError> {
        if let Some(key) = &self.unsigned_key(bindings) {
            return self.test(&Bindings { key, ..*bindings }, is_strict);
        }
        let evaluation = Evaluation { bindings, extra: &[], budget: &Budget::default(), is_strict };
        if matches!(*self.root, Op::Equal { .. } | Op::Compare(..) | Op::And(_) | Op::Or(_)) {
            return evaluation.truth(&self.root, None);
        }
        match evaluation.owned(&self.root, None)? {
            Value::Bool(holds) => Ok(holds),
            other => Err(EvalError::new(format!(
                "`{}` is {} here, not true or false",
                self.source,
                other.type_of()
            ))),
        }
    }
}
