//! A read-only PostgreSQL endpoint for topics and views.

#![doc(hidden)]
