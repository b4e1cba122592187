//! The numbers and names by which PostgreSQL's catalog and protocol identify types.

use crate::{Modifier, ObjectKind, Type};

/// The part of a row of `pg_type` that identifies a type.
struct Entry {
    ty: Type,
    name: &'static str,
    oid: u32,
    array_oid: u32,
    length: i16,
}

const fn entry(ty: Type, name: &'static str, oid: u32, array_oid: u32, length: i16) -> Entry {
    Entry { ty, name, oid, array_oid, length }
}

/// The length of a type whose values differ in size.
const VARIABLE: i16 = -1;

static SCALARS: [Entry; 29] = [
    entry(Type::Bool, "bool", 16, 1000, 1),
    entry(Type::Bytea, "bytea", 17, 1001, VARIABLE),
    entry(Type::InternalChar, "char", 18, 1002, 1),
    entry(Type::Name, "name", 19, 1003, 64),
    entry(Type::Int8, "int8", 20, 1016, 8),
    entry(Type::Int2, "int2", 21, 1005, 2),
    entry(Type::Int2Vector, "int2vector", 22, 1006, VARIABLE),
    entry(Type::Int4, "int4", 23, 1007, 4),
    entry(Type::Reg(ObjectKind::Function), "regproc", 24, 1008, 4),
    entry(Type::Text, "text", 25, 1009, VARIABLE),
    entry(Type::Oid, "oid", 26, 1028, 4),
    entry(Type::OidVector, "oidvector", 30, 1013, VARIABLE),
    entry(Type::Json, "json", 114, 199, VARIABLE),
    entry(Type::Float4, "float4", 700, 1021, 4),
    entry(Type::Float8, "float8", 701, 1022, 8),
    entry(Type::Char, "bpchar", 1042, 1014, VARIABLE),
    entry(Type::Varchar, "varchar", 1043, 1015, VARIABLE),
    entry(Type::Date, "date", 1082, 1182, 4),
    entry(Type::Time, "time", 1083, 1183, 8),
    entry(Type::Timestamp, "timestamp", 1114, 1115, 8),
    entry(Type::TimestampTz, "timestamptz", 1184, 1185, 8),
    entry(Type::Interval, "interval", 1186, 1187, 16),
    entry(Type::Numeric, "numeric", 1700, 1231, VARIABLE),
    entry(Type::Reg(ObjectKind::Relation), "regclass", 2205, 2210, 4),
    entry(Type::Reg(ObjectKind::Type), "regtype", 2206, 2211, 4),
    entry(Type::Uuid, "uuid", 2950, 2951, 16),
    entry(Type::Jsonb, "jsonb", 3802, 3807, VARIABLE),
    entry(Type::Reg(ObjectKind::Schema), "regnamespace", 4089, 4090, 4),
    entry(Type::Reg(ObjectKind::Role), "regrole", 4096, 4097, 4),
];

/// The entry of all records, whose `ty` is unused.
static RECORD: Entry = entry(Type::Unknown, "record", 2249, 2287, VARIABLE);
static UNKNOWN: Entry = entry(Type::Unknown, "unknown", 705, 0, -2);

/// The size of a variable-length value's header, which PostgreSQL adds to some modifiers.
const HEADER_BYTES: i32 = 4;
/// The bits of a `numeric` modifier that hold the scale, in two's complement.
const SCALE_BITS: u32 = 11;
/// The part of an `interval` modifier that allows all fields.
const ALL_INTERVAL_FIELDS: i32 = 0x7fff << 16;

