//! The function of the type `json` that catalog queries use. Other queries use `jsonb`.

use sql_types::{Datum, Error, Jsonb, Result, SqlState, Type, text};

use crate::table::Category;
use crate::{Args, Param};

const JSON: Param = Param::Exact(Type::Json);

pub(super) fn register(category: &mut Category) {
    category
        .add("json_build_object", "Builds an object from alternating keys and values.")
        .scalar(&[], JSON, build_object)
        .scalar(&[Param::Any], JSON, build_object)
        .variadic()
        .accepts_null();
}

/// Unlike `jsonb_build_object`, keeps the order of the keys and their duplicates.
fn build_object(args: Args<'_>) -> Result<Datum> {
    if !args.len().is_multiple_of(2) {
        let message = "json_build_object needs an even number of arguments";
        return Err(Error::new(SqlState::InvalidParameterValue, message));
    }
    let mut members = Vec::new();
    let mut bytes = 0;
    let mut typed = args.typed();
    while let (Some((key, _)), Some((value, ty))) = (typed.next(), typed.next()) {
        let key = Jsonb::string(Jsonb::key_from_datum(key, args.zone())?);
        let member = format!("{key} : {}", Jsonb::from_datum(value, ty, args.zone())?);
        bytes += member.len();
        text::check_size(bytes)?;
        members.push(member);
    }
    Ok(format!("{{{}}}", members.join(", ")).into())
}
