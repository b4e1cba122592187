//! Bitwise operators on integers.

use sql_types::Datum;

use super::integers::{narrow, operands};
use crate::functions::{INT2, INT4, INT8};
use crate::table::Category;
use crate::{Entry, ScalarFn};

pub(super) fn register(category: &mut Category) {
    let entry = category.add("&", "Returns the bitwise AND.").example("12 & 10", "8");
    binary(entry, |args| narrow(args, Some(operands(args).map(|(left, right)| left & right)?)));

    let entry = category.add("|", "Returns the bitwise OR.").example("12 | 10", "14");
    binary(entry, |args| narrow(args, Some(operands(args).map(|(left, right)| left | right)?)));

    let entry = category.add("#", "Returns the bitwise exclusive OR.").example("12 # 10", "6");
    binary(entry, |args| narrow(args, Some(operands(args).map(|(left, right)| left ^ right)?)));

    let not: ScalarFn = |args| narrow(args, Some(!args[0].as_integer()?));
    category
        .add("~", "Inverts the bits of an integer.")
        .example("~ 1", "-2")
        .scalar(&[INT2], INT2, not)
        .scalar(&[INT4], INT4, not)
        .scalar(&[INT8], INT8, not);

    // As in PostgreSQL, the count is taken modulo the width, and a `smallint` shifts as 32 bits.
    category
        .add("<<", "Shifts the bits of an integer to the left, and discards those that overflow.")
        .example("1 << 4", "16")
        .scalar(&[INT2, INT4], INT2, |args| {
            let value = i32::from(args[0].as_int2()?);
            Ok(Datum::Int2(value.wrapping_shl(args[1].as_int4()? as u32) as i16))
        })
        .scalar(&[INT4, INT4], INT4, |args| {
            Ok(Datum::Int4(args[0].as_int4()?.wrapping_shl(args[1].as_int4()? as u32)))
        })
        .scalar(&[INT8, INT4], INT8, |args| {
            Ok(Datum::Int8(args[0].as_int8()?.wrapping_shl(args[1].as_int4()? as u32)))
        });
    category
        .add(">>", "Shifts the bits of an integer to the right, and keeps its sign.")
        .example("-16 >> 2", "-4")
        .scalar(&[INT2, INT4], INT2, |args| {
            let value = i32::from(args[0].as_int2()?);
            Ok(Datum::Int2(value.wrapping_shr(args[1].as_int4()? as u32) as i16))
        })
        .scalar(&[INT4, INT4], INT4, |args| {
            Ok(Datum::Int4(args[0].as_int4()?.wrapping_shr(args[1].as_int4()? as u32)))
        })
        .scalar(&[INT8, INT4], INT8, |args| {
            Ok(Datum::Int8(args[0].as_int8()?.wrapping_shr(args[1].as_int4()? as u32)))
        });
}

fn binary(entry: &mut Entry, body: ScalarFn) {
    for ty in [INT2, INT4, INT8] {
        entry.scalar(&[ty.clone(), ty.clone()], ty, body);
    }
}
