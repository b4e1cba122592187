//! Table metadata from the catalog, which may be newer than a relation message.

use std::collections::{HashMap, HashSet};

use postgres_protocol::escape::escape_literal;

use super::pgoutput::{Attribute, Relation};
use super::publication::ListedTable;
use super::wire::Connection;
use crate::error::CdcError;

/// Metadata that a relation message lacks.
#[derive(Debug, Default)]
pub(super) struct TableDetails {
    /// Keyed by column name.
    pub(super) constraints: HashMap<String, Constraints>,
    pub(super) primary_key: Vec<String>,
    /// Includes the primary key. In the order in which Debezium considers them.
    pub(super) unique_indexes: Vec<UniqueIndex>,
    /// A column of the table's key that the server does not send.
    pub(super) unsent_key_column: Option<String>,
    pub(super) types: HashMap<u32, TypeEntry>,
    pub(super) type_names: HashMap<u32, String>,
}

/// A unique index on plain columns that covers all rows.
#[derive(Debug)]
pub(super) struct UniqueIndex {
    pub(super) columns: Vec<String>,
    pub(super) is_deferrable: bool,
}

#[derive(Debug)]
pub(super) struct Constraints {
    pub(super) is_required: bool,
    /// An expression; empty for none.
    pub(super) default: String,
}

#[derive(Debug)]
pub(super) enum TypeEntry {
    Base(String),
    Domain {
        base: u32,
        modifier: i32,
    },
    Array(u32),
    /// An enum and its comma-separated labels.
    Enum(String),
    Range,
    Other,
}

pub(super) fn number<T: std::str::FromStr>(text: &str) -> Result<T, CdcError> {
    text.parse().map_err(|_| CdcError::malformed("a number"))
}

/// Builds a relation message from the current catalog.
pub(super) async fn relation(
    session: &mut Connection,
    table: &ListedTable,
) -> Result<Relation, CdcError> {
    // Some older versions list generated columns in a publication, but none sends them.
    let sends_generated = table.columns.is_some() && session.version().await? >= 18;
    let sql = format!(
        "SELECT attname, atttypid, atttypmod, relreplident, relreplident = 'f' OR EXISTS (
             SELECT FROM pg_index WHERE indrelid = attrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
             AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END)
         FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
         WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped AND (attgenerated = '' OR {sends_generated}) ORDER BY attnum",
        table.id
    );
    let mut relation = Relation {
        id: table.id,
        name: table.name.clone(),
        has_full_identity: false,
        columns: Vec::new(),
    };
    for [name, type_id, modifier, identity, is_identity] in session.rows(&sql).await? {
        relation.has_full_identity = identity == "f";
        if table.columns.as_ref().is_none_or(|published| published.contains(&name)) {
            relation.columns.push(Attribute {
                name,
                type_id: number(&type_id)?,
                modifier: number(&modifier)?,
                is_identity: is_identity == "t",
            });
        }
    }
    Ok(relation)
}

pub(super) async fn details(
    session: &mut Connection,
    relation: &Relation,
    publication: &str,
) -> Result<TableDetails, CdcError> {
    let sql = format!(
        "SELECT attname, attnum, atttypid, attnotnull, pg_get_expr(adbin, adrelid), array_position((indkey::int2[])[0:indnkeyatts - 1], attnum) AS place
         FROM pg_attribute LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
         LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
         WHERE attrelid = {} AND attnum > 0 AND NOT attisdropped ORDER BY place",
        relation.id
    );
    let mut details = types(session, relation).await?;
    let rows = session.rows::<6>(&sql).await?;
    let columns = rows
        .iter()
        .map(|[name, attnum, type_id, ..]| Ok((name.clone(), number(attnum)?, number(type_id)?)));
    let columns: Vec<Column> = columns.collect::<Result<_, CdcError>>()?;
    for ([name, _, _, is_required, default, key_position], column) in rows.into_iter().zip(&columns)
    {
        let name = logged_name(relation, &columns, column).unwrap_or(name);
        details.primary_key.extend((!key_position.is_empty()).then(|| name.clone()));
        details.constraints.insert(name, Constraints { is_required: is_required == "t", default });
    }
    details.unique_indexes = unique_indexes(session, relation, &columns).await?;
    if !details.constraints.keys().all(|name| relation.has_column(name)) {
        details.unsent_key_column = unsent_key_column(session, relation, publication).await?;
    }
    Ok(details)
}

