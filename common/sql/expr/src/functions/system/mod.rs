//! Functions that describe the session and the system catalog. PostgreSQL's clients call them.

mod definitions;
mod json;
mod objects;
mod privileges;
mod session;
mod vectors;

use sql_types::{Datum, Result, Type};

use crate::table::Category;
use crate::{Args, Param};

const NAME: Param = Param::Exact(Type::Name);
const OID: Param = Param::Exact(Type::Oid);

pub(super) fn register(category: &mut Category) {
    session::register(category);
    objects::register(category);
    definitions::register(category);
    privileges::register(category);
    vectors::register(category);
    json::register(category);
    for function in category.entries.iter_mut().flat_map(|entry| &mut entry.overloads) {
        function.needs_session = true;
    }
}

/// Returns an optional last argument that is false by default.
fn flag(args: Args<'_>, index: usize) -> Result<bool> {
    args.get(index).map_or(Ok(false), |flag| flag.as_bool())
}

fn null(_: Args<'_>) -> Result<Datum> {
    Ok(Datum::Null)
}
