//! The inputs of the views, and random changes to them.

use std::collections::BTreeMap;

use sql::execute::{Scan, Sources};
use sql_types::{Datum, Result, Type, Zone, text};

use crate::Random;

/// Their primary key is `k`.
pub(super) const TABLES: [&str; 2] = ["t", "u"];
/// Rows are only added to them, and can be duplicates.
pub(super) const SOURCES: [&str; 2] = ["r", "s"];
pub(super) const COLUMNS: [(&str, Kind); 5] = [
    ("k", Kind::Integer),
    ("a", Kind::Integer),
    ("b", Kind::Integer),
    ("c", Kind::Text),
    ("d", Kind::Decimal),
];
const KEYS: [&str; 7] = ["0", "1", "2", "3", "4", "5", "6"];
const NULL_PERCENT: usize = 18;

/// The type of a column or an expression, apart from its width.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Integer,
    Text,
    /// Always has two decimal places. Which of `1.0` and `1.00` represents a group is undefined.
    Decimal,
}

impl Kind {
    /// There are few values, so that rows often match.
    pub(super) fn values(self) -> &'static [&'static str] {
        match self {
            Self::Integer => &["-1", "0", "1", "1", "2", "3"],
            Self::Text => &["", "a", "ab", "B", "é"],
            Self::Decimal => &["-2.50", "0.00", "1.00", "1.25"],
        }
    }

    pub(super) fn literal(self, value: Option<&str>) -> String {
        match (self, value) {
            (_, None) => format!("NULL::{}", self.ty()),
            (Self::Text, Some(value)) => format!("'{value}'::text"),
            (Self::Integer | Self::Decimal, Some(value)) => value.to_owned(),
        }
    }

    fn ty(self) -> Type {
        match self {
            Self::Integer => Type::Int4,
            Self::Text => Type::Text,
            Self::Decimal => Type::Numeric,
        }
    }
}

type Row = [Option<&'static str>; COLUMNS.len()];

/// A record of an input topic.
#[derive(Debug)]
pub(super) struct Change {
    pub(super) relation: &'static str,
    pub(super) partition: u32,
    /// 1 adds or replaces a row, and -1 deletes the row with the key.
    pub(super) weight: i64,
    row: Row,
}

impl Change {
    pub(super) fn values(&self) -> Result<Vec<Datum>> {
        (0..COLUMNS.len()).map(|column| value(&self.row, column)).collect()
    }
}

/// The current rows of each relation, by their key or else by their position.
#[derive(Debug, Default)]
pub(super) struct Database(BTreeMap<&'static str, BTreeMap<usize, Row>>);

impl Database {
    pub(super) fn declarations() -> String {
        let columns = COLUMNS.map(|(name, kind)| format!("{name} {}", kind.ty())).join(", ");
        let tables =
            TABLES.map(|name| format!("CREATE TABLE {name} ({columns}, PRIMARY KEY (k));\n"));
        let sources = SOURCES.map(|name| format!("CREATE SOURCE {name} ({columns});\n"));
        tables.concat() + sources.concat().as_str()
    }

    /// Inserts, updates or deletes a row.
    pub(super) fn change(&mut self, random: &mut Random) -> Change {
        let is_table = random.chance(75);
        let relation = random.pick(if is_table { &TABLES } else { &SOURCES });
        let rows = self.0.entry(relation).or_default();
        let key = random.below(KEYS.len());
        let mut row: Row = COLUMNS.map(|(_, kind)| {
            let value = random.pick(kind.values());
            (!random.chance(NULL_PERCENT)).then_some(value)
        });
        if let Some(old) = rows.get(&key)
            && random.chance(40)
        {
            // Change at most one column. In a source, this produces duplicates.
            let column = random.below(COLUMNS.len());
            let value = row[column];
            row = *old;
            row[column] = value;
        }
        if !is_table {
            rows.insert(rows.len(), row);
            return Change { relation, partition: random.below(30) as u32, weight: 1, row };
        }
        let is_delete = random.chance(25);
        if is_delete {
            row = Row::default();
        }
        row[0] = Some(KEYS[key]);
        if is_delete {
            rows.remove(&key);
        } else {
            rows.insert(key, row);
        }
        Change { relation, partition: key as u32, weight: if is_delete { -1 } else { 1 }, row }
    }

    /// Returns the current rows for a `WITH` clause, so that a reported query needs no tables.
    pub(super) fn common_table_expressions(&self) -> Vec<String> {
        let names = COLUMNS.map(|(name, _)| name).join(", ");
        let expression = |relation: &&str| {
            // The first row only determines the types.
            let rows = [Row::default()].into_iter().chain(self.rows(relation)).map(|row| {
                let values = COLUMNS.iter().zip(row).map(|((_, kind), value)| kind.literal(value));
                format!("({})", values.collect::<Vec<_>>().join(", "))
            });
            let rows = rows.collect::<Vec<_>>().join(", ");
            format!("{relation} ({names}) AS MATERIALIZED (VALUES {rows} OFFSET 1)")
        };
        TABLES.iter().chain(&SOURCES).map(expression).collect()
    }

    fn rows(&self, relation: &str) -> Vec<Row> {
        self.0.get(relation).into_iter().flat_map(BTreeMap::values).copied().collect()
    }
}

impl Sources for Database {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        for row in self.rows(&scan.relation.name) {
            let values = scan.columns.iter().map(|column| value(&row, *column));
            sink(&values.collect::<Result<Vec<_>>>()?)?;
        }
        Ok(())
    }
}

fn value(row: &Row, column: usize) -> Result<Datum> {
    match row[column] {
        Some(value) => text::parse(value, &COLUMNS[column].1.ty(), &Zone::default()),
        None => Ok(Datum::Null),
    }
}
