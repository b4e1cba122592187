//! `UNION ALL`.

use sql::Plan;
use sql_types::{Result, Timestamp};

use crate::Batch;
use crate::operator::{Context, Input, Operator};
use crate::plan::{Distribution, Planner, Properties, Step, Stream};

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, inputs: &[Plan]) -> Result<Stream> {
    let inputs = inputs.iter().map(|input| planner.plan(input)).collect::<Result<_>>()?;
    let inputs = planner.gather(plan, inputs);
    let distribution = match inputs.split_first() {
        Some((first, rest)) if rest.iter().all(|it| it.distribution == first.distribution) => {
            first.distribution.clone()
        }
        _ => Distribution::Any,
    };
    let has_watermark = |column: &usize| inputs.iter().all(|it| it.watermarks.contains(column));
    let properties = Properties {
        is_append_only: inputs.iter().all(|input| input.is_append_only),
        watermarks: (0..plan.columns.len()).filter(has_watermark).collect(),
        ..Properties::new(&plan.columns, distribution)
    };
    let step = Step { title: "Union", details: String::new(), store: None, properties };
    Ok(planner.add(&inputs.iter().collect::<Vec<_>>(), step, || Box::new(Union)))
}

#[derive(Debug)]
struct Union;

impl Operator for Union {
    fn push(&mut self, input: &mut Input<'_>, out: &mut Batch, _: &mut Context<'_>) -> Result<()> {
        while let Some(row) = input.next(out) {
            out.set_origin(row.origin);
            out.push_slice(row.values, row.weight);
        }
        Ok(())
    }

    fn watermark(&self, column: usize, cx: &Context<'_>) -> Option<Timestamp> {
        // `None` is less than every time.
        (0..cx.watermarks.len()).map(|port| cx.watermark(port, column)).min()?
    }
}
