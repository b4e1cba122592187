//! Typed SQL expressions, their functions and their evaluation.
//!
//! The planner resolves names and types, and builds an [`Expr`] whose calls refer to entries of the
//! function [`Table`]. [`Expr::eval`] computes its value for one row. This crate has no I/O.
//!
//! # Invariants
//!
//! - An expression is well typed: each argument has exactly the type of its parameter, because the
//!   planner inserts every cast.
//! - A result, or an error, depends only on the row and the [`Context`]. A view relies on this to
//!   retract a row. Functions for which it does not hold are marked by their [`Volatility`].

#![doc(hidden)]

pub mod aggregate;
pub mod cast;
mod context;
mod display;
pub mod environment;
mod eval;
mod expr;
mod function;
mod functions;
pub mod quote;
mod table;
pub mod user;
pub mod window;

pub use context::Context;
pub use expr::{Comparison, Expr, ExprKind, Quantifier, SortKey, When};
pub use function::{Args, Body, Example, Function, Param, Rows, ScalarFn, SetFn, Volatility};
pub use table::{Entry, Table};
