//! JSON, read straight into the columns of a row and written straight from them.

mod cursor;
mod envelope;
mod plan;
mod read;
#[cfg(test)]
mod tests;
mod write;

pub(super) use self::cursor::{member_names, members, validate};
pub(super) use self::envelope::{Envelopes, describe_schema};
pub(super) use self::plan::{ObjectPlan, ValuePlan};
pub(super) use self::read::{Reader, Scratch};
pub(super) use self::write::ObjectWriter;
