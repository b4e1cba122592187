//! Reads the rows of topics for a query.

#![doc(hidden)]
