//! Pattern matching: `LIKE`, `SIMILAR TO` and regular expressions.

mod budget;
mod like;
mod regex;
mod regexp;
mod similar;
#[cfg(test)]
mod tests;

use sql_types::{Datum, Type};

pub(crate) use self::regex::RegexCache;
use super::{BOOL, BYTEA, CHAR, INT4, TEXT, array_of};
use crate::table::Category;
use crate::{Entry, Param, ScalarFn};

pub(super) fn register(table: &mut Category) {
    register_like(table);
    register_operators(table);
    register_searching(table);
    register_editing(table);
}

impl Entry {
    /// Adds the overloads of a matching operator. A `char` keeps its padding.
    fn matching(&mut self, body: ScalarFn) -> &mut Self {
        self.scalar(&[TEXT, TEXT], BOOL, body).scalar(&[CHAR, TEXT], BOOL, body)
    }

    /// Adds an overload for each prefix of `params` that has at least `required` of them.
    fn optional(&mut self, params: &[Param], required: usize, returns: Param, body: ScalarFn) {
        for len in required..=params.len() {
            self.scalar(&params[..len], returns.clone(), body);
        }
    }
}

fn register_like(table: &mut Category) {
    let is_like: ScalarFn = |args| Ok(like::like(args)?.into());
    let is_not_like: ScalarFn = |args| Ok((!like::like(args)?).into());
    table
        .add("~~", "`LIKE` matches a pattern in which `%` is any text and `_` any character.")
        .example("'Vltava' LIKE 'V_t%'", "t")
        .matching(is_like)
        .scalar(&[BYTEA, BYTEA], BOOL, is_like);
    table
        .add("!~~", "`NOT LIKE` negates `LIKE`.")
        .example("'Vltava' NOT LIKE 'v%'", "t")
        .matching(is_not_like)
        .scalar(&[BYTEA, BYTEA], BOOL, is_not_like);
    table
        .add("~~*", "`ILIKE` matches as `LIKE` does, but ignores case.")
        .example("'Vltava' ILIKE 'v%'", "t")
        .matching(|args| Ok(like::ilike(args)?.into()));
    table
        .add("!~~*", "`NOT ILIKE` negates `ILIKE`.")
        .example("'Vltava' NOT ILIKE 'v%'", "f")
        .matching(|args| Ok((!like::ilike(args)?).into()));
    table
        .add("like_escape", "Implements the `ESCAPE` clause of `LIKE`.")
        .scalar(&[TEXT, TEXT], TEXT, like::escape_text)
        .scalar(&[BYTEA, BYTEA], BYTEA, like::escape_bytes);
    table
        .add("similar_to_escape", "Translates a pattern of `SIMILAR TO` to a regular expression.")
        .example("similar_to_escape('(a|b)%')", "^(?:(?:a|b).*)$")
        .optional(&[TEXT, TEXT], 1, TEXT, |args| {
            let escape = args.get(1).map_or(Ok("\\"), |escape| escape.as_text())?;
            similar::to_regex(args[0].as_text()?, escape)
        });
}

fn register_operators(table: &mut Category) {
    table
        .add("~", "Tests whether a regular expression matches any part of a text.")
        .example("'Vltava' ~ 't.v'", "t")
        .matching(|args| Ok(regexp::is_match(args, "")?.into()));
    table
        .add("!~", "Tests whether a regular expression matches no part of a text.")
        .example("'Vltava' !~ '^v'", "t")
        .matching(|args| Ok((!regexp::is_match(args, "")?).into()));
    table
        .add("~*", "Matches as `~` does, but ignores case.")
        .example("'Vltava' ~* '^v'", "t")
        .matching(|args| Ok(regexp::is_match(args, "i")?.into()));
    table
        .add("!~*", "Matches as `!~` does, but ignores case.")
        .example("'Vltava' !~* '^v'", "f")
        .matching(|args| Ok((!regexp::is_match(args, "i")?).into()));
}

fn register_searching(table: &mut Category) {
    table
        .add("regexp_like", "Tests whether a regular expression matches, with optional flags.")
        .example("regexp_like('Vltava', '^v', 'i')", "t")
        .optional(&[TEXT, TEXT, TEXT], 2, BOOL, regexp::like);
    table
        .add("regexp_count", "Counts the matches, with an optional start and flags.")
        .example("regexp_count('a1b22', '[0-9]+')", "2")
        .optional(&[TEXT, TEXT, INT4, TEXT], 2, INT4, regexp::count);
    table
        .add(
            "regexp_instr",
            "Returns the position of a match, or 0, with an optional start, number of the match, \
             1 for the position after it, flags and group.",
        )
        .example("regexp_instr('a1b22', '[0-9]+', 1, 2)", "4")
        .optional(&[TEXT, TEXT, INT4, INT4, INT4, TEXT, INT4], 2, INT4, regexp::instr);
    table
        .add(
            "regexp_substr",
            "Returns a match, with an optional start, number of the match, flags and group.",
        )
        .example("regexp_substr('a1b22', '[0-9]+', 1, 2)", "22")
        .optional(&[TEXT, TEXT, INT4, INT4, TEXT, INT4], 2, TEXT, regexp::substr);
    table
        .add(
            "substring",
            "Returns the first group of a regular expression, or its whole match; with an escape \
             character, the pattern is one of `SIMILAR TO`.",
        )
        .example("substring('id=42' FROM '=([0-9]+)')", "42")
        .optional(&[TEXT, TEXT, TEXT], 2, TEXT, regexp::substring);
    table
        .add("regexp_match", "Returns the groups of the first match, or the match if it has none.")
        .example("regexp_match('id=42', '([a-z]+)=([0-9]+)')", "{id,42}")
        .optional(&[TEXT, TEXT, TEXT], 2, array_of(Type::Text), regexp::first_match);
    table
        .add(
            "regexp_matches",
            "Returns `regexp_match` as a row, for every match with the flag `g`.",
        )
        .example("regexp_matches('a1b22', '[0-9]+', 'g')", "{1}, {22}")
        .set(&[TEXT, TEXT], array_of(Type::Text), regexp::matches)
        .set(&[TEXT, TEXT, TEXT], array_of(Type::Text), regexp::matches);
}

fn register_editing(table: &mut Category) {
    table
        .add(
            "regexp_replace",
            "Replaces the first match, all matches with the flag `g`, or the nth match from a \
             start; `\\1` in the replacement is the first group.",
        )
        .example(r"regexp_replace('a1b22', '([0-9]+)', '<\1>', 'g')", "a<1>b<22>")
        .scalar(&[TEXT, TEXT, TEXT], TEXT, regexp::replace)
        .scalar(&[TEXT, TEXT, TEXT, TEXT], TEXT, regexp::replace)
        .optional(&[TEXT, TEXT, TEXT, INT4, INT4, TEXT], 4, TEXT, regexp::replace_from);
    table
        .add("regexp_split_to_array", "Splits a text at the matches of a regular expression.")
        .example("regexp_split_to_array('a, b,c', ', *')", "{a,b,c}")
        .optional(&[TEXT, TEXT, TEXT], 2, array_of(Type::Text), |args| {
            Ok(Datum::Array(regexp::split(args)?.into()))
        });
    table
        .add("regexp_split_to_table", "Splits as `regexp_split_to_array` does, into rows.")
        .example("regexp_split_to_table('a  b', ' +')", "a, b")
        .set(&[TEXT, TEXT], TEXT, regexp::split_to_table)
        .set(&[TEXT, TEXT, TEXT], TEXT, regexp::split_to_table);
}
