//! Plans that pair the columns of a relation with the schema of a document, if it has one.

use connect_api::Schema;
use sql_types::{Field, Type};

use super::cursor::Label;
use crate::logical::Logical;

/// Enough that most names are alone in their bucket.
const BUCKETS: usize = 64;

#[derive(Clone, Debug)]
pub(crate) struct ValuePlan {
    pub(super) field: Field,
    pub(super) logical: Logical,
    pub(super) has_schema: bool,
    pub(super) parts: Parts,
}

#[derive(Clone, Debug)]
pub(super) enum Parts {
    None,
    Items(Box<ValuePlan>),
    Members(ObjectPlan),
}

#[derive(Clone, Debug)]
pub(crate) struct ObjectPlan {
    pub(super) members: Vec<Member>,
    /// The indexes of the members, by the [`bucket`] of their names.
    buckets: Vec<Vec<usize>>,
}

#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) value: ValuePlan,
    /// The position in the row, or `None` if no view reads the column.
    pub(super) slot: Option<usize>,
    /// Whether the name of another column differs only in case.
    pub(super) has_twin: bool,
    pub(super) label: Label,
}

impl ValuePlan {
    pub(crate) fn new(field: &Field, schema: Option<&Schema>) -> Self {
        let logical = match schema.map(|schema| (Logical::of(schema), schema.version())) {
            // Without a version, this stands for a JSON Schema that allows any value.
            None | Some((Logical::Json, None)) => Logical::Plain,
            Some((logical, _)) => logical,
        };
        let parts = match &field.ty {
            Type::Array(element) => {
                let item = Field::new("", Type::clone(element));
                Parts::Items(Box::new(Self::new(&item, schema.and_then(Schema::value_schema))))
            }
            Type::Record(fields) => {
                let slots: Vec<_> = (0..fields.len()).map(Some).collect();
                Parts::Members(ObjectPlan::new(fields, &slots, schema))
            }
            _ => Parts::None,
        };
        Self { field: field.clone(), logical, has_schema: schema.is_some(), parts }
    }
}

impl ObjectPlan {
    pub(crate) fn new(columns: &[Field], slots: &[Option<usize>], schema: Option<&Schema>) -> Self {
        let mut plan = Self { members: Vec::new(), buckets: vec![Vec::new(); BUCKETS] };
        for (index, (column, slot)) in columns.iter().zip(slots).enumerate() {
            let name = column.name.as_str();
            let similar = columns.iter().filter(|other| other.name.eq_ignore_ascii_case(name));
            let value = ValuePlan::new(column, schema.and_then(|it| member_schema(it, name)));
            let has_twin = similar.count() > 1;
            plan.members.push(Member { value, slot: *slot, has_twin, label: Label::new(name) });
            plan.buckets[bucket(name)].push(index);
        }
        plan
    }

    /// Returns the members whose names may equal `name` in any case, with their indexes.
    #[inline]
    pub(super) fn candidates(
        &self,
        name: &str,
    ) -> impl Iterator<Item = (usize, &Member)> + use<'_> {
        self.buckets[bucket(name)].iter().map(|&index| (index, &self.members[index]))
    }
}

fn member_schema<'a>(schema: &'a Schema, name: &str) -> Option<&'a Schema> {
    let similar = || schema.fields().iter().find(|field| field.name.eq_ignore_ascii_case(name));
    let field = schema.field(name).map(|(_, schema)| schema);
    // The entries of a map share one schema.
    field.or_else(|| Some(&similar()?.schema)).or_else(|| schema.value_schema())
}

/// Hashes a name regardless of its case, without reading all of it.
#[inline]
fn bucket(name: &str) -> usize {
    let folded = |byte: Option<&u8>| byte.map_or(0, |byte| usize::from(byte | 0x20));
    let bytes = name.as_bytes();
    (bytes.len() % BUCKETS * 7 + folded(bytes.first()) * 3 + folded(bytes.last())) % BUCKETS
}
