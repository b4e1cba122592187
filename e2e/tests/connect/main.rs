//! A broker, a schema registry and a Connect worker as processes, between real databases.

mod group;
mod nexmark;
mod orders;
mod outbox;
mod quickstart;
mod reference;
mod standalone_files;
mod standalone_table;
mod up_java;
mod up_registry;
