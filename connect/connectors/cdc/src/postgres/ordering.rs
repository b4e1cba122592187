//! Makes the bounds of a chunk compare keys in the order in which they are sorted.
//!
//! `ORDER BY` uses a type's default operator class, but `>` and `<=` are resolved by name. A
//! `citext` could then be compared as `text`, or by an operator that another role has created.
//! Comparisons therefore name the schema of the class's operators. Where that does not suffice, the
//! column is wrapped in an array. Arrays always compare their items with the default class, but
//! cannot use the column's index.

use std::collections::HashMap;

use postgres_protocol::escape::escape_identifier;

use super::catalog::TypeEntry;
use super::pgoutput::Attribute;
use super::wire::Connection;
use crate::error::CdcError;
use crate::incremental::{Dialect, Keyset, Operand};

const CATALOG: &str = "pg_catalog";

/// The location of the comparison operators of a type's default operator class.
enum Operators {
    BuiltIn,
    /// Other roles may be able to add operators to `schema`, but none takes precedence over an
    /// exact match. A domain is therefore cast to its `base_type`. Both names are quoted.
    Extension {
        schema: String,
        base_type: Option<String>,
    },
    Inaccessible,
}

pub(super) async fn keyset(
    session: &mut Connection,
    key: &[&Attribute],
    types: &HashMap<u32, TypeEntry>,
) -> Result<Keyset, CdcError> {
    let built_in = |expression: String| Operand { expression, schema: CATALOG.to_owned() };
    let mut columns = Vec::new();
    let mut operands = Vec::new();
    let mut full_scan_reason = None;
    for column in key {
        let name = escape_identifier(&column.name);
        match find_operators(session, column.type_id, types).await? {
            Operators::BuiltIn => {
                columns.push(name.clone());
                operands.push(built_in(name));
            }
            Operators::Extension { schema, base_type } => {
                // Release 0.2 may have compared its stored bounds in another order. A different
                // expression restarts the table instead of resuming from them.
                columns.push(format!("({name})"));
                let expression = match base_type {
                    Some(base_type) => format!("{name}::{base_type}"),
                    None => name,
                };
                operands.push(Operand { expression, schema });
            }
            Operators::Inaccessible => {
                let array = format!("ARRAY[{name}]");
                columns.push(array.clone());
                operands.push(built_in(array));
                full_scan_reason = Some(format!(
                    "the operators that sort {name} are not accessible; grant USAGE on their \
                     schema, or name another column in surrogate-key"
                ));
            }
        }
    }
    let literals =
        columns.iter().map(|column| format!("pg_catalog.format('%L', {column})")).collect();
    let dialect = Dialect::Postgres(operands);
    Ok(Keyset { columns, literals, dialect, sorts_by_prefix: false, full_scan_reason })
}

/// Finds `<`, `<=`, `>=` and `>` in the type's default operator class.
async fn find_operators(
    session: &mut Connection,
    type_id: u32,
    types: &HashMap<u32, TypeEntry>,
) -> Result<Operators, CdcError> {
    let mut base_id = type_id;
    while let Some(TypeEntry::Domain { base, .. }) = types.get(&base_id) {
        base_id = *base;
    }
    let is_domain = base_id != type_id;
    let sql = format!(
        "SELECT quote_ident(n.nspname), format('%I.%I', tn.nspname, typname),
             count(*) FILTER (WHERE oprname = (ARRAY['<', '<=', NULL, '>=', '>'])[amopstrategy]) = 4
             AND has_schema_privilege(n.oid, 'USAGE') AND (NOT {is_domain} OR has_schema_privilege(tn.oid, 'USAGE'))
         FROM pg_opclass JOIN pg_am a ON a.oid = opcmethod
         JOIN pg_amop ON (amopfamily, amoplefttype, amoprighttype) = (opcfamily, opcintype, opcintype)
         JOIN pg_operator o ON o.oid = amopopr JOIN pg_namespace n ON n.oid = oprnamespace
         JOIN pg_type t ON t.oid = opcintype JOIN pg_namespace tn ON tn.oid = typnamespace
         WHERE amname = 'btree' AND opcdefault AND opcintype = {base_id}
         GROUP BY n.oid, n.nspname, tn.oid, tn.nspname, typname ORDER BY 3"
    );
    let Some([schema, base_type, is_usable]) = session.rows::<3>(&sql).await?.pop() else {
        // These use built-in operators that are polymorphic or belong to a compatible type.
        let is_built_in = match types.get(&base_id) {
            Some(TypeEntry::Base(name)) => matches!(&**name, "varchar" | "cidr"),
            Some(TypeEntry::Enum(_)) => !is_domain,
            Some(TypeEntry::Array(_) | TypeEntry::Range) => true,
            _ => false,
        };
        return Ok(if is_built_in { Operators::BuiltIn } else { Operators::Inaccessible });
    };
    Ok(if is_usable != "t" {
        Operators::Inaccessible
    } else if schema == CATALOG {
        Operators::BuiltIn
    } else {
        Operators::Extension { schema, base_type: is_domain.then_some(base_type) }
    })
}
