//! A checked expression, and the semantics of its operators.

use super::pattern::Pattern;
use super::scope::Var;
use super::times::Time;
use super::types::Type;
use super::user::UserFunction;
use super::{MAX_EVALUATION_BYTES, MAX_TEXT_BYTES, budget, logical, math};
use crate::Value;
use crate::value::logical::TimeKind;
use crate::value::{Logical, MapTemplate, Temporal, integer, number};
use protocol::{Str, TextKind};
use std::cmp::Ordering;
use std::sync::Arc;

/// An error evaluating an expression.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", .0.message)]
pub struct EvalError(Box<Details>);

/// Boxed, so that results are returned in registers.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Details {
    message: String,
    cause: ErrorKind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ErrorKind {
    /// A missing field, a wrong type or malformed text.
    Input,
    /// An overflow or a division by zero.
    Arithmetic,
    /// A failed call of one of the app's functions.
    Function,
    Limit,
}

impl EvalError {
    #[cold]
    pub(crate) fn new(message: impl Into<String>) -> EvalError {
        EvalError(Box::new(Details { message: message.into(), cause: ErrorKind::Input }))
    }

    /// Creates an unrecoverable error for an exceeded limit.
    pub(super) fn limit(message: String) -> EvalError {
        EvalError(Box::new(Details { message, cause: ErrorKind::Limit }))
    }

    pub(super) fn arithmetic(message: String) -> EvalError {
        EvalError(Box::new(Details { message, cause: ErrorKind::Arithmetic }))
    }

    pub(super) fn function(message: String) -> EvalError {
        EvalError(Box::new(Details { message, cause: ErrorKind::Function }))
    }

    pub(super) fn is_limit(&self) -> bool {
        self.0.cause == ErrorKind::Limit
    }

    /// Returns whether a value was malformed, as opposed to a result being out of range.
    pub(crate) fn is_invalid_input(&self) -> bool {
        self.0.cause == ErrorKind::Input
    }
}

pub(super) type Result<T> = std::result::Result<T, EvalError>;
/// A function of the library: its arguments (the receiver first) and its compiled pattern, if it
/// takes one.
pub(super) type Run = fn(&[&Value], Option<&Pattern>) -> Result<Value>;

/// Computes the memory size of a function's result.
pub(super) type Size = fn(&Value) -> usize;

/// A resolved expression. Operand types are rechecked at runtime, since they may come from JSON.
#[derive(Debug)]
pub(super) enum Op {
    Const(Value),
    Var(Var),
    /// A loop's variable: 0 is the innermost loop's.
    Local(usize),
    Not(Box<Op>),
    Negate(Box<Op>),
    Arithmetic(Arithmetic, Box<(Op, Op)>),
    Equal {
        negated: bool,
        sides: Box<(Op, Op)>,
    },
    Compare(Compare, Box<(Op, Op)>),
    And(Box<(Op, Op)>),
    Or(Box<(Op, Op)>),
    If(Box<(Op, Op, Op)>),
    In(Box<(Op, Op)>),
    Index(Box<(Op, Op)>),
    /// A field or an element, or null if it is absent.
    OptionalIndex(Box<(Op, Op)>),
    /// The first value, or the second if the first is null.
    OrElse(Box<(Op, Op)>),
    /// Evaluates the second with the first as the innermost local.
    Bind(Box<(Op, Op)>),
    Field(Box<Op>, Str),
    Has(Box<Op>, Str),
    List(Box<[Op]>),
    Map(Box<[(Op, Op)]>),
    /// A map with constant keys.
    Record(Box<MapTemplate>, Box<[Op]>),
    Call {
        run: Run,
        size: Size,
        args: Box<[Op]>,
        pattern: Option<Box<Pattern>>,
    },
    UserCall(Arc<UserFunction>, Box<[Op]>),
    Loop {
        kind: Loop,
        parts: Box<LoopParts>,
    },
    /// Converts timestamps and durations in the root expression's result to strings.
    TimesAsText(Box<Op>),
}

