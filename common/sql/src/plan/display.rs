//! Plans as indented trees, with one operator on each line.
//!
//! ```text
//! Project #0, #2 => (region text, total numeric)
//!   Aggregate by [#1]: count(*), sum(#0) => (region text, count bigint, sum numeric)
//!     Scan orders [amount, region] => (amount numeric, region text)
//! ```
//!
//! `#n` is a column of the operator's input. The text has everything that affects the result,
//! except for the definitions of the scanned relations. `{:#}` omits the lists of output columns.

use std::fmt::{self, Display, Formatter};

use sql_expr::{Expr, SortKey};

use super::{Aggregate, Expand, Join, JoinKind, JoinMode, Node, Over, Plan, Ranking};
use super::{Recursive, TimeWindow, TopN, WindowShape};

impl Display for Plan {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write_tree(self, 0, f)
    }
}

fn write_tree(plan: &Plan, indent: usize, f: &mut Formatter<'_>) -> fmt::Result {
    write!(f, "{:indent$}{}", "", plan.node)?;
    if !f.alternate() {
        let columns = plan.columns.iter().map(|field| format!("{} {}", field.name, field.ty));
        write!(f, " => ({})", list(columns))?;
    }
    writeln!(f)?;
    plan.inputs().into_iter().try_for_each(|input| write_tree(input, indent + 2, f))
}

/// Writes the operator without its inputs.
impl Display for Node {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scan { relation, columns } => {
                let names = columns.iter().map(|&column| &relation.columns[column].name);
                write!(f, "Scan {} [{}]", relation.name, list(names))
            }
            Self::Values(rows) => {
                write!(f, "Values [{}]", list(rows.iter().map(|row| format!("({})", list(row)))))
            }
            Self::Project { exprs, .. } if exprs.is_empty() => f.write_str("Project"),
            Self::Project { exprs, .. } => write!(f, "Project {}", list(exprs)),
            Self::Filter { condition, .. } => write!(f, "Filter {condition}"),
            Self::Expand(expand) => write_expand(expand, f),
            Self::Aggregate(Aggregate { keys, calls, .. }) if calls.is_empty() => {
                write!(f, "Aggregate by [{}]", columns(keys))
            }
            Self::Aggregate(Aggregate { keys, calls, .. }) => {
                write!(f, "Aggregate by [{}]: {}", columns(keys), list(calls))
            }
            Self::Join(join) => write_join(join, f),
            Self::Union(_) => f.write_str("Union"),
            Self::TopN(top) => write_top_n(top, f),
            Self::Over(Over { partition, order, calls, .. }) => {
                let partition = columns(partition);
                write!(f, "Over by [{partition}] order [{}]: {}", sort_keys(order), list(calls))
            }
            Self::TimeWindow(TimeWindow { time, shape, .. }) => match shape {
                WindowShape::Fixed { size, slide, offset } => {
                    write!(f, "Window on #{time} size '{size}' slide '{slide}' offset '{offset}'")
                }
                WindowShape::Session { gap, partition } => {
                    write!(f, "Session on #{time} by [{}] gap '{gap}'", columns(partition))
                }
            },
            Self::Sort { order, .. } => write!(f, "Sort [{}]", sort_keys(order)),
            Self::Recursive(Recursive { id, is_distinct, .. }) => {
                write!(f, "Recursive {id}{}", if *is_distinct { " distinct" } else { "" })
            }
            Self::WorkTable { id, .. } => write!(f, "WorkTable {id}"),
            Self::Limit { offset, limit, .. } => {
                f.write_str("Limit")?;
                limit.iter().try_for_each(|limit| write!(f, " {limit}"))?;
                if *offset > 0 { write!(f, " offset {offset}") } else { Ok(()) }
            }
            Self::Materialize { .. } => f.write_str("Materialize"),
        }
    }
}

fn write_expand(expand: &Expand, f: &mut Formatter<'_>) -> fmt::Result {
    let calls = expand.calls.iter().map(|c| format!("{}({})", c.function.name, list(&c.args)));
    let outer = if expand.is_outer { " outer" } else { "" };
    let ordinality = if expand.has_ordinality { " with ordinality" } else { "" };
    write!(f, "Expand{outer} {}{ordinality}", list(calls))
}

/// Numbers the right columns of keys as the condition does, after the left ones.
fn write_join(join: &Join, f: &mut Formatter<'_>) -> fmt::Result {
    let kind = match join.kind {
        JoinKind::Inner => "inner",
        JoinKind::Left => "left",
        JoinKind::Right => "right",
        JoinKind::Full => "full",
        JoinKind::Semi => "semi",
        JoinKind::Anti => "anti",
    };
    write!(f, "Join {kind}")?;
    match join.mode {
        JoinMode::Regular => {}
        JoinMode::Dependent { scope } => write!(f, " dependent (scope {scope})")?,
        JoinMode::Temporal { time } => write!(f, " as of #{time}")?,
    }
    let keys = join.keys.iter().map(|key| {
        let operator = if key.matches_null { "IS NOT DISTINCT FROM" } else { "=" };
        format!("#{} {operator} #{}", key.left, join.left.width() + key.right)
    });
    write!(f, " on [{}]", list(keys))?;
    if join.condition != Expr::boolean(true) {
        write!(f, " where {}", join.condition)?;
    }
    Ok(())
}

fn write_top_n(top: &TopN, f: &mut Formatter<'_>) -> fmt::Result {
    let ranking = match top.ranking {
        Ranking::RowNumber => "row_number",
        Ranking::Rank => "rank",
        Ranking::DenseRank => "dense_rank",
    };
    write!(f, "TopN {ranking} by [{}] order [{}]", columns(&top.partition), sort_keys(&top.order))?;
    if top.offset > 0 {
        write!(f, " offset {}", top.offset)?;
    }
    if let Some(limit) = top.limit {
        write!(f, " limit {limit}")?;
    }
    f.write_str(if top.has_rank { " with rank" } else { "" })
}

fn list(items: impl IntoIterator<Item = impl Display>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}

fn columns(columns: &[usize]) -> String {
    list(columns.iter().map(|column| format!("#{column}")))
}

fn sort_keys(keys: &[SortKey]) -> String {
    list(keys.iter().map(|SortKey { column, order }| {
        let suffix = match (order.is_descending, order.nulls_first) {
            (false, false) => "",
            (false, true) => " NULLS FIRST",
            (true, false) => " DESC NULLS LAST",
            (true, true) => " DESC",
        };
        format!("#{column}{suffix}")
    }))
}
