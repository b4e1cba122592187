//! Makes the bounds of a chunk compare keys in the order in which they are sorted.
//!
//! `ORDER BY` uses a type's default operator class, but `>` and `<=` are resolved by name. If the
//! class is outside the search path, a `citext`, for example, is compared as `text`. Its schema is
//! therefore added to the path. Where that does not suffice, the column is wrapped in an array.
//! Arrays always compare their items with the default class, but cannot use the column's index.

use std::collections::HashMap;

use postgres_protocol::escape::escape_identifier;

use super::catalog::TypeEntry;
use super::connect::extend_user_search_path;
use super::pgoutput::Attribute;
use super::wire::Connection;
use crate::error::CdcError;
use crate::incremental::Keyset;

/// The location of the comparison operators of a type's default operator class.
enum Operators {
    BuiltIn,
    OnSearchPath,
    Inaccessible,
}

/// Returns a keyset that is valid until the transaction ends.
pub(super) async fn keyset(
    session: &mut Connection,
    key: &[&Attribute],
    types: &HashMap<u32, TypeEntry>,
) -> Result<Keyset, CdcError> {
    let mut columns = Vec::new();
    let mut full_scan_reason = None;
    for column in key {
        let name = escape_identifier(&column.name);
        match expose_operators(session, column.type_id, types).await? {
            Operators::BuiltIn => columns.push(name),
            // Release 0.2 may have compared its stored bounds in another order. A different
            // expression restarts the table instead of resuming from them.
            Operators::OnSearchPath => columns.push(format!("({name})")),
            Operators::Inaccessible => {
                columns.push(format!("ARRAY[{name}]"));
                full_scan_reason = Some(format!(
                    "the operators that sort {name} are not accessible; grant USAGE on their \
                     schema, or name another column in surrogate-key"
                ));
            }
        }
    }
    let literals =
        columns.iter().map(|column| format!("pg_catalog.format('%L', {column})")).collect();
    Ok(Keyset { columns, literals, compares_rows: true, sorts_by_prefix: false, full_scan_reason })
}

/// Makes `>` and `<=` resolve to the type's default operator class, if possible.
async fn expose_operators(
    session: &mut Connection,
    type_id: u32,
    types: &HashMap<u32, TypeEntry>,
) -> Result<Operators, CdcError> {
    let mut base_id = type_id;
    while let Some(TypeEntry::Domain { base, .. }) = types.get(&base_id) {
        base_id = *base;
    }
    let sql = format!(
        "SELECT nspname, has_schema_privilege(n.oid, 'USAGE') AND EXISTS (
             SELECT FROM pg_amop JOIN pg_opclass ON opcfamily = amopfamily JOIN pg_am a ON a.oid = opcmethod
             WHERE amopopr = o.oid AND amname = 'btree' AND opcdefault AND opcintype = {base_id}
             AND amopstrategy = CASE oprname WHEN '<=' THEN 2 ELSE 5 END)
         FROM pg_operator o JOIN pg_namespace n ON n.oid = oprnamespace
         WHERE oprname IN ('<=', '>') AND oprleft IN ({type_id}, {base_id}) AND oprright = oprleft"
    );
    let operators = session.rows::<2>(&sql).await?;
    if operators.is_empty() {
        // These use built-in operators that are polymorphic or belong to a compatible type.
        let is_built_in = match types.get(&base_id) {
            Some(TypeEntry::Base(name)) => matches!(&**name, "varchar" | "cidr"),
            Some(TypeEntry::Enum(_)) => base_id == type_id,
            Some(TypeEntry::Array(_) | TypeEntry::Range) => true,
            _ => false,
        };
        return Ok(if is_built_in { Operators::BuiltIn } else { Operators::Inaccessible });
    }
    if operators.len() != 2 || operators.iter().any(|[_, is_usable]| is_usable != "t") {
        return Ok(Operators::Inaccessible);
    }
    let mut location = Operators::BuiltIn;
    // Naming `pg_catalog` would move it from the start of the path to the end.
    for [schema, _] in &operators {
        if schema != "pg_catalog" {
            extend_user_search_path(session, schema).await?;
            location = Operators::OnSearchPath;
        }
    }
    Ok(location)
}
