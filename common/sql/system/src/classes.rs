//! The rows of `pg_class`: topics, the indexes of their keys, and system tables.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::LazyLock;

use sql_expr::environment::{CATALOG_SCHEMA, INFORMATION_SCHEMA, PUBLIC_SCHEMA};
use sql_types::Field;
use xxhash_rust::xxh3::xxh3_64;

use crate::tables::Table;
use crate::{RelationInfo, RelationKind};

/// As in PostgreSQL, all smaller OIDs belong to the system.
pub(crate) const FIRST_USER_OID: u32 = 16_384;

/// The number of pairs of OIDs for a topic and its index. They stay below 2^31, because some
/// clients read an OID as a signed integer.
const OID_PAIRS: u32 = (i32::MAX.cast_unsigned() - FIRST_USER_OID) / 2;

/// The OID of the user's role.
pub(crate) const USER_OID: u32 = 10;
pub(crate) const CATALOG_SCHEMA_OID: u32 = 11;

pub(crate) const SCHEMAS: [(&str, u32); 3] =
    [(CATALOG_SCHEMA, CATALOG_SCHEMA_OID), (PUBLIC_SCHEMA, 2200), (INFORMATION_SCHEMA, 13_000)];

pub(crate) fn schema_oid(name: &str) -> Option<u32> {
    SCHEMAS.iter().find(|(schema, _)| *schema == name).map(|&(_, oid)| oid)
}

#[derive(Debug)]
pub(crate) struct Class {
    pub(crate) oid: u32,
    pub(crate) schema: &'static str,
    pub(crate) name: String,
    pub(crate) kind: ClassKind,
    pub(crate) columns: Vec<Column>,
    pub(crate) key: Option<Key>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClassKind {
    Topic(RelationKind),
    /// The index of the key of the topic with this OID.
    Index(u32),
    SystemTable,
    SystemView,
}

#[derive(Clone, Debug)]
pub(crate) struct Column {
    /// The position in the relation, which starts at 1.
    pub(crate) number: i16,
    pub(crate) field: Field,
    pub(crate) is_not_null: bool,
}

/// A primary key. Its constraint and its index have the same OID and name.
#[derive(Debug)]
pub(crate) struct Key {
    pub(crate) oid: u32,
    pub(crate) name: String,
    pub(crate) columns: Vec<Column>,
}

impl Class {
    pub(crate) fn comment(&self) -> Option<&'static str> {
        match self.kind {
            ClassKind::Topic(kind) => Some(kind.name()),
            _ => None,
        }
    }

    pub(crate) fn is_table(&self) -> bool {
        matches!(self.kind, ClassKind::Topic(_) | ClassKind::SystemTable)
    }

    pub(crate) fn is_index(&self) -> bool {
        matches!(self.kind, ClassKind::Index(_))
    }
}

/// Classes by OID and by name.
#[derive(Debug, Default)]
pub(crate) struct Classes {
    by_oid: BTreeMap<u32, Class>,
    by_name: HashMap<(&'static str, String), u32>,
}

impl Classes {
    pub(crate) fn system() -> &'static Self {
        static SYSTEM: LazyLock<Classes> = LazyLock::new(|| {
            let mut classes = Classes::default();
            for table in Table::all() {
                let kind =
                    if table.is_view() { ClassKind::SystemView } else { ClassKind::SystemTable };
                classes.insert(Class {
                    oid: table.oid,
                    schema: table.schema,
                    name: table.name.to_owned(),
                    kind,
                    columns: numbered(table.fields(), &[]),
                    key: None,
                });
            }
            classes
        });
        &SYSTEM
    }

