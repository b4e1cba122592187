//! Columns as the catalog declares them. The binlog has no defaults or type names.

use super::catalog::{labels, table_condition};
use super::session::Session;
use crate::error::CdcError;
use crate::selection::TableName;
use crate::table::SourceType;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum ColumnDefault {
    Literal(String),
    Expression,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct ColumnDeclaration {
    pub(super) name: String,
    pub(super) is_required: bool,
    pub(super) is_in_key: bool,
    /// For example `decimal`.
    pub(super) type_: String,
    /// For example `decimal(9,2) unsigned`.
    pub(super) declaration: String,
    /// Empty unless the column has text.
    pub(super) charset: String,
    pub(super) default: Option<ColumnDefault>,
    pub(super) is_auto_increment: bool,
}

impl ColumnDeclaration {
    pub(super) fn source_type(&self) -> SourceType {
        let arguments = arguments(&self.declaration);
        let number = |index| arguments.split(',').nth(index)?.parse().ok();
        let (length, scale) = match &*self.type_ {
            "enum" => (Some(1), None),
            "set" => (Some(2 * labels(arguments).len() as i32 - 1), None),
            _ => (number(0), number(1)),
        };
        let mut attributes = [" unsigned", " unsigned zerofill"].into_iter();
        let attributes = attributes.find(|end| self.declaration.ends_with(end)).unwrap_or("");
        SourceType { name: format!("{}{attributes}", self.type_).to_uppercase(), length, scale }
    }
}

/// Returns the part of a declaration that is in parentheses.
pub(super) fn arguments(declaration: &str) -> &str {
    declaration
        .split_once('(')
        .and_then(|(_, rest)| rest.rsplit_once(')'))
        .map_or("", |(inner, _)| inner)
}

/// Reads a table's columns. A table that does not exist has none.
pub(super) async fn columns(
    session: &mut Session,
    table: &TableName,
) -> Result<Vec<ColumnDeclaration>, CdcError> {
    let sql = format!(
        "SELECT COLUMN_NAME, IS_NULLABLE, COLUMN_KEY, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, CONCAT('=', COLUMN_DEFAULT), EXTRA
         FROM information_schema.COLUMNS WHERE {} ORDER BY ORDINAL_POSITION",
        table_condition(table)
    );
    let mut columns = Vec::new();
    for [name, nullable, key, type_, declaration, charset, default, extra] in
        session.rows(&sql).await?
    {
        let default = match default.strip_prefix('=') {
            _ if extra.contains("GENERATED") => Some(ColumnDefault::Expression),
            Some(sql) if session.is_mariadb() => parse_default(sql),
            text => text.map(|text| ColumnDefault::Literal(text.to_owned())),
        };
        columns.push(ColumnDeclaration {
            name,
            is_required: nullable == "NO",
            is_in_key: key == "PRI",
            type_,
            declaration,
            charset,
            default,
            is_auto_increment: extra.contains("auto_increment"),
        });
    }
    Ok(columns)
}

/// MariaDB lists a default as SQL.
fn parse_default(sql: &str) -> Option<ColumnDefault> {
    match sql {
        "NULL" => None,
        _ if sql.starts_with('\'') => labels(sql).pop().map(ColumnDefault::Literal),
        _ if sql.starts_with("b'") || sql.parse::<f64>().is_ok() => {
            Some(ColumnDefault::Literal(sql.to_owned()))
        }
        _ => Some(ColumnDefault::Expression),
    }
}
