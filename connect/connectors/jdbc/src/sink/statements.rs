//! Changes become statements that have the same effect as one statement for each change, in their order.

use std::collections::HashSet;
use std::sync::Arc;

use super::layout::Layout;
use super::settings::Action;
use crate::cell::Cell;
use crate::dialect::Dialect;

/// Most rows in a statement; more gain nothing.
const MAX_ROWS: usize = 256;

/// Most parameters in a statement; the protocols count them in 16 bits.
const MAX_PARAMETERS: usize = 30_000;

/// Most bytes in a statement of several rows: well below MySQL's `max_allowed_packet`.
const MAX_BYTES: usize = 1 << 20;

/// What one record does to a table.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) layout: Arc<Layout>,
    pub(super) row: Vec<Cell>,
}

/// The statement for some changes at the beginning of a list.
#[derive(Debug)]
pub(super) struct Statement<'a> {
    pub(super) changes: usize,
    pub(super) sql: String,
    pub(super) parameters: Vec<&'a Cell>,
}

impl<'a> Statement<'a> {
    pub(super) fn first(dialect: &dyn Dialect, changes: &'a [Change]) -> Option<Statement<'a>> {
        let layout = &changes.first()?.layout;
        // Few different sizes, so that the server's prepared statements are used again.
        let changes = &changes[..1 << together(layout, changes).max(1).ilog2()];
        let mut parameters: Vec<&Cell> = changes.iter().flat_map(|change| &change.row).collect();
        if layout.action == Action::Update {
            parameters.rotate_left(layout.keys);
        }
        Some(Statement {
            changes: changes.len(),
            sql: sql(dialect, layout, changes.len()),
            parameters,
        })
    }
}

/// How many changes may share a statement.
fn together(layout: &Arc<Layout>, changes: &[Change]) -> usize {
    let most = if layout.action == Action::Update {
        1
    } else {
        MAX_ROWS.min(MAX_PARAMETERS / layout.fields.len())
    };
    let (mut bytes, mut keys) = (0, HashSet::new());
    let fits = |change: &&Change| {
        bytes += change.row.iter().map(Cell::size).sum::<usize>();
        Arc::ptr_eq(&change.layout, layout) && bytes <= MAX_BYTES
    };
    let alike = changes.iter().take(most).take_while(fits);
    // PostgreSQL refuses to change a row twice in one statement.
    alike
        .take_while(|change| {
            layout.action != Action::Upsert || keys.insert(&change.row[..layout.keys])
        })
        .count()
}

fn sql(dialect: &dyn Dialect, layout: &Layout, rows: usize) -> String {
    let table = dialect.table(&layout.table);
    let names: Vec<String> = layout.fields.iter().map(|field| dialect.quote(&field.name)).collect();
    let (keys, others) = names.split_at(layout.keys);
    let mut count = 0;
    // `times` groups of one placeholder for each name, each after `name=` if `equals`.
    let mut groups = |names: &[String], equals: bool, within: &str, times: usize, between: &str| {
        let mut sql = String::new();
        for at in 0..times * names.len() {
            match (at, at % names.len()) {
                (0, _) => {}
                (_, 0) => sql.push_str(between),
                _ => sql.push_str(within),
            }
            if equals {
                sql.extend([&names[at % names.len()], "="]);
            }
            count += 1;
            dialect.placeholder(&mut sql, count);
        }
        sql
    };
    match (layout.action, keys) {
        (Action::Update, _) => {
            format!(
                "UPDATE {table} SET {} WHERE {}",
                groups(others, true, ",", 1, ""),
                groups(keys, true, " AND ", 1, "")
            )
        }
        (Action::Delete, [key]) => {
            format!("DELETE FROM {table} WHERE {key} IN ({})", groups(keys, false, "", rows, ","))
        }
        (Action::Delete, _) => {
            format!("DELETE FROM {table} WHERE ({})", groups(keys, true, " AND ", rows, ") OR ("))
        }
        (Action::Insert | Action::Upsert, _) => {
            let upsert = if layout.action == Action::Upsert {
                dialect.upsert(keys, others)
            } else {
                String::new()
            };
            format!(
                "INSERT INTO {table} ({}) VALUES ({}) {upsert}",
                names.join(","),
                groups(&names, false, ",", rows, "),(")
            )
        }
    }
}
