//! Writes the rows of a query as CSV or JSON.

#![doc(hidden)]
