//! Turns the changes of a view into the records of a topic.
//!
//! An append-only view writes each row. An updating view needs a key that has at most one row at
//! every commit, and writes the net change of each key. If its stream has no such key, a stateful
//! operator provides one:
//!
//! * `first_per_key`, if the view has a key. After an exchange, a key's new row can arrive before
//!   the retraction of its old row, which must then not delete the key.
//! * `copies`, if it has none. All columns form the key, together with the number of the copy.
//!
//! Their state expires if a column of the key has a watermark.

mod copies;
mod first_per_key;
mod net_changes;

use sql::Plan;
use sql_types::{Error, Result, SqlState};

use crate::Sink;
use crate::plan::{Planner, names};

pub(crate) fn plan(planner: &mut Planner, definition: &sql::program::Sink) -> Result<()> {
    let scan = Plan::scan(definition.view.clone());
    let mut stream = planner.plan(&scan)?;
    let declared = definition.primary_key.clone();
    let inferred = || scan.keys().into_iter().next().or_else(|| stream.unique_key.clone());
    let mut key = declared.or_else(inferred);
    let is_append_only = stream.is_append_only;
    if !is_append_only {
        let columns = match key {
            Some(columns) => {
                let unique = stream.unique_key.as_ref();
                if !unique.is_some_and(|unique| unique.iter().all(|it| columns.contains(it))) {
                    if !scan.is_unique(&columns) {
                        return Err(not_unique(&names(&stream.columns, &columns)));
                    }
                    stream = first_per_key::plan(planner, &scan, stream, &columns);
                }
                columns
            }
            None => {
                stream = copies::plan(planner, &scan, stream);
                (0..stream.columns.len()).collect()
            }
        };
        stream = net_changes::plan(planner, &stream, &columns);
        key = Some(columns);
    }
    let fingerprint = planner.fingerprint(&scan, &format!("sink {key:?}"));
    let columns = stream.columns.clone();
    let sink = Sink { definition: definition.clone(), columns, key, is_append_only, fingerprint };
    planner.add_sink(&stream, sink);
    Ok(())
}

/// A task cannot report such a conflict, because it also sees two rows while a valid key changes.
fn not_unique(key: &str) -> Error {
    let message = format!("the view can have several rows with the same primary_key ({key})");
    Error::new(SqlState::InvalidTableDefinition, message).with_hint(format!(
        "remove the option, add columns to it, or choose one row with SELECT DISTINCT ON ({key})"
    ))
}
