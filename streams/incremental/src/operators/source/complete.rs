//! Appends generated columns to a record's row, and checks `NOT NULL`.

use sql::Relation;
use sql::relation::Source;
use sql_expr::Expr;
use sql_types::{Datum, Error, Result, SqlState};

use super::Layout;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, list};
use crate::{Batch, Cause, Row};

/// `generated` has columns of the relation, each with its expression over the relation.
pub(super) fn plan(
    planner: &mut Planner,
    relation: &Relation,
    source: &Source,
    input: Layout,
    generated: Vec<(usize, Expr)>,
) -> Result<Layout> {
    if generated.is_empty() && source.not_null.is_empty() {
        return Ok(input);
    }
    let is_key = |column: &usize| source.primary_key.iter().flatten().any(|key| key == column);
    let mut output = input.clone();
    let mut complete = Complete::default();
    let mut details = Vec::new();
    for (column, mut expr) in generated {
        let field = &relation.columns[column];
        details.push(format!("{} = {}", field.name, expr.display(&relation.columns)));
        expr.remap_columns(&|read| input.columns.partition_point(|other| *other < read));
        complete.generated.push(Generated { expr, is_key: is_key(&column) });
        output.columns.push(column);
        output.stream.properties.columns.push(field.clone());
    }
    for column in &source.not_null {
        let name = relation.columns[*column].name.clone();
        details.push(format!("{name} is not null"));
        let position = output.position(*column)?;
        complete.required.push(Required { position, name, is_key: is_key(column) });
    }
    let properties = output.stream.properties;
    let step = Step { title: "Complete", details: list(details), store: None, properties };
    let stream = planner.add(&[&input.stream], step, move || Box::new(complete.clone()));
    Ok(Layout { stream, columns: output.columns })
}

/// For a deletion, only the columns of the key are computed and checked.
#[derive(Clone, Debug, Default)]
struct Complete {
    generated: Vec<Generated>,
    required: Vec<Required>,
}

#[derive(Clone, Debug)]
struct Generated {
    expr: Expr,
    is_key: bool,
}

#[derive(Clone, Debug)]
struct Required {
    position: usize,
    name: String,
    is_key: bool,
}

impl Complete {
    #[inline]
    fn append(&self, row: Row<'_>, values: &mut Vec<Datum>, cx: &Context<'_>) -> Result<()> {
        let is_whole = row.weight > 0;
        let start = values.len();
        values.extend_from_slice(row.values);
        for Generated { expr, is_key } in &self.generated {
            let is_needed = is_whole || *is_key;
            values.push(if is_needed { expr.eval(row.values, cx.eval)? } else { Datum::Null });
        }
        for Required { position, name, is_key } in &self.required {
            if (is_whole || *is_key) && values[start + position].is_null() {
                let message =
                    format!("null value in column \"{name}\" violates not-null constraint");
                return Err(Error::new(SqlState::NotNullViolation, message));
            }
        }
        Ok(())
    }
}

impl Operator for Complete {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            out.set_origin(row.origin);
            if let Err(error) = out.try_push(row.weight, |values| self.append(row, values, cx)) {
                cx.failures.add(row, Cause::Error(error));
            }
        }
        Ok(())
    }
}
