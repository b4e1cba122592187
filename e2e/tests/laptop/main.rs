//! Black-box tests of `vltava up`, based on exit codes, files and reference tools.

mod big_file;
mod examples;
mod inputs;
mod killed;
mod project;
mod quickstart;
mod readme;
mod sql;
