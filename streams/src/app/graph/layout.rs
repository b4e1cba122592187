//! Lays out a topology's nodes in rows, each below its parents.

use crate::store::GlobalTable;
use crate::topology::{Node, NodeKind, Topic, Topology};
use std::collections::HashMap;

/// Maximum line length in a box.
const MAX_LINE_CHARS: usize = 28;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Topic,
    RepartitionTopic,
    Step,
    StatefulStep,
    GlobalTable,
}

#[derive(Debug)]
pub(super) struct Cell {
    pub kind: Kind,
    pub name: String,
    pub detail: String,
    /// Indexes of earlier cells.
    pub parents: Vec<usize>,
    pub row: usize,
    pub column: usize,
}

pub(super) fn truncate(text: &str) -> String {
    if text.chars().count() <= MAX_LINE_CHARS {
        return text.to_owned();
    }
    text.chars().take(MAX_LINE_CHARS - 1).chain(['…']).collect()
}

/// The writer and reader of a repartition topic share one cell.
pub(super) fn cells(topology: &Topology) -> Vec<Cell> {
    let mut cells: Vec<Cell> = Vec::new();
    let mut parents: HashMap<usize, Vec<usize>> = HashMap::new();
    let mut written: HashMap<&Topic, usize> = HashMap::new();
    let mut globals: Vec<_> = topology.globals.tables.iter().map(|table| (table, None)).collect();
    // A node comes after its parents.
    for (i, node) in topology.nodes().iter().enumerate() {
        let read = topology.globals.readers.iter().find(|(reader, _)| reader.0 == i);
        if let Some((table, cell_index)) = read.and_then(|(_, table)| globals.get_mut(*table)) {
            let index = *cell_index.get_or_insert_with(|| add_global_table(table, &mut cells));
            parents.entry(i).or_default().push(index);
        }
        let shared = match &node.kind {
            NodeKind::Source(source) => written.get(&source.topic).copied(),
            _ => None,
        };
        let index = shared.unwrap_or(cells.len());
        if shared.is_none() {
            cells.push(cell(
                describe(topology, i, node),
                parents.remove(&i).unwrap_or_default(),
                &cells,
            ));
        }
        if let NodeKind::Sink(sink) = &node.kind
            && matches!(sink.topic, Topic::Repartition(_))
        {
            written.insert(&sink.topic, index);
        }
        for child in &node.children {
            parents.entry(child.0).or_default().push(index);
        }
    }
    // Global tables that are used only by queries.
    for (table, _) in globals.iter().filter(|(_, cell_index)| cell_index.is_none()) {
        add_global_table(table, &mut cells);
    }
    cells
}

/// Adds cells for the topic and the table, and returns the table's index.
fn add_global_table(table: &GlobalTable, cells: &mut Vec<Cell>) -> usize {
    let (key, value) = &table.formats;
    let types = format!("topic: {} → {}", key.type_of(), value.type_of());
    let topic = cells.len();
    cells.push(cell((Kind::Topic, table.topic.to_string(), types), Vec::new(), cells));
    let described = (Kind::GlobalTable, table.name.to_string(), "global table".to_owned());
    cells.push(cell(described, vec![topic], cells));
    topic + 1
}

fn cell(described: (Kind, String, String), parents: Vec<usize>, earlier: &[Cell]) -> Cell {
    let (kind, name, detail) = described;
    let parent_cells = || parents.iter().filter_map(|parent| earlier.get(*parent));
    let row = parent_cells().map(|parent| parent.row + 1).max().unwrap_or(0);
    // Place a node below its leftmost parent if that is free, and a source in a new column, so that
    // long arrows do not cross other chains.
    let new_column = earlier.iter().map(|cell| cell.column + 1).max().unwrap_or(0);
    let is_free =
        |column: &usize| earlier.iter().all(|cell| cell.column != *column || cell.row < row);
    let column =
        parent_cells().map(|parent| parent.column).filter(is_free).min().unwrap_or(new_column);
    Cell { kind, name, detail, parents, row, column }
}

fn describe(topology: &Topology, index: usize, node: &Node) -> (Kind, String, String) {
    let step = topology.batch_graph.as_ref().and_then(|graph| graph.steps.get(index));
    let types = || format!("{} → {}", node.key, node.value);
    let detail = step.map_or_else(types, |step| step.description.clone());
    let topic = match &node.kind {
        NodeKind::Source(source) => &source.topic,
        NodeKind::Sink(sink) => &sink.topic,
        NodeKind::Processor(_) => {
            let stores = node.stores.iter().filter_map(|store| topology.stores().get(*store));
            let stores: Vec<&str> = stores.map(|store| store.name.as_str()).collect();
            return match stores.as_slice() {
                [] => (Kind::Step, node.name.clone(), detail),
                _ if step.is_some() => (Kind::StatefulStep, node.name.clone(), detail),
                stores => {
                    (Kind::StatefulStep, node.name.clone(), format!("store {}", stores.join(", ")))
                }
            };
        }
    };
    let kind =
        if matches!(topic, Topic::External(_)) { Kind::Topic } else { Kind::RepartitionTopic };
    (kind, topic.to_string(), format!("topic: {detail}"))
}