impl Type {
    /// Returns all types but arrays, records and [`Type::Unknown`], in the order of their OIDs.
    pub fn scalars() -> impl Iterator<Item = &'static Self> {
        SCALARS.iter().map(|entry| &entry.ty)
    }

    /// Returns `pg_type.oid`. All records have that of the pseudo-type `record`.
    pub fn oid(&self) -> u32 {
        match self {
            Self::Array(element) => element.entry().array_oid,
            _ => self.entry().oid,
        }
    }

    /// Returns the type with this OID. There is none for `record`, which does not state its fields.
    pub fn from_oid(oid: u32) -> Option<Self> {
        if oid == UNKNOWN.oid {
            return Some(Self::Unknown);
        }
        let entry = SCALARS.iter().find(|entry| entry.oid == oid || entry.array_oid == oid)?;
        Some(if entry.oid == oid { entry.ty.clone() } else { entry.ty.clone().array() })
    }

    /// Returns `pg_type.typname`, such as `int4`, or `_int4` for its array.
    pub fn catalog_name(&self) -> String {
        match self {
            Self::Array(element) => format!("_{}", element.entry().name),
            _ => self.entry().name.to_owned(),
        }
    }

    /// Returns the type with this [`Type::catalog_name`].
    pub fn from_catalog_name(name: &str) -> Option<Self> {
        let element = name.strip_prefix('_');
        let ty = SCALARS.iter().find(|entry| entry.name == element.unwrap_or(name))?.ty.clone();
        Some(if element.is_some() { ty.array() } else { ty })
    }

    /// Returns `pg_type.typlen`: the size of a value in bytes, or a negative number if it varies.
    pub fn length(&self) -> i16 {
        if self.element().is_some() { VARIABLE } else { self.entry().length }
    }

    /// Returns `pg_attribute.atttypmod`, which is -1 without a modifier.
    pub fn typmod(&self, modifier: Option<Modifier>) -> i32 {
        match modifier {
            None => -1,
            Some(Modifier::Decimal { precision, scale }) => {
                let scale = i32::from(scale) & ((1 << SCALE_BITS) - 1);
                (i32::from(precision) << 16 | scale) + HEADER_BYTES
            }
            Some(Modifier::Length(length)) => length.cast_signed().saturating_add(HEADER_BYTES),
            Some(Modifier::Precision(digits)) => match self.element().unwrap_or(self) {
                Self::Interval => ALL_INTERVAL_FIELDS | i32::from(digits),
                _ => i32::from(digits),
            },
        }
    }

    /// Returns the modifier that [`Type::typmod`] encodes.
    pub fn modifier(&self, typmod: i32) -> Option<Modifier> {
        let content = u32::try_from(typmod.checked_sub(HEADER_BYTES)?).ok();
        match self.element().unwrap_or(self) {
            Self::Numeric => {
                let content = content?;
                let unused_bits = i16::BITS - SCALE_BITS;
                let scale = (content as i16) << unused_bits >> unused_bits;
                Some(Modifier::Decimal { precision: (content >> 16) as u16, scale })
            }
            Self::Varchar | Self::Char => content.map(Modifier::Length),
            Self::Time | Self::Timestamp | Self::TimestampTz | Self::Interval => {
                u8::try_from(typmod & 0xffff).ok().map(Modifier::Precision)
            }
            _ => None,
        }
    }

    fn entry(&self) -> &'static Entry {
        match self {
            Self::Record(_) => &RECORD,
            _ => SCALARS.iter().find(|entry| entry.ty == *self).unwrap_or(&UNKNOWN),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;

    #[test]
    fn finds_each_type_by_its_oid_and_name() {
        let stored = samples::types().into_iter().filter(|ty| !matches!(ty, Type::Record(_)));
        for ty in Type::scalars().flat_map(|ty| [ty.clone(), ty.clone().array()]).chain(stored) {
            assert_eq!(Type::from_oid(ty.oid()).as_ref(), Some(&ty));
            assert_eq!(Type::from_catalog_name(&ty.catalog_name()), Some(ty));
        }
        let record = Type::Record([].into());
        assert_eq!((record.oid(), record.array().oid()), (2249, 2287));
        assert_eq!(Type::from_oid(0), None);
    }

    #[test]
    fn encodes_modifiers_as_postgresql() {
        for (ty, modifier, typmod) in [
            (Type::Numeric, None, -1),
            (Type::Interval, None, -1),
            (Type::Numeric, Some(Modifier::Decimal { precision: 10, scale: 2 }), 655_366),
            (Type::Numeric, Some(Modifier::Decimal { precision: 3, scale: -2 }), 198_658),
            (Type::Varchar.array(), Some(Modifier::Length(20)), 24),
            (Type::Time, Some(Modifier::Precision(0)), 0),
            (Type::Interval, Some(Modifier::Precision(3)), 2_147_418_115),
        ] {
            assert_eq!(ty.typmod(modifier), typmod);
            assert_eq!(ty.modifier(typmod), modifier);
        }
    }
}
