//! The types of generated expressions, and the pools of literals in `values.txt`.

use std::collections::HashMap;

use sql_types::Type;

use crate::Random;

/// The types other than arrays, each with its name in a cast.
pub(super) static SCALAR_TYPES: [(&str, Type); 18] = [
    ("bool", Type::Bool),
    ("int2", Type::Int2),
    ("int4", Type::Int4),
    ("int8", Type::Int8),
    ("float4", Type::Float4),
    ("float8", Type::Float8),
    ("numeric", Type::Numeric),
    ("text", Type::Text),
    ("varchar", Type::Varchar),
    ("char(4)", Type::Char),
    ("bytea", Type::Bytea),
    ("date", Type::Date),
    ("time", Type::Time),
    ("timestamp", Type::Timestamp),
    ("timestamptz", Type::TimestampTz),
    ("interval", Type::Interval),
    ("uuid", Type::Uuid),
    ("jsonb", Type::Jsonb),
];

/// Types between which there are implicit casts.
static FAMILIES: [&[Type]; 4] = [
    &[Type::Int2, Type::Int4, Type::Int8, Type::Float4, Type::Float8, Type::Numeric],
    &[Type::Text, Type::Varchar, Type::Char],
    &[Type::Date, Type::Timestamp, Type::TimestampTz],
    &[Type::Time, Type::Interval],
];

const EDGE_PERCENT: usize = 30;

pub(super) fn type_name(ty: &Type) -> String {
    if let Some(element) = ty.element() {
        return format!("{}[]", type_name(element));
    }
    let entry = SCALAR_TYPES.iter().find(|(_, scalar)| scalar == ty);
    entry.map_or_else(|| ty.to_string(), |(name, _)| (*name).to_owned())
}

pub(super) fn parse_type(name: &str) -> Option<Type> {
    match name.strip_suffix("[]") {
        Some(element) => parse_type(element).map(Type::array),
        None => SCALAR_TYPES.iter().find(|(scalar, _)| *scalar == name).map(|(_, ty)| ty.clone()),
    }
}

pub(super) fn scalar_type(random: &mut Random) -> Type {
    random.pick(&SCALAR_TYPES).1
}

pub(super) fn any_type(random: &mut Random) -> Type {
    let scalar = scalar_type(random);
    if random.chance(12) { scalar.array() } else { scalar }
}

/// Returns a type of the same family.
pub(super) fn related_type(ty: &Type, random: &mut Random) -> Type {
    if let Some(element) = ty.element() {
        return related_type(element, random).array();
    }
    match FAMILIES.iter().find(|family| family.contains(ty)) {
        Some(family) => random.pick(family),
        None => ty.clone(),
    }
}

#[derive(Debug)]
pub(super) struct Pools(HashMap<&'static str, Pool>);

#[derive(Debug, Default)]
struct Pool {
    ordinary: Vec<&'static str>,
    edge: Vec<&'static str>,
}

impl Pools {
    pub(super) fn new() -> Self {
        let mut pools = HashMap::<_, Pool>::new();
        for line in super::grammar::data_lines(include_str!("values.txt")) {
            let (names, values) = line.split_once(": ").expect("a line starts with its pools");
            let (names, is_edge) = match names.strip_prefix("edge ") {
                Some(names) => (names, true),
                None => (names, false),
            };
            for name in names.split(' ') {
                let pool = pools.entry(name).or_default();
                let list = if is_edge { &mut pool.edge } else { &mut pool.ordinary };
                list.extend(values.split(" | "));
            }
        }
        Self(pools)
    }

    /// Returns a literal, if there is a pool with this name.
    pub(super) fn pick(&self, name: &str, random: &mut Random) -> Option<&'static str> {
        let Pool { ordinary, edge } = self.0.get(name)?;
        let is_edge = !edge.is_empty() && random.chance(EDGE_PERCENT);
        Some(random.pick(if is_edge { edge } else { ordinary }))
    }
}
