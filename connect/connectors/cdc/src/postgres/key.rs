//! Key selection. The log has at most the set of key columns and the catalog may have changed, so
//! each table's last key is stored as an offset.

#[cfg(test)]
mod tests;

use connect_api::OffsetMap;
use serde_json::json;

use super::catalog::{Constraints, TableDetails};
use super::pgoutput::Relation;
use crate::error::CdcError;
use crate::output::Output;
use crate::settings::Settings;

const KEY: &str = "key";

/// The name and the default of each column.
type StoredKey = Vec<(String, String)>;

pub(crate) fn read(offset: &OffsetMap) -> Option<StoredKey> {
    serde_json::from_str(offset.get(KEY)?.as_str()?).ok()
}

/// Adds the key's columns to `details` if the table no longer has them, so that the key keeps its
/// schema.
pub(super) fn choose_and_store(
    relation: &Relation,
    details: &mut TableDetails,
    output: &mut Output,
) -> Result<Vec<String>, CdcError> {
    let stored = output.table_offset(&relation.name).as_ref().and_then(read).unwrap_or_default();
    let key = choose_checked(&output.shared().settings, relation, details, &stored)?;
    let with_default = |name: &String| {
        let default = details.constraints.get(name).map(|column| column.default.clone());
        (name.clone(), default.unwrap_or_default())
    };
    let current: StoredKey = key.iter().map(with_default).collect();
    if current != stored {
        let offset = OffsetMap::from_iter([(KEY.to_owned(), json!(current).to_string().into())]);
        output.set_table_offset(&relation.name, offset);
    }
    Ok(key)
}

/// Chooses the key, and fails if the server does not send all of it.
pub(super) fn choose_checked(
    settings: &Settings,
    relation: &Relation,
    details: &mut TableDetails,
    stored: &StoredKey,
) -> Result<Vec<String>, CdcError> {
    let key = choose(relation, details, stored);
    // Rows would share a key, and a compacted topic would keep only one of them.
    if let Some(column) = &details.unsent_key_column
        && (key.is_empty() || key != details.primary_key)
        && settings.selection.key(&relation.name)?.is_none()
    {
        return Err(CdcError::Fatal(format!(
            "the key of {} has the column {column}, which is generated or not published, so the server does not send it; \
             name other columns in message.key.columns and give the table REPLICA IDENTITY FULL, or leave the table out",
            relation.name
        )));
    }
    Ok(key)
}

/// Chooses the primary key if old rows include it, else the stored key, else the replica identity.
fn choose(relation: &Relation, details: &mut TableDetails, stored: &StoredKey) -> Vec<String> {
    let identity = relation.columns.iter().filter(|column| column.is_identity);
    let identity: Vec<String> = identity.map(|column| column.name.clone()).collect();
    let is_logged = |name: &String| {
        let mut columns = relation.columns.iter();
        columns.any(|column| column.name == *name && (column.is_identity || identity.is_empty()))
    };
    let is_fully_logged = |key: &[String]| !key.is_empty() && key.iter().all(is_logged);
    if is_fully_logged(&details.primary_key) {
        return details.primary_key.clone();
    }
    let stored_names: Vec<String> = stored.iter().map(|(name, _)| name.clone()).collect();
    let is_key_dropped = details.primary_key.is_empty()
        && stored_names.iter().all(|name| details.constraints.contains_key(name));
    let matches_identity = relation.has_full_identity || stored_names.len() == identity.len();
    if is_fully_logged(&stored_names) && matches_identity && !is_key_dropped {
        for (name, default) in stored.iter().cloned() {
            details.constraints.entry(name).or_insert(Constraints { is_required: true, default });
        }
        return stored_names;
    }
    if relation.has_full_identity { Vec::new() } else { identity }
}
