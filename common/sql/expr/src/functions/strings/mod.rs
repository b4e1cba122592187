//! Functions and operators on text.

mod builder;
mod case;
mod format;
mod slice;
mod split;
#[cfg(test)]
pub(super) mod tests;

use std::fmt::LowerHex;

use smol_str::{StrExt, format_smolstr};
use sql_types::text::check_size;
use sql_types::{Datum, Error, Result, SqlState, Type};

pub(super) use self::builder::Builder;
pub(super) use self::case::{to_lower, to_upper};
use self::slice::Side;
pub(super) use self::slice::{clamp_count, int4, overlay_bounds, substr_range};
use super::{BOOL, CHAR, INT4, INT8, TEXT, array_of};
use crate::quote;
use crate::table::Category;
use crate::{Args, Param, Rows, cast};

/// The limit on the product of two lengths, for functions that compare all pairs of characters.
const MAX_COMPARISONS: u64 = 1 << 32;

pub(super) fn register(table: &mut Category) {
    register_building(table);
    register_measuring(table);
    register_slicing(table);
    register_editing(table);
    register_splitting(table);
    register_quoting(table);
}

fn register_building(table: &mut Category) {
    table
        .add("||", "Concatenates two texts, or a text and a value that is cast to text.")
        .example("'order ' || 42", "order 42")
        .scalar(&[TEXT, TEXT], TEXT, |args| {
            Builder::concat(&[args[0].as_text()?, args[1].as_text()?])
        })
        .scalar(&[TEXT, Param::AnyNonArray], TEXT, concat_casts)
        .scalar(&[Param::AnyNonArray, TEXT], TEXT, concat_casts);
    table
        .add("concat", "Concatenates the text of all arguments that are not null.")
        .example("concat('a', NULL, 1)", "a1")
        .scalar(&[Param::Any], TEXT, |args| join(args, "", 0))
        .variadic()
        .accepts_null();
    table
        .add("concat_ws", "Joins the arguments that are not null, separated by the first argument.")
        .example("concat_ws('-', 'a', NULL, 1)", "a-1")
        .scalar(&[TEXT, Param::Any], TEXT, |args| match args[0] {
            Datum::Null => Ok(Datum::Null),
            separator => join(args, separator.as_text()?, 1),
        })
        .variadic()
        .accepts_null();
    table
        .add("format", "Fills a template with text (`%s`), identifiers (`%I`) or literals (`%L`).")
        .example("format('%s has %L', 'Ann', 3)", "Ann has '3'")
        .scalar(&[TEXT], TEXT, format::format)
        .accepts_null()
        .scalar(&[TEXT, Param::Any], TEXT, format::format)
        .variadic()
        .accepts_null();
    table.add("repeat", "Repeats a text.").example("repeat('ab', 3)", "ababab").scalar(
        &[TEXT, INT4],
        TEXT,
        repeat,
    );
    table
        .add("chr", "Returns the character with a Unicode code point.")
        .example("chr(65)", "A")
        .scalar(&[INT4], TEXT, chr);
    table
        .add("to_hex", "Writes an integer in hexadecimal, in two's complement if it is negative.")
        .example("to_hex(255)", "ff")
        .scalar(&[INT4], TEXT, |args| Ok(to_hex(&args[0].as_int4()?)))
        .scalar(&[INT8], TEXT, |args| Ok(to_hex(&args[0].as_int8()?)));
}

