//! Top-N: `LIMIT`, `DISTINCT ON`, and filters on a rank.
//!
//! * `first`: the first row of each partition of an append-only input. It stores only that row.
//! * `ranked`: all other cases. It stores every row of an updating input, and the rows up to the
//!   limit of an append-only one.
//!
//! Both emit net changes in a flush, and delete a partition when a watermark passes it. If one task
//! would receive all current rows, each task first selects its own top rows.

mod first;
mod ranked;
mod ranks;
#[cfg(test)]
mod tests;

use sql::Plan;
use sql::plan::{Ranking, TopN};
use sql_types::Result;

use self::first::First;
use self::ranked::Ranked;
use self::ranks::Selection;
use super::partitions::Partitioning;
use crate::Retention;
use crate::operator::Operator;
use crate::plan::{Planner, Properties, Step, Stream};

pub(crate) fn plan(planner: &mut Planner, plan: &Plan, node: &TopN) -> Result<Stream> {
    let mut input = planner.plan(&node.input)?;
    let selection = Selection::new(node);
    let has_few_partitions = node.partition.iter().all(|column| input.watermarks.contains(column));
    let has_fixed_size = node.partition.is_empty()
        && node.ranking == Ranking::RowNumber
        && node.limit.is_some()
        && input.is_append_only;
    let builder = Builder { plan, node, has_fixed_size };
    if has_few_partitions && node.limit.is_some() && !input.is_partitioned_by(&node.partition) {
        let candidates = Selection { offset: 0, has_rank: false, ..selection };
        input = builder.add(planner, &input, candidates, Stage::Partial);
    }
    let input = planner.partition(plan, "top-n", input, &node.partition);
    Ok(builder.add(planner, &input, selection, Stage::Final))
}

#[derive(Clone, Copy)]
enum Stage {
    /// Selects the candidates of one task, before the exchange.
    Partial,
    Final,
}

struct Builder<'a> {
    plan: &'a Plan,
    node: &'a TopN,
    /// Whether the limit bounds the state of both stages.
    has_fixed_size: bool,
}

impl Builder<'_> {
    fn add(
        &self,
        planner: &mut Planner,
        input: &Stream,
        selection: Selection,
        stage: Stage,
    ) -> Stream {
        let partitioning = Partitioning::new(input, &self.node.partition, &self.node.order);
        let is_append_only = input.is_append_only;
        let keeps_one_row = is_append_only && selection.is_first_row();
        let (title, role) = match (stage, keeps_one_row) {
            (Stage::Partial, true) => ("Partial deduplicate", "partial-deduplicate"),
            (Stage::Partial, false) => ("Partial top-N", "partial-top-n"),
            (Stage::Final, true) => ("Deduplicate", "deduplicate"),
            (Stage::Final, false) => ("Top-N", "top-n"),
        };
        let retention = if self.has_fixed_size {
            Retention::Constant
        } else {
            partitioning.lifetime.retention()
        };
        let store = planner.store(self.plan, role, retention);

        let mut details = partitioning.describe(input);
        details.push(selection.to_string());
        let properties = self.properties(input, &partitioning, selection);
        let step = Step { title, details: details.join(", "), store: Some(store), properties };
        planner.add(&[input], step, move || -> Box<dyn Operator> {
            if keeps_one_row {
                Box::new(First::new(partitioning.clone(), selection.has_rank, store))
            } else {
                Box::new(Ranked::new(partitioning.clone(), selection, is_append_only, store))
            }
        })
    }

    fn properties(
        &self,
        input: &Stream,
        partitioning: &Partitioning,
        selection: Selection,
    ) -> Properties {
        let width = input.columns.len();
        let columns = if selection.has_rank { &self.plan.columns } else { &input.columns };
        let mut properties = input.map(columns, Some);
        properties.is_append_only = false;
        properties.watermarks = partitioning.partition_watermarks(input);
        properties.watermarks.extend(partitioning.order_watermark(input));
        let partition = &self.node.partition;
        if selection.ranking == Ranking::RowNumber && input.is_partitioned_by(partition) {
            if selection.last - selection.offset <= 1 {
                properties.unique_key = Some(partition.clone());
            } else if selection.has_rank {
                properties.unique_key = Some([&partition[..], &[width]].concat());
            }
        }
        properties
    }
}
