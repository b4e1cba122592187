//! Functions for the lists in `pg_index` and `pg_proc`, whose first index is 0.
//!
//! The other array functions convert such a list to an array, whose first index is 1.

use sql_types::text::catalog::vector_items;
use sql_types::{Datum, Error, Result, Type};

use crate::functions::INT4;
use crate::table::Category;
use crate::{Args, Param, Rows};

pub(super) fn register(category: &mut Category) {
    for (vector, element) in [(Type::Int2Vector, Type::Int2), (Type::OidVector, Type::Oid)] {
        let params = [Param::Exact(vector.clone()), INT4];
        let element = Param::Exact(element);
        category.add("array_subscript", "Returns an element.").scalar(
            &params,
            element.clone(),
            get,
        );
        category
            .add("array_lower", "Returns the first index.")
            .scalar(&params, INT4, |args| Ok(indexes(args)?.next().into()));
        category
            .add("array_upper", "Returns the last index.")
            .scalar(&params, INT4, |args| Ok(indexes(args)?.next_back().into()));
        category
            .add("generate_subscripts", "Returns the indexes.")
            .set(&params, INT4, |args| Ok(Box::new(indexes(args)?.map(|index| Ok(index.into())))));
        category.add("array_position", "Returns the index of an element.").scalar(
            &[Param::Exact(vector), element],
            INT4,
            position,
        );
    }
    category
        .add("_pg_expandarray", "Returns each element with its position, which starts at 1.")
        .set(&[Param::AnyArray], Param::Any, expand)
        .columns(&[("x", Param::AnyElement), ("n", INT4)]);
}

/// Returns the elements of the first argument.
fn items(args: Args<'_>) -> Result<Vec<Datum>> {
    let element = args.exprs[0].ty.vector_element();
    vector_items(args[0].as_text()?, element.ok_or_else(|| Error::internal("not a vector"))?)
}

/// Returns the indexes of the dimension that the second argument names.
fn indexes(args: Args<'_>) -> Result<std::ops::Range<i32>> {
    let length = if args[1].as_int4()? == 1 { items(args)?.len() } else { 0 };
    Ok(0..i32::try_from(length).map_err(Error::internal)?)
}

fn get(args: Args<'_>) -> Result<Datum> {
    let Ok(index) = usize::try_from(args[1].as_int4()?) else { return Ok(Datum::Null) };
    Ok(items(args)?.into_iter().nth(index).unwrap_or_default())
}

fn position(args: Args<'_>) -> Result<Datum> {
    let mut numbered = items(args)?.into_iter().zip(0_i32..);
    Ok(numbered.find(|(item, _)| item == args[1]).map(|(_, index)| index).into())
}

fn expand(args: Args<'_>) -> Result<Rows> {
    let numbered = args[0].as_array()?.to_vec().into_iter().zip(1_i32..);
    Ok(Box::new(numbered.map(|(item, position)| Ok(Datum::Record([item, position.into()].into())))))
}
