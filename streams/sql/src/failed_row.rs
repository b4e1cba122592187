//! The value of a dead letter or a late record for a row that no single record accounts for.

use std::collections::HashSet;

use serde_json::Value;
use sql_types::{Datum, Field, Zone, text};

/// Returns a JSON object with the text of each value, in the order of the columns. A repeated name
/// gets a number, as in `id_2`.
pub(crate) fn to_json<'a>(
    columns: impl IntoIterator<Item = &'a Field>,
    values: &[Datum],
    zone: &Zone,
) -> String {
    let mut columns = columns.into_iter();
    let mut names = HashSet::new();
    let mut members = Vec::new();
    for value in values {
        let base = columns.next().map_or("?column?", |column| &column.name);
        let mut name = base.to_owned();
        let mut number = 1;
        while !names.insert(name.clone()) {
            number += 1;
            name = format!("{base}_{number}");
        }
        let text = (!value.is_null())
            .then(|| text::to_string(value, zone).unwrap_or_else(|error| error.to_string()));
        members.push(format!("{}:{}", Value::from(name), Value::from(text)));
    }
    format!("{{{}}}", members.join(","))
}