impl Op {
    pub(super) fn operands(&mut self) -> Vec<&mut Op> {
        match self {
            Op::Const(_) | Op::Var(_) | Op::Local(_) => Vec::new(),
            Op::Not(inner)
            | Op::Negate(inner)
            | Op::Field(inner, _)
            | Op::Has(inner, _)
            | Op::TimesAsText(inner) => vec![inner.as_mut()],
            Op::Arithmetic(_, sides)
            | Op::Equal { sides, .. }
            | Op::Compare(_, sides)
            | Op::And(sides)
            | Op::Or(sides)
            | Op::In(sides)
            | Op::Index(sides)
            | Op::OptionalIndex(sides)
            | Op::OrElse(sides)
            | Op::Bind(sides) => vec![&mut sides.0, &mut sides.1],
            Op::If(parts) => vec![&mut parts.0, &mut parts.1, &mut parts.2],
            Op::List(all)
            | Op::Record(_, all)
            | Op::UserCall(_, all)
            | Op::Call { args: all, .. } => all.iter_mut().collect(),
            Op::Map(entries) => entries.iter_mut().flat_map(|(key, value)| [key, value]).collect(),
            Op::Loop { parts, .. } => {
                let LoopParts { range, condition, yields } = &mut **parts;
                [range].into_iter().chain(condition).chain(yields).collect()
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Compare {
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loop {
    All,
    Exists,
    ExistsOne,
    Filter,
    Map,
    SortBy,
}

#[derive(Debug)]
pub(super) struct LoopParts {
    pub range: Op,
    /// The condition; always true for `map` with two arguments.
    pub condition: Option<Op>,
    /// The transform of `map`, or the key of `sortBy`.
    pub yields: Option<Op>,
}

pub(super) fn field<'v>(value: &'v Value, name: &Str) -> Result<&'v Value> {
    match value {
        Value::Map(map) => map
            .get(name.as_str())
            .ok_or_else(|| EvalError::new(format!("there is no field `{name}`"))),
        other => Err(EvalError::new(format!("{} has no field `{name}`", Type::of(other)))),
    }
}

/// Null has no fields. Any other non-map value is an error.
pub(super) fn has(value: &Value, name: &Str) -> Result<bool> {
    match value {
        Value::Map(_) => Ok(value.get(name).is_some()),
        Value::Null => Ok(false),
        other => Err(EvalError::new(format!("{} has no fields: has(….{name})", Type::of(other)))),
    }
}

pub(super) fn index(value: &Value, at: &Value) -> Result<Value> {
    let at = &*at.raw();
    match (value, at) {
        (Value::List(elements), Value::Int(i)) => {
            usize::try_from(*i).ok().and_then(|i| elements.get(i)).cloned().ok_or_else(|| {
                EvalError::new(format!("index {i} is out of a list of {}", elements.len()))
            })
        }
        (Value::List(_), Value::Double(i)) if *i == i.trunc() => {
            index(value, &Value::Int(*i as i64))
        }
        (Value::List(_), Value::String(i)) if i.kind() == TextKind::Number => {
            index(value, &at.operand())
        }
        (Value::Map(_), Value::String(name)) if name.kind() == TextKind::Text => {
            field(value, name).cloned()
        }
        (value, at) => {
            Err(EvalError::new(format!("{}[{}] is not possible", Type::of(value), Type::of(at))))
        }
    }
}

/// Like [`index`], but only a wrong type is an error.
pub(super) fn optional_index(value: &Value, at: &Value) -> Result<Value> {
    let found = match (value, &*at.raw()) {
        (Value::Null, _) | (_, Value::Null) => None,
        (Value::Map(map), Value::String(name)) if name.kind() == TextKind::Text => map.get(name),
        (Value::List(list), Value::Int(i)) => usize::try_from(*i).ok().and_then(|i| list.get(i)),
        _ => return index(value, at),
    };
    Ok(found.cloned().unwrap_or_default())
}

pub(super) fn is_in(element: &Value, range: &Value) -> Result<bool> {
    match (element, range) {
        (element, Value::List(elements)) => {
            Ok(elements.iter().any(|e| logical::equals(e, element)))
        }
        (key, Value::Map(map)) => {
            Ok(key.raw().as_text().is_some_and(|key| map.contains_key(key.as_str())))
        }
        (_, other) => Err(EvalError::new(format!("{} has no elements", Type::of(other)))),
    }
}

pub(super) fn negate(value: &Value) -> Result<Value> {
    let value = &*value.unwrapped();
    if let Some(time) = Temporal::of(value).filter(|time| time.kind == TimeKind::Duration)
        && let Some(negated) = (Temporal { nanos: -time.nanos, ..time }).into_value()
    {
        return Ok(negated);
    }
    if value.is_decimal() || Logical::of(value).and_then(Logical::unsigned).is_some() {
        return math::decimal_arithmetic(Arithmetic::Subtract, &Value::Int(0), value);
    }
    match &*value.operand() {
        Value::Int(value) => {
            value.checked_neg().map(Value::Int).ok_or_else(|| overflow("-", *value, 0))
        }
        Value::Double(value) => Ok(Value::Double(-value)),
        other => Err(EvalError::new(format!("-{} is not possible", Type::of(other)))),
    }
}

fn overflow(operator: &str, a: i64, b: i64) -> EvalError {
    EvalError::arithmetic(format!("{a} {operator} {b} is out of an int's range"))
}

pub(super) fn arithmetic(operator: Arithmetic, a: &Value, b: &Value) -> Result<Value> {
    match (a, b) {
        (Value::Int(a), Value::Int(b)) => int_arithmetic(operator, *a, *b),
        (Value::Double(a), Value::Double(b)) => double_arithmetic(operator, *a, *b),
        (Value::Int(a), Value::Double(b)) => double_arithmetic(operator, *a as f64, *b),
        (Value::Double(a), Value::Int(b)) => double_arithmetic(operator, *a, *b as f64),
        _ if logical::applies_to(a) || logical::applies_to(b) => {
            logical::arithmetic(operator, a, b)
        }
        _ if a.is_decimal() || b.is_decimal() => math::decimal_arithmetic(operator, a, b),
        (Value::String(a), b) if a.kind() == TextKind::Number => {
            arithmetic(operator, &Value::Double(integer::to_f64(a)), b)
        }
        (a, Value::String(b)) if b.kind() == TextKind::Number => {
            arithmetic(operator, a, &Value::Double(integer::to_f64(b)))
        }
        _ if operator == Arithmetic::Add => concatenate(a, b),
        _ => Err(mismatch(operator.symbol(), a, b)),
    }
}

impl Arithmetic {
    pub(super) fn symbol(self) -> &'static str {
        match self {
            Arithmetic::Add => "+",
            Arithmetic::Subtract => "-",
            Arithmetic::Multiply => "*",
            Arithmetic::Divide => "/",
            Arithmetic::Modulo => "%",
        }
    }
}

pub(super) fn mismatch(operator: &str, a: &Value, b: &Value) -> EvalError {
    EvalError::new(format!("{} {operator} {} is not possible", Type::of(a), Type::of(b)))
}

#[inline]
pub(super) fn int_arithmetic(operator: Arithmetic, a: i64, b: i64) -> Result<Value> {
    let result = match operator {
        Arithmetic::Add => a.checked_add(b),
        Arithmetic::Subtract => a.checked_sub(b),
        Arithmetic::Multiply => a.checked_mul(b),
        Arithmetic::Divide | Arithmetic::Modulo if b == 0 => {
            return Err(EvalError::arithmetic(format!(
                "{a} {} 0: division by zero",
                operator.symbol()
            )));
        }
        Arithmetic::Divide => a.checked_div(b),
        Arithmetic::Modulo => a.checked_rem(b),
    };
    result.map(Value::Int).ok_or_else(|| overflow(operator.symbol(), a, b))
}

fn double_arithmetic(operator: Arithmetic, a: f64, b: f64) -> Result<Value> {
    Ok(Value::Double(match operator {
        Arithmetic::Add => a + b,
        Arithmetic::Subtract => a - b,
        Arithmetic::Multiply => a * b,
        Arithmetic::Divide => a / b,
        Arithmetic::Modulo => return Err(EvalError::new("% is for ints: use int(…) on both")),
    }))
}

fn concatenate(a: &Value, b: &Value) -> Result<Value> {
    let check_limit = |length: usize, limit: usize| {
        if length > limit {
            return Err(EvalError::new(format!("the result exceeds {limit} bytes")));
        }
        Ok(())
    };
    let check_text_length = |a: usize, b: usize| check_limit(a + b, MAX_TEXT_BYTES);
    match (a, b) {
        (Value::String(a), Value::String(b)) if a.kind() == b.kind() => {
            check_text_length(a.len(), b.len())?;
            Ok(Value::from([a.as_str(), b.as_str()].concat()))
        }
        (Value::Bytes(a), Value::Bytes(b)) => {
            check_text_length(a.len(), b.len())?;
            Ok(Value::Bytes([a.as_ref(), b.as_ref()].concat().into()))
        }
        (Value::List(a), Value::List(b)) => {
            check_limit(budget::list_bytes(a.len() + b.len()), MAX_EVALUATION_BYTES)?;
            Ok(Value::list(a.iter().chain(b.iter()).cloned().collect()))
        }
        (a, b) => Err(mismatch("+", a, b)),
    }
}

/// Compares values of the same kind. Returns `None` for different kinds and NaN.
pub(super) fn order(first: &Value, second: &Value) -> Option<Ordering> {
    match (first, second) {
        (Value::Int(a), Value::Int(b)) => Some(a.cmp(b)),
        (Value::Double(a), Value::Double(b)) => a.partial_cmp(b),
        (Value::Int(a), Value::Double(b)) => (*a as f64).partial_cmp(b),
        (Value::Double(a), Value::Int(b)) => a.partial_cmp(&(*b as f64)),
        (Value::String(a), _) | (_, Value::String(a)) if a.kind() == TextKind::Number => {
            number::order(first, second)
        }
        (Value::String(a), Value::String(b)) if a.kind() == b.kind() => match a.kind() {
            TextKind::Text => Some(a.cmp(b)),
            _ => Time::of(first)?.order(Time::of(second)?),
        },
        (Value::Bytes(a), Value::Bytes(b)) => Some(a.cmp(b)),
        (Value::Bool(a), Value::Bool(b)) => Some(a.cmp(b)),
        _ => None,
    }
}

#[inline]
pub(super) fn compare(operator: Compare, a: &Value, b: &Value) -> Result<bool> {
    let is_nan = |v: &Value| matches!(v, Value::Double(d) if d.is_nan());
    if is_nan(a) || is_nan(b) {
        return Ok(false);
    }
    let order = match (a, b) {
        (Value::Int(a), Value::Int(b)) => a.cmp(b),
        _ => logical::order(a, b).ok_or_else(|| mismatch("<", a, b))?,
    };
    Ok(match operator {
        Compare::Less => order.is_lt(),
        Compare::LessOrEqual => order.is_le(),
        Compare::Greater => order.is_gt(),
        Compare::GreaterOrEqual => order.is_ge(),
    })
}
