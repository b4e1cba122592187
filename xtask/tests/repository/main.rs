//! Checks of the repository's structure and of its manual.

mod chart;
mod features;
mod manual;
mod modules;
mod test_targets;
mod tools;
mod workspace;
