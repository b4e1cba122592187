//! Functions and operators of arrays, which have one dimension and start at index 1.
//!
//! As in PostgreSQL, an empty array has no dimensions, so its length and bounds are null.

use std::convert::identity;
use std::slice;
use std::sync::Arc;

use sql_types::{Datum, Error, MAX_VALUE_BYTES, Result, SqlState, Type, text};

use super::{BOOL, INT4, TEXT, array_of};
use crate::Param::{AnyArray, AnyCompatible, AnyCompatibleArray, AnyElement};
use crate::table::Category;
use crate::{Args, Rows};

/// Containment tests sort their operand if a linear search would need more comparisons.
const MAX_LINEAR_COMPARISONS: usize = 1_024;

pub(super) fn register(category: &mut Category) {
    register_searches(category);
    register_edits(category);
    register_dimensions(category);
    register_conversions(category);
}

fn register_searches(category: &mut Category) {
    category
        .add("@>", "Tests whether the first array contains every element of the second.")
        .example("ARRAY[1, 2, 3] @> ARRAY[3, 1]", "t")
        .scalar(&[AnyArray, AnyArray], BOOL, |args| contains(args[0], args[1]));
    category
        .add("<@", "Tests whether the second array contains every element of the first.")
        .example("ARRAY[1, 4] <@ ARRAY[1, 2, 3]", "f")
        .scalar(&[AnyArray, AnyArray], BOOL, |args| contains(args[1], args[0]));
    category
        .add("&&", "Tests whether two arrays have an element in common.")
        .example("ARRAY[1, 4] && ARRAY[1, 2, 3]", "t")
        .scalar(&[AnyArray, AnyArray], BOOL, |args| {
            Ok(has_each(args[0].as_array()?, args[1].as_array()?).any(identity).into())
        });
    category
        .add("array_position", "Returns the first index of a value, optionally from a start index.")
        .example("array_position(ARRAY['a', 'b'], 'b')", "2")
        .scalar(&[AnyCompatibleArray, AnyCompatible], INT4, position)
        .accepts_null()
        .scalar(&[AnyCompatibleArray, AnyCompatible, INT4], INT4, position)
        .accepts_null();
    category
        .add("array_positions", "Returns all indexes of a value.")
        .example("array_positions(ARRAY['a', 'b', 'a'], 'a')", "{1,3}")
        .scalar(&[AnyCompatibleArray, AnyCompatible], array_of(Type::Int4), positions)
        .accepts_null();
    category.add("array_subscript", "Implements `array[index]`.").scalar(
        &[AnyArray, INT4],
        AnyElement,
        subscript,
    );
    category.add("array_slice", "Implements `array[first:last]`.").scalar(
        &[AnyArray, INT4, INT4],
        AnyArray,
        array_slice,
    );
}

fn register_edits(category: &mut Category) {
    category
        .add("||", "Concatenates two arrays, or an array and an element.")
        .example("ARRAY[1, 2] || 3", "{1,2,3}")
        .scalar(&[AnyCompatibleArray, AnyCompatibleArray], AnyCompatibleArray, concatenate)
        .accepts_null()
        .scalar(&[AnyCompatibleArray, AnyCompatible], AnyCompatibleArray, append)
        .accepts_null()
        .scalar(&[AnyCompatible, AnyCompatibleArray], AnyCompatibleArray, prepend)
        .accepts_null();
    category
        .add("array_cat", "Concatenates two arrays.")
        .example("array_cat(ARRAY[1], ARRAY[2, 3])", "{1,2,3}")
        .scalar(&[AnyCompatibleArray, AnyCompatibleArray], AnyCompatibleArray, concatenate)
        .accepts_null();
    category
        .add("array_append", "Adds an element at the end.")
        .example("array_append(ARRAY[1, 2], 3)", "{1,2,3}")
        .scalar(&[AnyCompatibleArray, AnyCompatible], AnyCompatibleArray, append)
        .accepts_null();
    category
        .add("array_prepend", "Adds an element at the start.")
        .example("array_prepend(1, ARRAY[2, 3])", "{1,2,3}")
        .scalar(&[AnyCompatible, AnyCompatibleArray], AnyCompatibleArray, prepend)
        .accepts_null();
    category
        .add("array_remove", "Removes all elements that equal a value, which may be null.")
        .example("array_remove(ARRAY[1, 2, 1], 1)", "{2}")
        .scalar(&[AnyCompatibleArray, AnyCompatible], AnyCompatibleArray, remove)
        .accepts_null();
    category
        .add(
            "array_replace",
            "Replaces all elements that equal the second argument with the third.",
        )
        .example("array_replace(ARRAY[1, 2, 1], 1, 9)", "{9,2,9}")
        .scalar(&[AnyCompatibleArray, AnyCompatible, AnyCompatible], AnyCompatibleArray, replace)
        .accepts_null();
    category
        .add("trim_array", "Removes a number of elements from the end.")
        .example("trim_array(ARRAY[1, 2, 3], 2)", "{1}")
        .scalar(&[AnyArray, INT4], AnyArray, trim);
}

