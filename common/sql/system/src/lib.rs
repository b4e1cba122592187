//! PostgreSQL's system catalogs, as views of a user's topics.

#![doc(hidden)]
