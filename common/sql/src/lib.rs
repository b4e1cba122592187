//! The SQL planner, for PostgreSQL's dialect.
//!
//! ```text
//! text ─ syntax ─► statements ─ bind ─► plan with subqueries ─ decorrelate, optimize ─► Plan
//! ```
//!
//! [`Program::compile`] plans the statements of an app, and [`Query::compile`] a single query.
//! [`execute`] runs a plan once, over complete inputs. This crate has no I/O: a [`Catalog`]
//! describes the topics.
//!
//! # Invariants
//!
//! - A statement has PostgreSQL's result, or is rejected with its location and an alternative. No
//!   clause is ignored.
//! - The size and depth of a statement are limited before anything recurses over it.

#![doc(hidden)]

mod bind;
pub mod changes;
mod decorrelate;
pub mod execute;
mod optimize;
pub mod plan;
pub mod program;
pub mod relation;
mod syntax;

pub use plan::Plan;
pub use program::{Description, Parameter, Program, Query};
pub use relation::{Catalog, Relation};
pub use syntax::limits::{STACK_BYTES, assume_large_stack, is_shallow};
