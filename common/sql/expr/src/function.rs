//! One overload of a built-in function or operator.

use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;

use sql_types::{Datum, Result, Type, Zone};

use crate::Context;
use crate::aggregate::AggregateKind;
use crate::environment::Environment;
use crate::window::WindowKind;

/// An overload. Operators are functions that are named by their symbol, as in `pg_operator`.
///
/// Each exists once, in the [`Table`](crate::Table). `Display` writes its signature.
pub struct Function {
    pub name: &'static str,
    pub params: Vec<Param>,
    /// Whether the last parameter takes one or more arguments.
    pub is_variadic: bool,
    pub returns: Param,
    /// The names and types of the columns of a set-returning function that returns records.
    pub columns: Vec<(&'static str, Param)>,
    /// Whether a null argument gives null, or no rows, without a call of the body.
    pub is_strict: bool,
    pub volatility: Volatility,
    /// Whether only an ad-hoc query can call it, because it reads the session's
    /// [`Environment`](crate::environment::Environment) or uses a type of the system catalog.
    pub needs_session: bool,
    pub body: Body,
}

/// The type of a parameter or a result. The polymorphic ones resolve as in PostgreSQL.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Param {
    Exact(Type),
    /// Any type, independently of the other arguments. PostgreSQL calls it `"any"`.
    Any,
    AnyElement,
    AnyNonArray,
    AnyArray,
    AnyCompatible,
    AnyCompatibleArray,
}

/// The inputs of a function other than its arguments.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Volatility {
    /// Only the time zone and the session, which are fixed for a statement.
    Immutable,
    /// The time of the [`Context`].
    Clock,
    /// Each call can have another result.
    Volatile,
}

pub type ScalarFn = fn(Args<'_>) -> Result<Datum>;
pub type SetFn = fn(Args<'_>) -> Result<Rows>;
/// The results of a set-returning function, computed on demand. Several columns form a record.
pub type Rows = Box<dyn Iterator<Item = Result<Datum>> + Send>;

#[derive(Clone, Copy, Debug)]
pub enum Body {
    Scalar(ScalarFn),
    Set(SetFn),
    Aggregate(AggregateKind),
    Window(WindowKind),
}

/// An expression and its result as text. The reference shows it, and a test evaluates it.
#[derive(Clone, Copy, Debug)]
pub struct Example {
    pub sql: &'static str,
    pub result: &'static str,
}

/// The arguments of a call, which dereference to their values: `args[0].as_text()?`.
#[derive(Clone, Copy, Debug)]
pub struct Args<'a> {
    pub values: &'a [&'a Datum],
    /// The expressions of the values, for functions that need their types.
    pub exprs: &'a [crate::Expr],
    pub context: &'a Context,
}

impl<'a> Args<'a> {
    /// Returns the statement's time zone.
    pub fn zone(self) -> &'a Zone {
        self.context.zone()
    }

    /// Returns the session.
    pub fn environment(self) -> Result<&'a dyn Environment> {
        self.context.environment()
    }

    /// Returns each argument with its type.
    pub fn typed(self) -> impl Iterator<Item = (&'a Datum, &'a Type)> {
        self.values.iter().copied().zip(self.exprs.iter().map(|expr| &expr.ty))
    }
}

impl<'a> Deref for Args<'a> {
    type Target = [&'a Datum];

    fn deref(&self) -> &Self::Target {
        self.values
    }
}

impl PartialEq for Function {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Function {}

impl Hash for Function {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let params: Vec<_> = self.params.iter().map(Param::to_string).collect();
        let ellipsis = if self.is_variadic { ", ..." } else { "" };
        write!(f, "{}({}{ellipsis})", self.name, params.join(", "))
    }
}

impl fmt::Debug for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Param {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Exact(ty) => return ty.fmt(f),
            Self::Any => "any",
            Self::AnyElement => "anyelement",
            Self::AnyNonArray => "anynonarray",
            Self::AnyArray => "anyarray",
            Self::AnyCompatible => "anycompatible",
            Self::AnyCompatibleArray => "anycompatiblearray",
        })
    }
}
