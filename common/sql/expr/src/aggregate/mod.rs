//! Aggregate functions.
//!
//! [`compute`] evaluates a call over a whole group. A view instead keeps state for each call, whose
//! form is the call's [`Strategy`]:
//!
//! 1. [`AggregateCall::input`] turns a row into the call's *input values*. Only this step can fail
//!    because of one row, so a view runs it for all calls before it changes any state.
//! 2. The values are added to the state with a weight. A negative weight retracts them.
//! 3. The result is read from the state. An error here belongs to the group.
//!
//! With `DISTINCT`, the caller counts the values that are equal by `key::encode`, and passes on
//! only one of them. The methods for views ignore `is_distinct`.
//!
//! # Invariants
//!
//! - A result depends only on the multiset of input values, never on their order of arrival or on
//!   values that were retracted. Sums are exact, also those of floats, and count their NaNs,
//!   infinities and `numeric` scales.
//! - A retraction may arrive before its insertion, so any count can be negative for a while.

mod accumulator;
mod bits;
mod group;
mod integer;
mod sorted;
mod statistics;
mod sum;
mod tally;
#[cfg(test)]
pub(crate) mod tests;

use std::fmt;

use sql_types::{Datum, Error, Jsonb, Order, Result, Type, key};

pub use self::accumulator::Accumulator;
pub use self::bits::BitOperator;
pub(crate) use self::group::compare_first;
pub use self::group::compute;
pub use self::statistics::{Divisor, Regression};

use crate::{Body, Context, Expr, Function};

/// A call of an aggregate function.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AggregateCall {
    pub function: &'static Function,
    /// `count(*)` has none. `percentile_cont(f) WITHIN GROUP (ORDER BY x)` has `[f, x]`.
    pub args: Vec<Expr>,
    pub is_distinct: bool,
    pub filter: Option<Expr>,
    pub order: Vec<(Expr, Order)>,
    pub ty: Type,
}

/// The implementation of an aggregate function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AggregateKind {
    Count,
    Sum,
    Avg,
    Min,
    Max,
    AnyValue,
    /// `bit_and`, `bit_or` and `bit_xor`, and for booleans `bool_and` and `bool_or`.
    Bits(BitOperator),
    Variance(Divisor),
    Stddev(Divisor),
    Regression(Regression),
    StringAgg,
    ArrayAgg,
    JsonbAgg,
    JsonbObjectAgg,
    PercentileCont,
    PercentileDisc,
    Mode,
}

/// The state from which a view computes a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// An [`Accumulator`]: `count`, `sum`, `avg`, `bool_and`, `variance`, ...
    Additive,
    /// The result is the first input value in this order, or null: `min`, `max` and `any_value`.
    /// There is exactly one input value, which is not null. Without retractions, the first one so
    /// far is all the state. Among equal values, the one whose `row::encode` is least is first.
    First(Order),
    /// All input values, for [`AggregateCall::finish_sorted`]: `array_agg`, `string_agg`, ...
    Sorted,
}

impl AggregateKind {
    /// Returns whether a call needs `WITHIN GROUP`.
    pub fn is_ordered_set(self) -> bool {
        matches!(self, Self::PercentileCont | Self::PercentileDisc | Self::Mode)
    }
}

impl AggregateCall {
    pub fn exprs(&self) -> Vec<&Expr> {
        let order = self.order.iter().map(|(expr, _)| expr);
        self.args.iter().chain(&self.filter).chain(order).collect()
    }

    pub fn exprs_mut(&mut self) -> Vec<&mut Expr> {
        let order = self.order.iter_mut().map(|(expr, _)| expr);
        self.args.iter_mut().chain(&mut self.filter).chain(order).collect()
    }

    /// Rejects a call whose result would be an array of arrays. The planner checks each call.
    pub fn check_supported(&self) -> Result<()> {
        let has_nested_result = match (self.kind()?, self.args.as_slice()) {
            (AggregateKind::ArrayAgg, [value]) => value.ty.element().is_some(),
            (AggregateKind::PercentileDisc, [fractions, value]) => {
                fractions.ty.element().is_some() && value.ty.element().is_some()
            }
            _ => false,
        };
        if has_nested_result {
            let feature = format!("{} of arrays", self.function.name);
            return Err(Error::unsupported(feature, "convert the arrays with to_jsonb"));
        }
        Ok(())
    }

    #[inline]
    fn kind(&self) -> Result<AggregateKind> {
        match self.function.body {
            Body::Aggregate(kind) => Ok(kind),
            _ => Err(self.unexpected("an aggregate")),
        }
    }

