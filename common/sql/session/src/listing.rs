//! The results of `SHOW`, `DESCRIBE` and `EXPLAIN`, whose columns are all text.

use std::sync::Arc;

use sql::Plan;
use sql_system::RelationInfo;
use sql_types::{Datum, Field, Type};

use crate::declaration::type_name;
use crate::settings::Settings;
use crate::topics::Entry;

/// A small result that is computed as a whole.
pub(crate) struct Listing {
    pub(crate) columns: Arc<[Field]>,
    pub(crate) rows: Vec<Vec<Datum>>,
}

impl Listing {
    fn new<const N: usize>(names: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> Self {
        let row = |values: [String; N]| values.map(|value| Datum::Text(value.into())).into();
        Self {
            columns: names.map(|name| Field::new(name, Type::Text)).into(),
            rows: rows.into_iter().map(row).collect(),
        }
    }

    pub(crate) fn setting(name: &str, value: String) -> Self {
        Self::new([name], [[value]])
    }

    pub(crate) fn settings(settings: &Settings) -> Self {
        let mut all = settings.all();
        all.sort_by_key(|(name, _)| name.to_ascii_lowercase());
        let rows = all.into_iter().map(|(name, value)| [name.to_owned(), value]);
        Self::new(["name", "setting"], rows)
    }

    pub(crate) fn relations(relations: &[RelationInfo]) -> Self {
        let rows = relations.iter().map(|it| [it.name.clone(), it.kind.name().to_owned()]);
        Self::new(["name", "kind"], rows)
    }

    /// Lists the columns of a relation, including the hidden ones.
    pub(crate) fn columns(Entry { relation, .. }: &Entry) -> Self {
        let visible = relation.visible_columns().len();
        let key = relation.source().and_then(|source| source.primary_key.as_deref());
        let rows = relation.columns.iter().enumerate().map(|(index, column)| {
            let note = match index {
                _ if index >= visible => "hidden",
                _ if key.is_some_and(|key| key.contains(&index)) => "primary key",
                _ => "",
            };
            [column.name.clone(), type_name(column), note.to_owned()]
        });
        Self::new(["column", "type", "note"], rows)
    }

    pub(crate) fn plan(plan: Option<&Plan>) -> Self {
        let text = plan.map_or_default(Plan::to_string);
        Self::new(["QUERY PLAN"], text.lines().map(|line| [line.to_owned()]))
    }
}
