//! The rows of `pg_type`.

use std::sync::LazyLock;

use sql_expr::environment::CATALOG_SCHEMA;
use sql_expr::{Param, quote};
use sql_types::{Modifier, Type};

/// The OID of the only collation.
pub(crate) const DEFAULT_COLLATION: u32 = 100;

pub(crate) const CSTRING: u32 = 2275;
pub(crate) const ANY: u32 = 2276;
pub(crate) const ANY_ARRAY: u32 = 2277;
pub(crate) const INTERNAL: u32 = 2281;
const ANY_ELEMENT: u32 = 2283;
const ANY_NON_ARRAY: u32 = 2776;
const ANY_COMPATIBLE: u32 = 5077;
const ANY_COMPATIBLE_ARRAY: u32 = 5078;

/// The types that only appear in the signatures of functions, with their lengths.
const PSEUDO_TYPES: [(&str, u32, i16); 11] = [
    ("cstring", CSTRING, -2),
    ("any", ANY, 4),
    ("anyarray", ANY_ARRAY, -1),
    ("void", 2278, 4),
    ("trigger", 2279, 4),
    ("internal", INTERNAL, 8),
    ("anyelement", ANY_ELEMENT, 4),
    ("anynonarray", ANY_NON_ARRAY, 4),
    ("event_trigger", 3838, 4),
    ("anycompatible", ANY_COMPATIBLE, 4),
    ("anycompatiblearray", ANY_COMPATIBLE_ARRAY, -1),
];

#[derive(Debug)]
pub(crate) struct TypeInfo {
    pub(crate) oid: u32,
    pub(crate) name: String,
    pub(crate) length: i16,
    /// Absent if no value has the type.
    pub(crate) ty: Option<Type>,
}