fn register_dimensions(category: &mut Category) {
    category
        .add("cardinality", "Returns the number of elements.")
        .example("cardinality(ARRAY[5, 6])", "2")
        .scalar(&[AnyArray], INT4, |args| Ok(length(args[0])?.into()));
    category
        .add("array_length", "Returns the length of a dimension, or null for an empty array.")
        .example("array_length(ARRAY[5, 6], 1)", "2")
        .scalar(&[AnyArray, INT4], INT4, |args| {
            Ok(upper_bound(args[0], args[1].as_int4()?)?.into())
        });
    category
        .add("array_lower", "Returns the first index of a dimension, or null for an empty array.")
        .example("array_lower(ARRAY[5, 6], 1)", "1")
        .scalar(&[AnyArray, INT4], INT4, |args| {
            Ok(upper_bound(args[0], args[1].as_int4()?)?.map(|_| Datum::Int4(1)).into())
        });
    category
        .add("array_upper", "Returns the last index of a dimension, or null for an empty array.")
        .example("array_upper(ARRAY[5, 6], 1)", "2")
        .scalar(&[AnyArray, INT4], INT4, |args| {
            Ok(upper_bound(args[0], args[1].as_int4()?)?.into())
        });
    category
        .add("array_ndims", "Returns the number of dimensions, or null for an empty array.")
        .example("array_ndims(ARRAY[5, 6])", "1")
        .scalar(&[AnyArray], INT4, |args| {
            Ok(upper_bound(args[0], 1)?.map(|_| Datum::Int4(1)).into())
        });
    category
        .add("array_dims", "Returns the bounds as text, or null for an empty array.")
        .example("array_dims(ARRAY[5, 6])", "[1:2]")
        .scalar(&[AnyArray], TEXT, |args| {
            Ok(upper_bound(args[0], 1)?.map(|last| format!("[1:{last}]")).into())
        });
}

fn register_conversions(category: &mut Category) {
    category
        .add(
            "array_to_string",
            "Joins the elements; nulls are omitted or written as the third argument.",
        )
        .example("array_to_string(ARRAY[1, NULL, 3], ',', '*')", "1,*,3")
        .scalar(&[AnyArray, TEXT], TEXT, join)
        .scalar(&[AnyArray, TEXT, TEXT], TEXT, join)
        .accepts_null();
    category
        .add("unnest", "Returns a row for each element.")
        .example("unnest(ARRAY[5, 6])", "5, 6")
        .set(&[AnyArray], AnyElement, unnest);
    category
        .add("generate_subscripts", "Returns the indexes of a dimension; with `true`, in reverse.")
        .example("generate_subscripts(ARRAY[5, 6], 1)", "1, 2")
        .set(&[AnyArray, INT4], INT4, subscripts)
        .set(&[AnyArray, INT4, BOOL], INT4, subscripts);
}

fn contains(container: &Datum, content: &Datum) -> Result<Datum> {
    Ok(has_each(container.as_array()?, content.as_array()?).all(identity).into())
}

/// Returns for each of `values` whether `elements` has it. A null is never found.
fn has_each(elements: &[Datum], values: &[Datum]) -> impl Iterator<Item = bool> {
    let is_large = elements.len().saturating_mul(values.len()) > MAX_LINEAR_COMPARISONS;
    let sorted = is_large.then(|| {
        let mut sorted: Vec<&Datum> = elements.iter().collect();
        sorted.sort_by(|left, right| left.sql_cmp(right));
        sorted
    });
    values.iter().map(move |value| match &sorted {
        _ if value.is_null() => false,
        Some(sorted) => sorted.binary_search_by(|element| element.sql_cmp(value)).is_ok(),
        None => elements.iter().any(|element| element.sql_cmp(value).is_eq()),
    })
}

