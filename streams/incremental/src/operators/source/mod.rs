//! Turns the records of a topic into the rows of a source or a table.
//!
//! All scans of a relation share these steps, for the columns that any of them reads:
//!
//! ```text
//!                      ┌─► watermark                      a source's rows
//! records ─► complete ─┼─► exchange by key ─► upsert      a table's rows
//!                      └─► watermark                      a table's versions
//! ```
//!
//! A table is repartitioned by the values of its key, so its rows do not depend on the topic's key
//! encoding or partitioner. Its records also have their partition and their timestamp, by which
//! `upsert` orders the changes of a key that are in different partitions.

mod complete;
mod upsert;
mod watermark;

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use sql::plan::Node;
use sql::relation::{Definition, Origin, Source};
use sql::{Plan, Program, Relation};
use sql_types::{Error, Field, Result, Type};

use super::map;
use crate::plan::{Distribution, Planner, Properties, Step, Stream, list};

/// The planner's knowledge of sources, by the name of their relation.
#[derive(Debug, Default)]
pub(crate) struct Sources {
    /// The columns that any scan reads.
    scanned: HashMap<String, BTreeSet<usize>>,
    planned: HashMap<(String, Form), Layout>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Form {
    Records,
    Rows,
    Versions,
}

/// A stream that starts with some of a relation's columns.
#[derive(Clone, Debug)]
struct Layout {
    stream: Stream,
    columns: Vec<usize>,
}

/// The changes of a table, each with the time from which it is valid.
///
/// A row of weight 1 replaces the row with its key, and one of weight −1 deletes it.
#[derive(Debug)]
pub(crate) struct Versions {
    /// Has the columns of the scan, then the primary key, then the time.
    pub stream: Stream,
    pub key: Vec<usize>,
    /// This column has a watermark.
    pub time: usize,
}

impl Sources {
    pub(crate) fn new(program: &Program) -> Self {
        let mut scanned = HashMap::<_, BTreeSet<_>>::new();
        for relation in &program.relations {
            let Definition::View(view) = &relation.definition else { continue };
            view.plan.any(&mut |plan| {
                if let Node::Scan { relation, columns } = &plan.node {
                    scanned.entry(relation.name.clone()).or_default().extend(columns);
                }
                false
            });
        }
        Self { scanned, planned: HashMap::new() }
    }

    /// Returns the columns that scans read, and those of the primary key.
    fn needed(&self, relation: &Relation, source: &Source) -> BTreeSet<usize> {
        let scanned = self.scanned.get(&relation.name).into_iter().flatten();
        scanned.chain(source.primary_key.iter().flatten()).copied().collect()
    }
}

impl Layout {
    /// Returns the positions in the stream of columns of the relation.
    fn positions(&self, columns: &[usize]) -> Result<Vec<usize>> {
        columns.iter().map(|column| self.position(*column)).collect()
    }

    fn position(&self, column: usize) -> Result<usize> {
        let position = self.columns.iter().position(|other| *other == column);
        position.ok_or_else(|| Error::internal("a source lacks a column that a view reads"))
    }

