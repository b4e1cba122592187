//! Table and column filters, and custom key columns.

use std::fmt;

use connect_api::config::ConfigProblem;
use connect_databases::keys::Values;
use connect_transforms::java::Regex;

use crate::error::Failure;
use crate::keys::{KEY_COLUMNS, SNAPSHOT_TABLES};
use crate::settings::Product;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TableName {
    /// PostgreSQL's schema, MySQL's database.
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl fmt::Display for TableName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.namespace, self.name)
    }
}

/// Case-insensitive regular expressions that must match a whole name.
#[derive(Debug)]
struct Patterns(Vec<Regex>);

impl Patterns {
    /// `\,` is a comma within an expression.
    fn new(key: &str, list: &str) -> Result<Patterns, ConfigProblem> {
        let list = list.replace("\\,", "\0");
        let items = list.split(',').map(str::trim).filter(|item| !item.is_empty());
        let read = |item: &str| {
            let item = item.replace('\0', ",");
            // Compile the original first, so that errors have the right position.
            let regex = Regex::new(&item).and_then(|_| Regex::new(&format!("(?i){item}")));
            regex.map_err(|error| ConfigProblem::invalid(key, format!("{item}: {error}")))
        };
        items.map(read).collect::<Result<_, _>>().map(Patterns)
    }

    fn matches(&self, name: &str) -> Result<bool, Failure> {
        self.0.iter().try_fold(false, |found, regex| {
            let failed = |error| Failure::Fatal(format!("failed to match {name}: {error}"));
            Ok(found || regex.matches(name).map_err(failed)?)
        })
    }
}

#[derive(Debug)]
struct Filter {
    patterns: Patterns,
    includes: bool,
}

impl Filter {
    fn new(values: &Values, what: &str) -> Result<Filter, ConfigProblem> {
        let (include, exclude) = (format!("{what}.include.list"), format!("{what}.exclude.list"));
        match (values.text(&include), values.text(&exclude)) {
            (Some(_), Some(_)) => Err(ConfigProblem::invalid(
                &exclude,
                format!("it cannot be given together with {include}"),
            )),
            (Some(list), None) => {
                Ok(Filter { patterns: Patterns::new(&include, list)?, includes: true })
            }
            (None, list) => Ok(Filter {
                patterns: Patterns::new(&exclude, list.unwrap_or(""))?,
                includes: false,
            }),
        }
    }

    fn passes(&self, name: &str) -> Result<bool, Failure> {
        Ok(self.patterns.matches(name)? == self.includes)
    }
}

#[derive(Debug)]
pub(crate) struct Selection {
    /// System namespaces.
    built_in: &'static [&'static str],
    namespaces: Filter,
    tables: Filter,
    columns: Filter,
    snapshot: Patterns,
    /// Tables, and the columns of their keys.
    keys: Vec<(Patterns, Vec<String>)>,
}

impl Selection {
    pub(crate) fn new(product: Product, values: &Values) -> Result<Selection, ConfigProblem> {
        let entries = values.text(KEY_COLUMNS).unwrap_or("").split(';');
        let keys = entries.filter(|entry| !entry.trim().is_empty()).map(|entry| {
            let wrong =
                || ConfigProblem::invalid(KEY_COLUMNS, "write each entry as table:column,column");
            let (table, columns) = entry.rsplit_once(':').ok_or_else(wrong)?;
            let columns = columns.split(',').map(|column| column.trim().to_owned());
            Ok((Patterns::new(KEY_COLUMNS, table)?, columns.collect()))
        });
        Ok(Selection {
            built_in: match product {
                Product::Postgres => &["pg_catalog", "information_schema"],
                _ => &["mysql", "sys", "performance_schema", "information_schema"],
            },
            namespaces: Filter::new(values, product.namespace())?,
            tables: Filter::new(values, "table")?,
            columns: Filter::new(values, "column")?,
            snapshot: Patterns::new(SNAPSHOT_TABLES, values.text(SNAPSHOT_TABLES).unwrap_or(".*"))?,
            keys: keys.collect::<Result<_, ConfigProblem>>()?,
        })
    }

    pub(crate) fn has_table(&self, table: &TableName) -> Result<bool, Failure> {
        Ok(!self.built_in.contains(&&*table.namespace)
            && self.namespaces.passes(&table.namespace)?
            && self.tables.passes(&table.to_string())?)
    }

    pub(crate) fn is_in_snapshot(&self, table: &TableName) -> Result<bool, Failure> {
        Ok(self.has_table(table)? && self.snapshot.matches(&table.to_string())?)
    }

    pub(crate) fn has_column(&self, table: &TableName, column: &str) -> Result<bool, Failure> {
        self.columns.passes(&format!("{table}.{column}"))
    }

    /// Returns the table's configured key columns.
    pub(crate) fn key(&self, table: &TableName) -> Result<Option<&[String]>, Failure> {
        for (tables, columns) in &self.keys {
            if tables.matches(&table.to_string())? {
                return Ok(Some(columns));
            }
        }
        Ok(None)
    }
}