/// Returns the indexes of the elements that are not distinct from `value`.
fn indexes_of(elements: &[Datum], value: &Datum) -> impl Iterator<Item = i32> {
    let indexed = elements.iter().zip(1..i32::MAX);
    indexed.filter_map(move |(element, index)| element.sql_cmp(value).is_eq().then_some(index))
}

fn position(args: Args<'_>) -> Result<Datum> {
    let elements = elements_or_empty(args[0])?;
    let value = args[1];
    // PostgreSQL validates the start only after these cases.
    if elements.is_empty() || (value.is_null() && !elements.iter().any(Datum::is_null)) {
        return Ok(Datum::Null);
    }
    let start = match args.get(2) {
        None => 1,
        Some(start) if start.is_null() => {
            let message = "the initial position of array_position must not be null";
            return Err(Error::new(SqlState::NullValueNotAllowed, message));
        }
        Some(start) => start.as_int4()?,
    };
    Ok(indexes_of(elements, value).find(|index| *index >= start).into())
}

fn positions(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    Ok(Datum::Array(indexes_of(args[0].as_array()?, args[1]).map(Datum::Int4).collect()))
}

fn subscript(args: Args<'_>) -> Result<Datum> {
    let elements = args[0].as_array()?;
    let offset = usize::try_from(args[1].as_integer()? - 1).ok();
    Ok(offset.and_then(|offset| elements.get(offset)).cloned().unwrap_or_default())
}

fn array_slice(args: Args<'_>) -> Result<Datum> {
    let elements = args[0].as_array()?;
    let start = usize::try_from(args[1].as_integer()? - 1).unwrap_or(0);
    let end = usize::try_from(args[2].as_integer()?).unwrap_or(0).min(elements.len());
    Ok(Datum::Array(elements.get(start..end).unwrap_or_default().into()))
}

fn concatenate(args: Args<'_>) -> Result<Datum> {
    match (args[0], args[1]) {
        (Datum::Null, other) | (other, Datum::Null) => Ok(other.clone()),
        (left, right) => build([left.as_array()?, right.as_array()?].concat()),
    }
}

fn append(args: Args<'_>) -> Result<Datum> {
    build([elements_or_empty(args[0])?, slice::from_ref(args[1])].concat())
}

fn prepend(args: Args<'_>) -> Result<Datum> {
    build([slice::from_ref(args[0]), elements_or_empty(args[1])?].concat())
}

fn remove(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    let kept = args[0].as_array()?.iter().filter(|element| element.sql_cmp(args[1]).is_ne());
    Ok(Datum::Array(kept.cloned().collect()))
}

fn replace(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() {
        return Ok(Datum::Null);
    }
    let mut elements = args[0].as_array()?.to_vec();
    for element in &mut elements {
        if element.sql_cmp(args[1]).is_eq() {
            element.clone_from(args[2]);
        }
    }
    build(elements)
}

fn trim(args: Args<'_>) -> Result<Datum> {
    let elements = args[0].as_array()?;
    let count = usize::try_from(args[1].as_int4()?).ok();
    let Some(end) = count.and_then(|count| elements.len().checked_sub(count)) else {
        let message = "the number of elements to trim must be between 0 and the array's length";
        return Err(Error::new(SqlState::ArraySubscriptError, message));
    };
    Ok(Datum::Array(elements[..end].into()))
}

fn length(array: &Datum) -> Result<i32> {
    i32::try_from(array.as_array()?.len()).map_err(|_| Error::out_of_range("integer"))
}

/// Returns the last index, or `None` if the array lacks the dimension.
fn upper_bound(array: &Datum, dimension: i32) -> Result<Option<i32>> {
    let length = length(array)?;
    Ok((dimension == 1 && length > 0).then_some(length))
}

fn join(args: Args<'_>) -> Result<Datum> {
    if args[0].is_null() || args[1].is_null() {
        return Ok(Datum::Null);
    }
    let separator = args[1].as_text()?;
    let null_text = args.get(2).copied().unwrap_or(&Datum::Null);
    let elements = args[0].as_array()?.iter();
    let written = elements.map(|element| if element.is_null() { null_text } else { element });
    let mut out = String::new();
    for (index, element) in written.filter(|element| !element.is_null()).enumerate() {
        if index > 0 {
            out.push_str(separator);
        }
        text::write(element, args.zone(), &mut out)?;
        text::check_size(out.len())?;
    }
    Ok(out.into())
}

