//! The specification's "Schema Resolution". Paths are JSON pointers into the reader's schema, with
//! names replaced by their types.
//!
//! Logical types are ignored, as in Avro's Java library.

use std::collections::{HashMap, HashSet};

use super::{Body, Field, Named, Schema, Type};
use crate::format::Incompatibility;

/// Pairs are keyed by the addresses of the reader's and writer's type or definition.
type Walk = crate::format::walk::Walk<(Part, Part)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Part {
    Type(*const Type),
    Named(usize),
}

impl Part {
    fn of(type_: &Type) -> Part {
        match type_ {
            Type::Named(index) => Part::Named(*index),
            _ => Part::Type(type_),
        }
    }
}

pub(in crate::format) fn compare(reader: &Schema, writer: &Schema) -> Vec<Incompatibility> {
    let mut walk = Walk::new();
    Pair { reader, writer }.types(&mut walk, &reader.root, &writer.root, "");
    walk.finish()
}

struct Pair<'a> {
    reader: &'a Schema,
    writer: &'a Schema,
}

impl Pair<'_> {
    fn types(&self, walk: &mut Walk, reader: &Type, writer: &Type, path: &str) {
        walk.once((Part::of(reader), Part::of(writer)), |walk| match (reader, writer) {
            (_, Type::Union(branches)) => {
                branches.iter().for_each(|branch| self.types(walk, reader, branch, path));
            }
            (Type::Union(branches), _) => self.choose(walk, branches, writer, path),
            (Type::Primitive(to, _), Type::Primitive(from, _)) if promotes(from, to) => {}
            (Type::Array(reader, _), Type::Array(writer, _)) => {
                self.types(walk, reader, writer, &format!("{path}/items"));
            }
            (Type::Map(reader, _), Type::Map(writer, _)) => {
                self.types(walk, reader, writer, &format!("{path}/values"));
            }
            (Type::Named(reader), Type::Named(writer)) => {
                self.named(walk, &self.reader.named[*reader], &self.writer.named[*writer], path);
            }
            _ => {
                let reader = Schema::describe(&self.reader.named, reader);
                let writer = Schema::describe(&self.writer.named, writer);
                walk.report("TYPE_MISMATCH", path, format!("{writer} cannot be read as {reader}"));
            }
        });
    }

    /// Compares the branch that a reader selects: the one with the same full name, or the first
    /// match.
    fn choose(&self, walk: &mut Walk, branches: &[Type], writer: &Type, path: &str) {
        let has_other_name = |branch: &Type| match (branch, writer) {
            (Type::Named(reader), Type::Named(writer)) => {
                self.reader.named[*reader].name != self.writer.named[*writer].name
            }
            _ => true,
        };
        let meant = branches.iter().enumerate().filter(|(_, branch)| self.is_meant(branch, writer));
        let Some((index, branch)) = meant.min_by_key(|(_, branch)| has_other_name(branch)) else {
            let writer = Schema::describe(&self.writer.named, writer);
            let what = format!("the reader's union has no branch for {writer}");
            return walk.report("MISSING_UNION_BRANCH", path, what);
        };
        self.types(walk, branch, writer, &format!("{path}/{index}"));
    }

    fn is_meant(&self, reader: &Type, writer: &Type) -> bool {
        match (reader, writer) {
            (Type::Primitive(to, _), Type::Primitive(from, _)) => promotes(from, to),
            (Type::Array(..), Type::Array(..)) | (Type::Map(..), Type::Map(..)) => true,
            (Type::Named(reader), Type::Named(writer)) => {
                answers_to(&self.reader.named[*reader], &self.writer.named[*writer])
            }
            _ => false,
        }
    }

    fn named(&self, walk: &mut Walk, reader: &Named, writer: &Named, path: &str) {
        let (name, written) = (&reader.name, &writer.name);
        if !answers_to(reader, writer) {
            let what = format!("'{name}' needs the alias '{written}'");
            walk.report("NAME_MISMATCH", &format!("{path}/name"), what);
        }
        match (&reader.body, &writer.body) {
            (Body::Record { fields, .. }, Body::Record { fields: written, .. }) => {
                self.fields(walk, fields, written, path);
            }
            (Body::Enum { symbols, default }, Body::Enum { symbols: written, .. }) => {
                let known: HashSet<_> = symbols.iter().collect();
                let missing: Vec<_> = written.iter().filter(|s| !known.contains(s)).collect();
                if default.is_none() && !missing.is_empty() {
                    let what = format!("'{name}' has no default and lacks the symbols {missing:?}");
                    walk.report("MISSING_ENUM_SYMBOLS", &format!("{path}/symbols"), what);
                }
            }
            (Body::Fixed { size }, Body::Fixed { size: written }) if size == written => {}
            (Body::Fixed { size }, Body::Fixed { size: written }) => {
                let what = format!("{written} bytes cannot be read as {size}");
                walk.report("FIXED_SIZE_MISMATCH", &format!("{path}/size"), what);
            }
            _ => {
                let what = format!("'{name}' is another kind of type than '{written}'");
                walk.report("TYPE_MISMATCH", path, what);
            }
        }
    }

    fn fields(&self, walk: &mut Walk, fields: &[Field], written: &[Field], path: &str) {
        let written: HashMap<_, _> = written.iter().map(|field| (&field.name, field)).collect();
        for (index, field) in fields.iter().enumerate() {
            let path = format!("{path}/fields/{index}");
            match std::iter::once(&field.name).chain(&field.aliases).find_map(|n| written.get(n)) {
                Some(from) => self.types(walk, &field.type_, &from.type_, &format!("{path}/type")),
                None if field.default.is_some() => {}
                None => {
                    let what =
                        format!("the field '{}' is not written and has no default", field.name);
                    walk.report("READER_FIELD_MISSING_DEFAULT_VALUE", &path, what);
                }
            }
        }
    }
}

/// Ignores namespaces, except in aliases.
fn answers_to(reader: &Named, writer: &Named) -> bool {
    reader.name.simple == writer.name.simple || reader.aliases.contains(&writer.name)
}

fn promotes(from: &str, to: &str) -> bool {
    from == to
        || matches!(
            (from, to),
            ("int", "long" | "float" | "double")
                | ("long", "float" | "double")
                | ("float", "double")
                | ("string", "bytes")
                | ("bytes", "string")
        )
}