    #[cold]
    fn unexpected(&self, expected: &str) -> Error {
        Error::internal(format_args!("{} is not {expected}", self.function))
    }

    #[inline]
    pub fn strategy(&self) -> Strategy {
        use AggregateKind::*;
        match self.kind() {
            Ok(Min | AnyValue) => Strategy::First(Order::ASCENDING),
            Ok(Max) => Strategy::First(Order::DESCENDING),
            Ok(StringAgg | ArrayAgg | JsonbAgg | JsonbObjectAgg) => Strategy::Sorted,
            Ok(PercentileCont | PercentileDisc | Mode) => Strategy::Sorted,
            // `Accumulator::new` reports a function that is not an aggregate.
            Ok(Count | Sum | Avg | Bits(_) | Variance(_) | Stddev(_) | Regression(_)) | Err(_) => {
                Strategy::Additive
            }
        }
    }

    /// Returns the part of `order` that can affect the result.
    #[inline]
    fn effective_order(&self) -> &[(Expr, Order)] {
        if self.strategy() == Strategy::Sorted { &self.order } else { &[] }
    }

    /// Returns the number of input values: the arguments, and for [`Strategy::Sorted`] then the
    /// expressions of `order`.
    pub fn input_width(&self) -> usize {
        self.args.len() + self.effective_order().len()
    }

    /// Appends the input values of `row` to `values`. Returns false and appends nothing if the call
    /// skips the row, because of its filter or of a null argument. An error appends nothing either.
    pub fn input(&self, row: &[Datum], context: &Context, values: &mut Vec<Datum>) -> Result<bool> {
        let start = values.len();
        let is_accepted = self.append_input(row, context, values);
        if !matches!(is_accepted, Ok(true)) {
            values.truncate(start);
        }
        is_accepted
    }

    fn append_input(
        &self,
        row: &[Datum],
        context: &Context,
        values: &mut Vec<Datum>,
    ) -> Result<bool> {
        if let Some(filter) = &self.filter
            && !filter.is_true(row, context)?
        {
            return Ok(false);
        }
        let start = values.len();
        for expr in self.args.iter().chain(self.effective_order().iter().map(|(expr, _)| expr)) {
            values.push(expr.eval(row, context)?);
        }
        Ok(match (self.kind()?, &values[start..start + self.args.len()]) {
            (AggregateKind::StringAgg, [value, _]) => !value.is_null(),
            (AggregateKind::JsonbObjectAgg, [key, _]) => {
                // An invalid key is an error of its row, not of the group.
                Jsonb::key_from_datum(key, context.zone())?;
                true
            }
            (_, args) => !(self.function.is_strict && args.iter().any(Datum::is_null)),
        })
    }

    /// Appends bytes that order the input values of a [`Strategy::Sorted`] call: by `order`, then
    /// by the arguments. They are prefix-free, and equal exactly if all values are equal.
    pub fn encode_sort_key(&self, values: &[Datum], key: &mut Vec<u8>) {
        for (value, (_, order)) in values.iter().skip(self.args.len()).zip(&self.order) {
            key::encode(value, *order, key);
        }
        for value in values.iter().take(self.args.len()) {
            key::encode(value, Order::ASCENDING, key);
        }
    }

    /// Returns the result of a [`Strategy::Sorted`] call. Each entry has input values and their
    /// positive count, and the entries are ordered by [`Self::encode_sort_key`].
    pub fn finish_sorted(&self, entries: &[(&[Datum], u64)], context: &Context) -> Result<Datum> {
        sorted::finish(self, entries, context)
    }
}

impl fmt::Display for AggregateCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let distinct = if self.is_distinct { "DISTINCT " } else { "" };
        let args: Vec<_> = self.args.iter().map(Expr::to_string).collect();
        let args = if args.is_empty() { "*".to_owned() } else { args.join(", ") };
        write!(f, "{}({distinct}{args}", self.function.name)?;
        for (index, (expr, order)) in self.order.iter().enumerate() {
            let separator = if index == 0 { " ORDER BY " } else { ", " };
            let order = match (order.is_descending, order.nulls_first) {
                (false, false) => "",
                (false, true) => " NULLS FIRST",
                (true, true) => " DESC",
                (true, false) => " DESC NULLS LAST",
            };
            write!(f, "{separator}{expr}{order}")?;
        }
        f.write_str(")")?;
        match &self.filter {
            Some(filter) => write!(f, " FILTER (WHERE {filter})"),
            None => Ok(()),
        }
    }
}