fn register_measuring(table: &mut Category) {
    for (name, example) in [
        ("length", "length('café')"),
        ("char_length", "char_length('café')"),
        ("character_length", "character_length('café')"),
    ] {
        table
            .add(name, "Counts the characters of a text, without the padding of a `char`.")
            .example(example, "4")
            .scalar(&[TEXT], INT4, |args| int4(args[0].as_text()?.chars().count()))
            .scalar(&[CHAR], INT4, |args| {
                int4(args[0].as_text()?.trim_end_matches(' ').chars().count())
            });
    }
    table
        .add("octet_length", "Counts the bytes of a text in UTF-8.")
        .example("octet_length('café')", "5")
        .scalar(&[TEXT], INT4, |args| int4(args[0].as_text()?.len()))
        .scalar(&[CHAR], INT4, |args| int4(args[0].as_text()?.len()));
    table
        .add("bit_length", "Counts the bits of a text in UTF-8.")
        .example("bit_length('ab')", "16")
        .scalar(&[TEXT], INT4, |args| int4(args[0].as_text()?.len().saturating_mul(8)));
    table
        .add("ascii", "Returns the Unicode code point of the first character, or 0.")
        .example("ascii('A')", "65")
        .scalar(&[TEXT], INT4, |args| {
            Ok(Datum::Int4(args[0].as_text()?.chars().next().map_or(0, |first| first as i32)))
        });
    for (name, example) in
        [("position", "position('ta' IN 'Vltava')"), ("strpos", "strpos('Vltava', 'ta')")]
    {
        table
            .add(name, "Returns the position of the first occurrence of a substring, or 0.")
            .example(example, "3")
            .scalar(&[TEXT, TEXT], INT4, slice::position);
    }
    for (name, example) in
        [("starts_with", "starts_with('Vltava', 'Vl')"), ("^@", "'Vltava' ^@ 'Vl'")]
    {
        table.add(name, "Tests whether a text starts with a prefix.").example(example, "t").scalar(
            &[TEXT, TEXT],
            BOOL,
            |args| Ok(args[0].as_text()?.starts_with(args[1].as_text()?).into()),
        );
    }
}

fn register_slicing(table: &mut Category) {
    for (name, example) in
        [("substr", "substr('Vltava', 3, 2)"), ("substring", "substring('Vltava' FROM 3 FOR 2)")]
    {
        table
            .add(name, "Returns the characters from a position, optionally limited to a count.")
            .example(example, "ta")
            .scalar(&[TEXT, INT4], TEXT, slice::substr)
            .scalar(&[TEXT, INT4, INT4], TEXT, slice::substr);
    }
    table
        .add("left", "Returns the first n characters, or all but the last -n if n is negative.")
        .example("left('Vltava', 2)", "Vl")
        .scalar(&[TEXT, INT4], TEXT, slice::left);
    table
        .add("right", "Returns the last n characters, or all but the first -n if n is negative.")
        .example("right('Vltava', 2)", "va")
        .scalar(&[TEXT, INT4], TEXT, slice::right);
    table
        .add("btrim", "Removes spaces, or the given characters, from both ends, as `trim` does.")
        .example("btrim('xyaxy', 'xy')", "a")
        .scalar(&[TEXT], TEXT, |args| trim(args, &[Side::Left, Side::Right]))
        .scalar(&[TEXT, TEXT], TEXT, |args| trim(args, &[Side::Left, Side::Right]));
    table
        .add("ltrim", "Removes spaces, or the given characters, from the start.")
        .example("ltrim('0070', '0')", "70")
        .scalar(&[TEXT], TEXT, |args| trim(args, &[Side::Left]))
        .scalar(&[TEXT, TEXT], TEXT, |args| trim(args, &[Side::Left]));
    table
        .add("rtrim", "Removes spaces, or the given characters, from the end.")
        .example("rtrim('0070', '0')", "007")
        .scalar(&[TEXT], TEXT, |args| trim(args, &[Side::Right]))
        .scalar(&[TEXT, TEXT], TEXT, |args| trim(args, &[Side::Right]));
    table
        .add("lpad", "Pads the start of a text to a length, or truncates the text to it.")
        .example("lpad('7', 3, '0')", "007")
        .scalar(&[TEXT, INT4], TEXT, |args| slice::pad(args, Side::Left))
        .scalar(&[TEXT, INT4, TEXT], TEXT, |args| slice::pad(args, Side::Left));
    table
        .add("rpad", "Pads the end of a text to a length, or truncates the text to it.")
        .example("rpad('7', 3, '0')", "700")
        .scalar(&[TEXT, INT4], TEXT, |args| slice::pad(args, Side::Right))
        .scalar(&[TEXT, INT4, TEXT], TEXT, |args| slice::pad(args, Side::Right));
}