fn unnest(args: Args<'_>) -> Result<Rows> {
    let Datum::Array(elements) = args[0] else {
        return Err(Error::internal("the argument of unnest is not an array"));
    };
    let elements = Arc::clone(elements);
    Ok(Box::new((0..elements.len()).map(move |index| Ok(elements[index].clone()))))
}

fn subscripts(args: Args<'_>) -> Result<Rows> {
    let last = upper_bound(args[0], args[1].as_int4()?)?.unwrap_or(0);
    let is_reversed = args.get(2).map_or(Ok(false), |flag| flag.as_bool())?;
    let indexes = (1..=last).map(|index| Ok(Datum::Int4(index)));
    if is_reversed { Ok(Box::new(indexes.rev())) } else { Ok(Box::new(indexes)) }
}

fn elements_or_empty(array: &Datum) -> Result<&[Datum]> {
    if array.is_null() { Ok(&[]) } else { array.as_array() }
}

/// Returns an array that can be larger than the arguments, if it is within the size limit.
fn build(elements: Vec<Datum>) -> Result<Datum> {
    let array = Datum::Array(elements.into());
    if array.heap_size() > MAX_VALUE_BYTES {
        let message = format!("an array exceeds the limit of {} MiB", MAX_VALUE_BYTES >> 20);
        return Err(Error::new(SqlState::ProgramLimitExceeded, message));
    }
    Ok(array)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::functions::json::testing::check;

    #[test]
    fn handles_nulls_and_bounds_as_postgresql() {
        check(&[
            ("@>", &["int[] {NULL}", "int[] {NULL}"], "f"),
            ("@>", &["int[] {}", "int[] {}"], "t"),
            ("&&", &["int[] {NULL,1}", "int[] {NULL,2}"], "f"),
            ("array_cat", &["int[] NULL", "int[] NULL"], "NULL"),
            ("array_append", &["int[] NULL", "int NULL"], "{NULL}"),
            ("array_remove", &["int[] {1,NULL}", "int NULL"], "{1}"),
            ("array_replace", &["int[] {1,NULL}", "int NULL", "int 2"], "{1,2}"),
            ("array_position", &["int[] {1,NULL}", "int NULL"], "2"),
            ("array_position", &["int[] {1,1}", "int 1", "int 2"], "2"),
            ("array_position", &["int[] {1}", "int 1", "int NULL"], "22004"),
            ("array_position", &["int[] {1}", "int NULL", "int NULL"], "NULL"),
            ("array_positions", &["int[] {}", "int 1"], "{}"),
            ("array_subscript", &["int[] {1}", "int -2147483648"], "NULL"),
            ("array_slice", &["int[] {1,2,3}", "int -5", "int 2"], "{1,2}"),
            ("array_slice", &["int[] {1,2,3}", "int 3", "int 1"], "{}"),
            ("trim_array", &["int[] {1}", "int 2"], "2202E"),
            ("array_length", &["int[] {}", "int 1"], "NULL"),
            ("array_lower", &["int[] {1}", "int 2"], "NULL"),
            ("array_to_string", &["int[] {NULL,1,2}", "text ,", "text NULL"], "1,2"),
            ("generate_subscripts", &["int[] {5,6}", "int 1", "bool t"], "2, 1"),
            ("unnest", &["int[] NULL"], ""),
        ]);
    }

    #[test]
    fn sorted_search_agrees_with_linear_search() {
        let mut rng = fastrand::Rng::with_seed(1);
        let mut random = || Datum::from(rng.bool().then(|| rng.i32(0..100)));
        let elements: Vec<_> = (0..100).map(|_| random()).collect();
        let values: Vec<_> = (0..100).map(|_| random()).collect();
        let linear = values.iter().map(|value| !value.is_null() && elements.contains(value));
        assert!(has_each(&elements, &values).eq(linear));
    }

    #[test]
    fn rejects_oversized_array() {
        let large = Datum::from("x".repeat(1 << 20));
        let error = build(vec![large; MAX_VALUE_BYTES >> 20]).unwrap_err();
        assert_eq!(error.state(), SqlState::ProgramLimitExceeded);
    }
}
