//! `HeaderFrom`: moves or copies fields into headers.

use connect_api::config::{ConfigDef, Parsed, Validator};
use connect_api::{DataError, Header, Schema, SchemaAndValue, Value};

use crate::cache::Cache;
use crate::keys;
use crate::maps::{self, Map, schemaless};
use crate::plugin::FromConfig;
use crate::side::{DataTransform, RecordContext};
use crate::structs::{self, Nulls, Selection};

const FIELDS: &str = "fields";
const HEADERS: &str = "headers";
const OPERATION: &str = "operation";

#[derive(Debug)]
pub(crate) struct HeaderFrom {
    fields: Vec<String>,
    /// A header without a value for each field.
    headers: Vec<Header>,
    moves: bool,
    nulls: Nulls,
    plans: Cache<Schema, Plan>,
}

#[derive(Debug)]
struct Plan {
    /// The index and the schema of each field that becomes a header.
    taken: Vec<(usize, Schema)>,
    left: Selection,
}

impl FromConfig for HeaderFrom {
    fn def() -> ConfigDef {
        let operation = keys::text(OPERATION, "'move' removes the fields, 'copy' leaves them.");
        ConfigDef::new()
            .define(keys::names(FIELDS, "The fields whose values become headers."))
            .define(keys::names(HEADERS, "The names of these headers, in the same order."))
            .define(operation.check(Validator::OneOf(&["move", "copy"])))
            .define(Nulls::key())
    }

    fn new(config: &Parsed) -> Result<HeaderFrom, DataError> {
        let (fields, names) = (config.list(FIELDS), config.list(HEADERS));
        if fields.len() != names.len() {
            return Err(keys::invalid(HEADERS, "there must be one header for each field"));
        }
        let header = |name: &String| Header { key: name.into(), value: SchemaAndValue::NULL };
        Ok(HeaderFrom {
            fields: fields.to_vec(),
            headers: names.iter().map(header).collect(),
            moves: keys::get(config, OPERATION) == "move",
            nulls: Nulls::from_config(config),
            plans: Cache::default(),
        })
    }
}

impl DataTransform for HeaderFrom {
    fn change(
        &self,
        data: SchemaAndValue,
        rest: &mut RecordContext,
    ) -> Result<SchemaAndValue, DataError> {
        let Some(schema) = data.schema else {
            let mut map = Map::require(data.value)?;
            let copy = |field: &String| schemaless(maps::get(&map.0, field).clone());
            self.add(rest, self.fields.iter().map(copy));
            if self.moves {
                self.fields.iter().for_each(|field| drop(map.remove(field)));
            }
            return Ok(map.finish());
        };
        let value = structs::require(data.value)?;
        let plan = self.plans.get(value.schema(), || self.plan(value.schema()))?;
        let copy = |(index, schema): &(usize, Schema)| {
            SchemaAndValue::new(schema.clone(), self.nulls.field(&value, *index))
        };
        self.add(rest, plan.taken.iter().map(copy));
        if self.moves {
            return plan.left.apply(self.nulls.values(value));
        }
        Ok(SchemaAndValue::new(schema, Value::Struct(value)))
    }
}

impl HeaderFrom {
    fn add(&self, rest: &mut RecordContext, values: impl Iterator<Item = SchemaAndValue>) {
        let headers = self.headers.iter().zip(values);
        rest.record
            .headers
            .extend(headers.map(|(one, value)| Header { key: one.key.clone(), value }));
    }

    fn plan(&self, source: &Schema) -> Result<Plan, DataError> {
        let find = |name: &String| structs::find(source, name).map(|(at, of)| (at, of.clone()));
        let left = |name: &str| self.fields.iter().all(|one| one != name).then(|| name.to_owned());
        let taken = self.fields.iter().map(find).collect::<Result<_, _>>()?;
        Ok(Plan { taken, left: Selection::new(source, left)? })
    }
}