    /// Returns the plan by which the stream's state is fingerprinted.
    fn scan(&self, relation: &Arc<Relation>) -> Plan {
        Plan::new(Node::Scan { relation: relation.clone(), columns: self.columns.clone() })
    }
}

/// Plans a scan of a source or a table.
pub(crate) fn plan(
    planner: &mut Planner,
    relation: &Arc<Relation>,
    columns: &[usize],
) -> Result<Stream> {
    let rows = shared(planner, relation, Form::Rows)?;
    Ok(map::select(planner, &rows.stream, &rows.positions(columns)?))
}

/// Plans the versions of a table, if `scan` is a scan of a table that has a watermark.
pub(crate) fn versions(planner: &mut Planner, scan: &Plan) -> Result<Option<Versions>> {
    let Node::Scan { relation, columns } = &scan.node else { return Ok(None) };
    let Definition::Source(Source { primary_key: Some(key), watermark: Some(_), .. }) =
        &relation.definition
    else {
        return Ok(None);
    };
    let versions = shared(planner, relation, Form::Versions)?;
    let mut selected = versions.positions(&[&columns[..], &key[..]].concat())?;
    let time = selected.len();
    selected.push(versions.columns.len());
    let stream = map::select(planner, &versions.stream, &selected);
    Ok(Some(Versions { stream, key: (columns.len()..time).collect(), time }))
}

/// Returns a form of a relation, which is planned once for all views.
fn shared(planner: &mut Planner, relation: &Arc<Relation>, form: Form) -> Result<Layout> {
    let id = (relation.name.clone(), form);
    if let Some(layout) = planner.sources.planned.get(&id) {
        return Ok(layout.clone());
    }
    let Definition::Source(source) = &relation.definition else {
        return Err(Error::internal("a view is read before it is planned"));
    };
    let layout = planner.scoped(&relation.name, false, |planner| match form {
        Form::Records => plan_records(planner, relation, source),
        Form::Rows => match &source.primary_key {
            Some(key) => plan_table(planner, relation, source, key),
            None => plan_events(planner, relation, source, "rows"),
        },
        Form::Versions => plan_events(planner, relation, source, "versions"),
    })?;
    planner.sources.planned.insert(id, layout.clone());
    Ok(layout)
}

fn plan_records(
    planner: &mut Planner,
    relation: &Arc<Relation>,
    source: &Source,
) -> Result<Layout> {
    let mut needed = planner.sources.needed(relation, source);
    needed.extend(&source.not_null);
    needed.extend(source.watermark.map(|watermark| watermark.column));
    let mut decoded = BTreeSet::new();
    let mut generated = Vec::new();
    for column in needed {
        match &source.origins[column] {
            Origin::Generated(expr) => {
                decoded.extend(expr.columns());
                generated.push((column, expr.clone()));
            }
            _ => _ = decoded.insert(column),
        }
    }
    let names = list(decoded.iter().map(|column| &relation.columns[*column].name));
    let details = format!("{} ({names})", source.topic.name);
    let is_append_only = source.primary_key.is_none();
    let mut records = relation.clone();
    if !is_append_only {
        decoded.extend(stamp_columns(relation));
        records = Arc::new(with_stamp(relation, source));
    }
    let columns: Vec<_> = decoded.into_iter().collect();
    let fields: Vec<_> = columns.iter().map(|column| records.columns[*column].clone()).collect();
    let properties = Properties { is_append_only, ..Properties::new(&fields, Distribution::Any) };
    let step = Step { title: "Source", details, store: None, properties };
    let stream = planner.add_source(&records, columns.clone(), step);
    complete::plan(planner, relation, source, Layout { stream, columns }, generated)
}

/// Returns a table with two more columns: the partition and the timestamp of the record.
fn with_stamp(relation: &Relation, source: &Source) -> Relation {
    let mut source = source.clone();
    source.origins.extend([Origin::Partition, Origin::Timestamp]);
    let mut columns = relation.columns.clone();
    columns.push(Field::new("_partition", Type::Int4));
    columns.push(Field::new("_timestamp", Type::TimestampTz));
    let name = relation.name.clone();
    Relation {
        name,
        columns,
        hidden_columns: 0,
        definition: Definition::Source(source),
        location: relation.location,
    }
}

/// Returns the columns that [`with_stamp`] adds.
fn stamp_columns(relation: &Relation) -> [usize; 2] {
    [relation.columns.len(), relation.columns.len() + 1]
}

/// Plans a stream that has each record, and the relation's watermark.
fn plan_events(
    planner: &mut Planner,
    relation: &Arc<Relation>,
    source: &Source,
    role: &str,
) -> Result<Layout> {
    let records = shared(planner, relation, Form::Records)?;
    let mut columns = records.columns.clone();
    columns.retain(|column| !stamp_columns(relation).contains(column));
    let stream = map::select(planner, &records.stream, &records.positions(&columns)?);
    let mut layout = Layout { stream, columns };
    if let Some(declared) = source.watermark {
        layout.stream = watermark::plan(planner, relation, &layout, declared)?;
    }
    let stream = planner.leave_source(&layout.scan(relation), role, layout.stream);
    Ok(Layout { stream, ..layout })
}

fn plan_table(
    planner: &mut Planner,
    relation: &Arc<Relation>,
    source: &Source,
    key: &[usize],
) -> Result<Layout> {
    let records = shared(planner, relation, Form::Records)?;
    let columns: Vec<_> = planner.sources.needed(relation, source).into_iter().collect();
    let stamped = [&columns[..], &stamp_columns(relation)[..]].concat();
    let stream = map::select(planner, &records.stream, &records.positions(&stamped)?);
    let layout = Layout { stream, columns };
    let scan = layout.scan(relation);
    let key = layout.positions(key)?;
    let changes = planner.partition(&scan, "rows", layout.stream, &key);
    Ok(Layout { stream: upsert::plan(planner, &scan, &changes, key), ..layout })
}
