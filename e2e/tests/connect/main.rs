//! A broker, a schema registry and a Connect worker as processes, between real databases.

mod orders;
mod platform;
mod postgres;
