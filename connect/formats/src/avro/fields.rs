//! Maps struct fields to record fields.

use std::collections::HashMap;

use connect_api::Schema;

use super::bind::{Binder, Bound};
use super::defaults;
use super::encode::{Source, Step};
use super::types::Field;
use crate::format::FormatError;
use crate::identifier;

impl Binder<'_> {
    /// Matches fields by name or alias, as Avro's readers do.
    pub(super) fn record(
        &mut self,
        schema: &Schema,
        fields: &[Field],
        depth: usize,
    ) -> Bound<Step> {
        let name =
            |own: &str| if self.avro.scrub_names { identifier::scrub(own) } else { own.to_owned() };
        let ours: HashMap<_, _> = schema.fields().iter().map(|f| name(&f.name)).zip(0..).collect();
        let sources = fields.iter().map(|field| {
            let aliases = field.attributes.get("aliases").and_then(|aliases| aliases.as_array());
            let aliases = aliases.into_iter().flatten().filter_map(|alias| alias.as_str());
            let index = [&*field.name].into_iter().chain(aliases).find_map(|name| ours.get(name));
            let source = match (index.copied(), field.attributes.get("default")) {
                (Some(index), _) => {
                    let own: &connect_api::Field = &schema.fields()[index];
                    self.any(&own.schema, field.type_, true, depth).map(|w| Source::Field(index, w))
                }
                (None, Some(json)) => {
                    let bytes =
                        defaults::to_bytes(self.types, field.type_, json, &mut self.visited);
                    bytes.map(Source::Default)
                }
                (None, None) => {
                    Err(FormatError::schema("the record lacks it, and it has no default"))
                }
            };
            source.map_err(|error| error.in_field(&field.name))
        });
        Ok(Step::Record(sources.collect::<Result<_, _>>()?))
    }
}