    /// Returns the classes of topics and their indexes.
    ///
    /// An OID is a hash of the name. If two names collide, the later one in alphabetical order gets
    /// the next free OID. Only then does an OID depend on the other relations.
    pub(crate) fn of(relations: &[RelationInfo]) -> Self {
        let mut relations: Vec<_> = relations.iter().collect();
        relations.sort_by_key(|relation| &relation.name);
        let mut names: HashSet<_> = relations.iter().map(|it| it.name.clone()).collect();
        let mut classes = Self::default();
        for relation in relations {
            let mut pair = (xxh3_64(relation.name.as_bytes()) % u64::from(OID_PAIRS)) as u32;
            while classes.get(FIRST_USER_OID + 2 * pair).is_some() {
                pair = (pair + 1) % OID_PAIRS;
            }
            classes.insert_topic(relation, FIRST_USER_OID + 2 * pair, &mut names);
        }
        classes
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Class> {
        self.by_oid.values()
    }

    pub(crate) fn get(&self, oid: u32) -> Option<&Class> {
        self.by_oid.get(&oid)
    }

    pub(crate) fn find(&self, schema: &'static str, name: &str) -> Option<u32> {
        self.by_name.get(&(schema, name.to_owned())).copied()
    }

    fn insert_topic(&mut self, relation: &RelationInfo, oid: u32, names: &mut HashSet<String>) {
        let columns = numbered(relation.columns.iter().cloned(), &relation.not_null);
        // A view of one row has an empty key, which PostgreSQL cannot express.
        let indexes = relation.primary_key.as_ref().filter(|key| !key.is_empty());
        let key = indexes.map(|indexes| Key {
            oid: oid + 1,
            name: key_name(&relation.name, names),
            columns: indexes.iter().filter_map(|&index| columns.get(index).cloned()).collect(),
        });
        if let Some(key) = &key {
            self.insert(Class {
                oid: key.oid,
                schema: PUBLIC_SCHEMA,
                name: key.name.clone(),
                kind: ClassKind::Index(oid),
                columns: numbered(key.columns.iter().map(|column| column.field.clone()), &[]),
                key: None,
            });
        }
        let name = relation.name.clone();
        let kind = ClassKind::Topic(relation.kind);
        self.insert(Class { oid, schema: PUBLIC_SCHEMA, name, kind, columns, key });
    }

    fn insert(&mut self, class: Class) {
        self.by_name.insert((class.schema, class.name.clone()), class.oid);
        self.by_oid.insert(class.oid, class);
    }
}

fn numbered(fields: impl IntoIterator<Item = Field>, not_null: &[usize]) -> Vec<Column> {
    let columns = fields.into_iter().zip(1..=i16::MAX).enumerate();
    let columns = columns.map(|(index, (field, number))| Column {
        number,
        field,
        is_not_null: not_null.contains(&index),
    });
    columns.collect()
}

/// Chooses the name of a key as PostgreSQL does, and adds it to the `names` that are in use.
fn key_name(relation: &str, names: &mut HashSet<String>) -> String {
    let mut name = format!("{relation}_pkey");
    let mut attempt = 0_usize;
    while !names.insert(name.clone()) {
        attempt += 1;
        name = format!("{relation}_pkey{attempt}");
    }
    name
}

#[cfg(test)]
mod tests {
    use sql_types::Type;

    use super::*;

    fn table(name: &str) -> RelationInfo {
        RelationInfo {
            name: name.to_owned(),
            kind: RelationKind::Table,
            columns: vec![Field::new("id", Type::Int4)],
            not_null: vec![0],
            primary_key: Some(vec![0]),
        }
    }

    fn oid(relations: &[&str], name: &str) -> u32 {
        let relations: Vec<_> = relations.iter().map(|name| table(name)).collect();
        Classes::of(&relations).find(PUBLIC_SCHEMA, name).unwrap()
    }

    #[test]
    fn oid_does_not_depend_on_other_relations() {
        assert_eq!(oid(&["orders"], "orders"), oid(&["a", "orders", "z"], "orders"));
    }

    #[test]
    fn colliding_names_get_distinct_oids_in_any_order() {
        let mut seen = HashMap::new();
        let mut names = (0..).map(|number| format!("topic-{number}"));
        let collision = names.find_map(|name| {
            let pair = xxh3_64(name.as_bytes()) % u64::from(OID_PAIRS);
            Some((seen.insert(pair, name.clone())?, name))
        });
        let (first, second) = collision.unwrap();
        assert_eq!(oid(&[&first], &first), oid(&[&second], &second));
        assert_eq!(oid(&[&first, &second], &first), oid(&[&second, &first], &first));
        assert_eq!(Classes::of(&[table(&first), table(&second)]).iter().count(), 4);
    }

    #[test]
    fn index_does_not_take_the_name_of_a_topic() {
        let relations = ["orders", "orders_pkey"];
        assert_eq!(oid(&relations, "orders_pkey1"), oid(&relations, "orders") + 1);
    }
}