fn register_editing(table: &mut Category) {
    table.add("lower", "Converts a text to lowercase.").example("lower('CAFÉ')", "café").scalar(
        &[TEXT],
        TEXT,
        |args| match args[0].as_text()? {
            text if text.is_ascii() => Ok(text.to_ascii_lowercase_smolstr().into()),
            text => Builder::collect(text.chars().map(to_lower)),
        },
    );
    table.add("upper", "Converts a text to uppercase.").example("upper('café')", "CAFÉ").scalar(
        &[TEXT],
        TEXT,
        |args| match args[0].as_text()? {
            text if text.is_ascii() => Ok(text.to_ascii_uppercase_smolstr().into()),
            text => Builder::collect(text.chars().map(to_upper)),
        },
    );
    table
        .add(
            "initcap",
            "Converts each word's first letter to uppercase, and the rest to lowercase.",
        )
        .example("initcap('new YORK')", "New York")
        .scalar(&[TEXT], TEXT, |args| case::initcap(args[0].as_text()?));
    table
        .add("overlay", "Replaces the characters from a position with another text.")
        .example("overlay('Vxxava' PLACING 'lt' FROM 2)", "Vltava")
        .scalar(&[TEXT, TEXT, INT4], TEXT, slice::overlay)
        .scalar(&[TEXT, TEXT, INT4, INT4], TEXT, slice::overlay);
    table
        .add("replace", "Replaces every occurrence of a substring.")
        .example("replace('a-b-c', '-', '+')", "a+b+c")
        .scalar(&[TEXT, TEXT, TEXT], TEXT, replace);
    table
        .add("translate", "Replaces each character of one list with its counterpart in another.")
        .example("translate('1,234.5', '.,', ',')", "1234,5")
        .scalar(&[TEXT, TEXT, TEXT], TEXT, translate);
    table
        .add("reverse", "Reverses the order of the characters.")
        .example("reverse('abc')", "cba")
        .scalar(&[TEXT], TEXT, |args| Builder::collect(args[0].as_text()?.chars().rev()));
}

fn register_splitting(table: &mut Category) {
    table
        .add("split_part", "Returns the nth field, counted from the end if n is negative.")
        .example("split_part('a/b/c', '/', 2)", "b")
        .scalar(&[TEXT, TEXT, INT4], TEXT, split::split_part);
    table
        .add("string_to_array", "Splits a text; a field equal to the third argument becomes null.")
        .example("string_to_array('a,-,c', ',', '-')", "{a,NULL,c}")
        .scalar(&[TEXT, TEXT], array_of(Type::Text), string_to_array)
        .accepts_null()
        .scalar(&[TEXT, TEXT, TEXT], array_of(Type::Text), string_to_array)
        .accepts_null();
    table
        .add("string_to_table", "Splits a text as `string_to_array` does, into one row per field.")
        .example("string_to_table('a b', ' ')", "a, b")
        .set(&[TEXT, TEXT], TEXT, string_to_table)
        .accepts_null()
        .set(&[TEXT, TEXT, TEXT], TEXT, string_to_table)
        .accepts_null();
}

fn register_quoting(table: &mut Category) {
    table
        .add("quote_ident", "Quotes a name for use in SQL, if it needs quotes.")
        .example("quote_ident('Order')", "\"Order\"")
        .scalar(&[TEXT], TEXT, |args| Builder::concat(&[&quote::identifier(args[0].as_text()?)]));
    table
        .add("parse_ident", "Splits a qualified name; with `false`, other text may follow it.")
        .example("parse_ident('Shop.\"Orders\"')", "{shop,Orders}")
        .scalar(&[TEXT], array_of(Type::Text), parse_ident)
        .scalar(&[TEXT, BOOL], array_of(Type::Text), parse_ident);
    table
        .add("quote_literal", "Quotes a value as an SQL literal.")
        .example("quote_literal('it''s')", "'it''s'")
        .scalar(&[TEXT], TEXT, quote_value)
        .scalar(&[Param::AnyElement], TEXT, quote_value);
    table
        .add("quote_nullable", "Quotes a value as an SQL literal, and null as the word `NULL`.")
        .example("quote_nullable(42)", "'42'")
        .scalar(&[TEXT], TEXT, quote_value)
        .accepts_null()
        .scalar(&[Param::AnyElement], TEXT, quote_value)
        .accepts_null();
}