impl TypeInfo {
    pub(crate) fn all() -> &'static [Self] {
        static ALL: LazyLock<Vec<TypeInfo>> = LazyLock::new(|| {
            let elements = Type::scalars().cloned().chain([Type::Record([].into())]);
            let types = elements.flat_map(|ty| [ty.clone(), ty.array()]).chain([Type::Unknown]);
            let mut all: Vec<_> = types.map(|ty| TypeInfo::of(&ty)).collect();
            for (name, oid, length) in PSEUDO_TYPES {
                all.push(TypeInfo { oid, name: name.to_owned(), length, ty: None });
            }
            all.sort_by_key(|info| info.oid);
            all
        });
        &ALL
    }

    pub(crate) fn of(ty: &Type) -> Self {
        Self { oid: ty.oid(), name: ty.catalog_name(), length: ty.length(), ty: Some(ty.clone()) }
    }

    pub(crate) fn get(oid: u32) -> Option<&'static Self> {
        Self::all().iter().find(|info| info.oid == oid)
    }

    /// Returns the type that `text` names in SQL.
    pub(crate) fn find(text: &str) -> Option<&'static Self> {
        if let Ok(ty) = sql::program::parse_type(text) {
            return Self::get(ty.oid());
        }
        // A statement cannot name a pseudo-type.
        let parts = quote::parse_name(text, true).ok()?;
        let name = match parts.as_slice() {
            [name] => name,
            [schema, name] if schema == CATALOG_SCHEMA => name,
            _ => return None,
        };
        Self::all().iter().find(|info| info.name == *name)
    }

    /// Returns the result of `format_type`.
    pub(crate) fn format(&self, typmod: Option<i32>) -> String {
        match &self.ty {
            None => quote::identifier(&self.name),
            Some(Type::Array(element)) => format!("{}[]", Self::of(element).format(typmod)),
            // `character` alone would mean `character(1)`.
            Some(Type::Char) if typmod.is_some_and(|typmod| typmod < 0) => self.name.clone(),
            Some(ty) => with_modifier(ty, typmod.and_then(|typmod| ty.modifier(typmod))),
        }
    }

    pub(crate) fn is_array(&self) -> bool {
        self.ty.as_ref().is_some_and(|ty| ty.element().is_some())
    }

    pub(crate) fn is_pseudo(&self) -> bool {
        matches!(self.innermost(), None | Some(Type::Record(_) | Type::Unknown))
    }

    /// Returns the OID of the elements of an array or a vector, or else 0.
    pub(crate) fn element(&self) -> u32 {
        self.ty.as_ref().and_then(|ty| ty.element().or(ty.vector_element())).map_or(0, Type::oid)
    }

    /// Returns the OID of arrays of the type, or 0 if there are none.
    pub(crate) fn array(&self) -> u32 {
        match &self.ty {
            Some(ty) if !self.is_array() => ty.clone().array().oid(),
            _ => 0,
        }
    }

    pub(crate) fn category(&self) -> char {
        match &self.ty {
            Some(Type::Unknown) => 'X',
            _ if self.is_pseudo() => 'P',
            Some(Type::Array(_) | Type::Int2Vector | Type::OidVector) => 'A',
            Some(Type::Bool) => 'B',
            Some(Type::Date | Type::Time | Type::Timestamp | Type::TimestampTz) => 'D',
            Some(Type::Int2 | Type::Int4 | Type::Int8 | Type::Oid | Type::Reg(_)) => 'N',
            Some(Type::Float4 | Type::Float8 | Type::Numeric) => 'N',
            Some(Type::Text | Type::Varchar | Type::Char | Type::Name) => 'S',
            Some(Type::Interval) => 'T',
            Some(Type::InternalChar) => 'Z',
            _ => 'U',
        }
    }

    pub(crate) fn is_preferred(&self) -> bool {
        use Type::{Bool, Float8, Interval, Oid, Text, TimestampTz};
        matches!(self.ty, Some(Bool | Float8 | Interval | Oid | Text | TimestampTz))
    }

    pub(crate) fn is_by_value(&self) -> bool {
        (1..=8).contains(&self.length)
    }

    pub(crate) fn alignment(&self) -> char {
        let length = self.innermost().map_or(self.length, Type::length);
        match (self.innermost(), length) {
            (Some(Type::Interval | Type::Record(_)), _) | (_, 8) => 'd',
            _ if self.is_array() => 'i',
            (_, 2) => 's',
            (_, -1 | 4) => 'i',
            _ => 'c',
        }
    }

    pub(crate) fn storage(&self) -> char {
        match (&self.ty, self.length) {
            (Some(Type::Numeric), _) => 'm',
            (Some(Type::Int2Vector | Type::OidVector), _) => 'p',
            (_, -1) => 'x',
            _ => 'p',
        }
    }

    pub(crate) fn collation(&self) -> u32 {
        match self.innermost() {
            Some(Type::Text | Type::Varchar | Type::Char | Type::Name) => DEFAULT_COLLATION,
            _ => 0,
        }
    }

    /// Returns the name of the function for `operation`, which is `in`, `out`, `recv` or `send`.
    /// Some drivers choose a codec by it.
    pub(crate) fn function(&self, operation: &str) -> String {
        let name = &self.name;
        match &self.ty {
            Some(Type::Array(_)) => format!("array_{operation}"),
            None
            | Some(
                Type::Date | Type::Time | Type::Timestamp | Type::TimestampTz | Type::Interval,
            )
            | Some(Type::Numeric | Type::Uuid | Type::Json | Type::Jsonb | Type::Record(_)) => {
                format!("{name}_{operation}")
            }
            Some(_) => format!("{name}{operation}"),
        }
    }

    /// Returns the type, or that of an array's elements.
    fn innermost(&self) -> Option<&Type> {
        self.ty.as_ref().map(|ty| ty.element().unwrap_or(ty))
    }
}

/// Returns the OID of the type of a parameter or a result.
pub(crate) fn param_oid(param: &Param) -> u32 {
    match param {
        Param::Exact(ty) => ty.oid(),
        Param::Any => ANY,
        Param::AnyElement => ANY_ELEMENT,
        Param::AnyNonArray => ANY_NON_ARRAY,
        Param::AnyArray => ANY_ARRAY,
        Param::AnyCompatible => ANY_COMPATIBLE,
        Param::AnyCompatibleArray => ANY_COMPATIBLE_ARRAY,
    }
}

fn with_modifier(ty: &Type, modifier: Option<Modifier>) -> String {
    let name = ty.to_string();
    match modifier {
        None => name,
        Some(Modifier::Decimal { precision, scale }) => format!("{name}({precision},{scale})"),
        Some(Modifier::Length(length)) => format!("{name}({length})"),
        Some(Modifier::Precision(digits)) => match name.split_once(' ') {
            Some((base, zone)) => format!("{base}({digits}) {zone}"),
            None => format!("{name}({digits})"),
        },
    }
}
