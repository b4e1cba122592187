//! Conversion between records and SQL rows.

#![doc(hidden)]