async fn unique_indexes(
    session: &mut Connection,
    relation: &Relation,
    columns: &[Column],
) -> Result<Vec<UniqueIndex>, CdcError> {
    let sql = format!(
        "SELECT array_to_string((indkey::int2[])[0:indnkeyatts - 1], ','), indimmediate
         FROM pg_index JOIN pg_class c ON c.oid = indexrelid
         WHERE indrelid = {} AND indisunique AND indisvalid AND indpred IS NULL AND indexprs IS NULL
         ORDER BY indisclustered DESC, relname",
        relation.id
    );
    let name = |attnum: &str| {
        let column = columns.iter().find(|(_, number, _)| attnum.parse() == Ok(*number))?;
        Some(logged_name(relation, columns, column).unwrap_or_else(|| column.0.clone()))
    };
    let index = |[attnums, is_immediate]: [String; 2]| {
        // An index may list a column twice.
        let mut seen = HashSet::new();
        let attnums = attnums.split(',').filter(|attnum| seen.insert(*attnum));
        let columns = attnums.map(name).collect::<Option<_>>()?;
        Some(UniqueIndex { columns, is_deferrable: is_immediate == "f" })
    };
    Ok(session.rows(&sql).await?.into_iter().filter_map(index).collect())
}

/// Finds a key column that is generated or unpublished. Queries through JSON because older releases
/// lack column lists.
async fn unsent_key_column(
    session: &mut Connection,
    relation: &Relation,
    publication: &str,
) -> Result<Option<String>, CdcError> {
    let sql = format!(
        "SELECT attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
         JOIN pg_index ON indrelid = attrelid AND CASE relreplident WHEN 'i' THEN indisreplident ELSE indisprimary END
         WHERE attrelid = {} AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) AND (attgenerated <> '' OR EXISTS (
             SELECT FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid
             WHERE prrelid = attrelid AND pubname = {} AND NOT (to_jsonb(r) ->> 'prattrs')::jsonb @> to_jsonb(attnum)))",
        relation.id,
        escape_literal(publication)
    );
    let mut names = session.rows(&sql).await?.into_iter().map(|[name]| name);
    Ok(names.find(|name| !relation.has_column(name)))
}

/// Column name, one-based number and type.
type Column = (String, usize, u32);

/// Returns a renamed column's name in the log. Matches by position, unless an earlier column was
/// dropped.
fn logged_name(
    relation: &Relation,
    columns: &[Column],
    (name, attnum, type_id): &Column,
) -> Option<String> {
    let logged = relation.columns.get(attnum.checked_sub(1)?)?;
    let is_renamed = logged.type_id == *type_id
        && columns.iter().all(|(name, ..)| *name != logged.name)
        && !relation.has_column(name)
        && columns.iter().filter(|(_, other, _)| other <= attnum).count() == *attnum;
    is_renamed.then(|| logged.name.clone())
}

/// Loads the column types and their component types.
async fn types(session: &mut Connection, relation: &Relation) -> Result<TableDetails, CdcError> {
    let ids: Vec<String> =
        relation.columns.iter().map(|column| column.type_id.to_string()).collect();
    let sql = format!(
        "WITH RECURSIVE used(id) AS (
             SELECT unnest('{{{}}}'::oid[])
             UNION SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END FROM pg_type t JOIN used ON t.oid = id)
         SELECT id, typname, typtype, typcategory, typbasetype, typtypmod, typelem,
             (SELECT string_agg(enumlabel, ',' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = id)
         FROM pg_type t JOIN used ON t.oid = id",
        ids.join(",")
    );
    let mut details = TableDetails::default();
    for [id, name, kind, category, base, modifier, element, labels] in session.rows(&sql).await? {
        details.type_names.insert(number(&id)?, name.clone());
        let entry = match (&*kind, &*category) {
            ("d", _) => TypeEntry::Domain { base: number(&base)?, modifier: number(&modifier)? },
            ("e", _) => TypeEntry::Enum(labels),
            ("r" | "m", _) => TypeEntry::Range,
            ("b", "A") if name.starts_with('_') => TypeEntry::Array(number(&element)?),
            ("b", _) => TypeEntry::Base(name),
            _ => TypeEntry::Other,
        };
        details.types.insert(number(&id)?, entry);
    }
    Ok(details)
}