/// Concatenates the arguments after a cast to `text`, which can differ from their text form.
fn concat_casts(args: Args<'_>) -> Result<Datum> {
    let mut out = Builder::default();
    for (value, ty) in args.typed() {
        out.push_str(cast::apply(value, ty, &Type::Text, None, true, args.zone())?.as_text()?)?;
    }
    Ok(out.finish())
}

/// Joins the arguments from index `first` that are not null.
fn join(args: Args<'_>, separator: &str, first: usize) -> Result<Datum> {
    let mut out = Builder::default();
    for (index, value) in args.iter().skip(first).filter(|value| !value.is_null()).enumerate() {
        if index > 0 {
            out.push_str(separator)?;
        }
        out.push_value(value, args.zone())?;
    }
    Ok(out.finish())
}

fn repeat(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let count = clamp_count(args[1].as_integer()?);
    check_size(text.len().saturating_mul(count))?;
    Ok(text.repeat(count).into())
}

fn chr(args: Args<'_>) -> Result<Datum> {
    let code = u32::try_from(args[0].as_int4()?).map_err(|_| {
        Error::new(SqlState::InvalidParameterValue, "character number must be positive")
    })?;
    match char::from_u32(code) {
        None | Some('\0') => {
            let message = "requested character is not valid in text";
            Err(Error::new(SqlState::ProgramLimitExceeded, message))
        }
        Some(character) => Ok(Datum::Text(character.into())),
    }
}

fn to_hex(value: &dyn LowerHex) -> Datum {
    format_smolstr!("{value:x}").into()
}

fn check_comparisons(text: &str, characters: &str) -> Result<()> {
    if (text.len() as u64).saturating_mul(characters.len() as u64) > MAX_COMPARISONS {
        let message = "the list of characters is too long for a text of this length";
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(())
}

fn trim(args: Args<'_>, sides: &[Side]) -> Result<Datum> {
    let mut text = args[0].as_text()?;
    let characters = args.get(1).map_or(Ok(" "), |characters| characters.as_text())?;
    check_comparisons(text, characters)?;
    let is_listed = |next: char| characters.contains(next);
    for side in sides {
        text = match side {
            Side::Left => text.trim_start_matches(is_listed),
            Side::Right => text.trim_end_matches(is_listed),
        };
    }
    Ok(text.into())
}

fn replace(args: Args<'_>) -> Result<Datum> {
    let old = args[1].as_text()?;
    let new = args[2].as_text()?;
    if old.is_empty() {
        return Ok(args[0].clone());
    }
    let mut out = Builder::default();
    for (index, part) in args[0].as_text()?.split(old).enumerate() {
        if index > 0 {
            out.push_str(new)?;
        }
        out.push_str(part)?;
    }
    Ok(out.finish())
}

fn translate(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let old = args[1].as_text()?;
    let new = args[2].as_text()?;
    check_comparisons(text, old)?;
    Builder::collect(text.chars().filter_map(|next| {
        match old.chars().position(|listed| listed == next) {
            Some(index) => new.chars().nth(index),
            None => Some(next),
        }
    }))
}

fn string_to_array(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    Ok(Datum::Array(split::fields(args)?.into()))
}

fn string_to_table(args: Args<'_>) -> Result<Rows> {
    Ok(Box::new(split::fields(args)?.into_iter().map(Ok)))
}

fn parse_ident(args: Args<'_>) -> Result<Datum> {
    let is_strict = args.get(1).map_or(Ok(true), |flag| flag.as_bool())?;
    let parts = quote::parse_name(args[0].as_text()?, is_strict)?;
    Ok(Datum::Array(parts.into_iter().map(Datum::from).collect()))
}

fn quote_value(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok("NULL".into());
    }
    Builder::concat(&[&quote::literal(concat_casts(args)?.as_text()?)])
}
