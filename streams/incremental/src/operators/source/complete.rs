//! Appends generated columns to a record's row, and checks `NOT NULL`.

use sql::Relation;
use sql::changes::Completion;
use sql::relation::Source;
use sql_expr::Expr;
use sql_types::Result;

use super::Layout;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Planner, Step, list};
use crate::{Batch, Cause};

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
    let mut output = input.clone();
    let mut details = Vec::new();
    for (column, expr) in &generated {
        let field = &relation.columns[*column];
        details.push(format!("{} = {}", field.name, expr.display(&relation.columns)));
        output.columns.push(*column);
        output.stream.properties.columns.push(field.clone());
    }
    for column in &source.not_null {
        details.push(format!("{} is not null", relation.columns[*column].name));
    }
    let complete = Complete(Completion::new(relation, source, &output.columns)?);
    let properties = output.stream.properties;
    let step = Step { title: "Complete", details: list(details), store: None, properties };
    let stream = planner.add(&[&input.stream], step, move || Box::new(complete.clone()));
    Ok(Layout { stream, columns: output.columns })
}

#[derive(Clone, Debug)]
struct Complete(Completion);

impl Operator for Complete {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, cx: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            out.set_origin(row.origin);
            let pushed = out.try_push(row.weight, |values| {
                let start = values.len();
                values.extend_from_slice(row.values);
                self.0.apply(values, start, row.weight > 0, cx.eval)
            });
            if let Err(error) = pushed {
                cx.failures.add(row, Cause::Error(error));
            }
        }
        Ok(())
    }
}
