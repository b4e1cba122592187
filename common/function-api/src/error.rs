//! Errors of functions. Their messages never quote a record; [`CallError::detail`] may.

/// An invalid function body.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct CompileError {
    pub message: String,
    /// Line of the body, from 1.
    pub line: u32,
}

/// A failed call.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    #[error("uncaught exception{}", .line.map_or_default(|line| format!(" at line {line}")))]
    Exception { line: Option<u32>, message: String },
    #[error(transparent)]
    Limit(#[from] Limit),
    #[error(transparent)]
    Mismatch(#[from] Mismatch),
    #[error("the result is `undefined`; return a value or null")]
    NoResult,
    #[error("the result contains {0}")]
    UnsupportedResult(&'static str),
    #[error("the engine did not start: {0}")]
    Start(#[from] CompileError),
}

impl CallError {
    /// Returns further text that may quote the record.
    pub fn detail(&self) -> Option<&str> {
        match self {
            CallError::Exception { message, .. } => Some(message),
            CallError::Mismatch(mismatch) => mismatch.unknown_field.as_deref(),
            _ => None,
        }
    }
}

/// An exceeded limit, with its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Limit {
    #[error("the call exceeds the limit of {0} steps; check for an endless loop")]
    Steps(usize),
    #[error("the call exceeds the memory limit of {} MiB", .0 >> 20)]
    Memory(usize),
    #[error("a value contains itself, or is nested deeper than {0} levels")]
    Depth(usize),
}

/// A value that does not have its declared type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{path}` must be {expected}, but is {found}")]
pub struct Mismatch {
    /// For example `result.items[].price`.
    path: String,
    expected: String,
    found: &'static str,
    unknown_field: Option<String>,
}

impl Mismatch {
    pub fn new(expected: impl ToString, found: &'static str) -> Mismatch {
        Mismatch { path: String::new(), expected: expected.to_string(), found, unknown_field: None }
    }

    pub fn unknown_field(expected: impl ToString, name: &str) -> Mismatch {
        let unknown_field = Some(name.to_owned());
        Mismatch { unknown_field, ..Mismatch::new(expected, "a map with an undeclared field") }
    }

    /// Prepends `parent` to the path.
    #[must_use]
    pub fn within(mut self, parent: &str) -> Mismatch {
        self.path.insert_str(0, parent);
        self
    }
}
