//! The interface between user-defined functions and their hosts, Streams and Connect.
//!
//! A host gives an [`Engine`] a [`Signature`] and a body, and calls the resulting [`Function`] with
//! [`Value`]s. This crate has no engine, so a host can check signatures without linking one.
#![doc(hidden)]

mod conform;
mod error;
mod types;
mod value;

use std::fmt::Debug;
use std::panic::{RefUnwindSafe, UnwindSafe};

pub use error::{CallError, CompileError, Limit, Mismatch};
pub use types::{Type, TypeError, is_identifier};
pub use value::{MAX_SAFE_INTEGER, Value};

/// Maximum size of a function's source code.
pub const MAX_BODY_BYTES: usize = 64 * 1024;

/// The names and types of a function's parameters, and the type of its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Signature {
    pub params: Vec<(String, Type)>,
    pub returns: Type,
}

/// A compiler of function bodies.
pub trait Engine {
    /// # Errors
    /// If `body` is too long or has a syntax error.
    fn compile(&self, signature: &Signature, body: &str)
    -> Result<Box<dyn Function>, CompileError>;
}

/// A pure function: the same arguments always give the same result or the same error.
pub trait Function: Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// # Errors
    /// If the function throws, exceeds a limit, or a value does not match its signature.
    fn call(&self, args: Vec<Value<'_>>) -> Result<Value<'static>, CallError>;
}
