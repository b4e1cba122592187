//! The objects that one statement sees.

use std::fmt;
use std::sync::{Arc, OnceLock};

use sql_expr::environment::{
    CATALOG_SCHEMA, DATABASE, Environment, INFORMATION_SCHEMA, PUBLIC_SCHEMA, PrimaryKey, Signature,
};
use sql_expr::quote;
use sql_types::{Error, ObjectKind, Result, SqlState};

use crate::classes::{Class, ClassKind, Classes, FIRST_USER_OID, SCHEMAS, USER_OID, schema_oid};
use crate::functions::Function;
use crate::types::TypeInfo;
use crate::{SERVER_VERSION, Server};

pub(crate) struct Snapshot {
    pub(crate) server: Arc<dyn Server>,
    topics: OnceLock<Result<Classes>>,
}

impl Snapshot {
    pub(crate) fn new(server: Arc<dyn Server>) -> Self {
        Self { server, topics: OnceLock::new() }
    }

    /// Returns the classes of the schema `public`.
    pub(crate) fn topics(&self) -> Result<&Classes> {
        let topics = self.topics.get_or_init(|| Ok(Classes::of(&self.server.relations()?)));
        topics.as_ref().map_err(Error::clone)
    }

    fn class(&self, oid: u32) -> Result<Option<&Class>> {
        Ok(if oid < FIRST_USER_OID { Classes::system() } else { self.topics()? }.get(oid))
    }

    /// Resolves a name as the planner does, so the dots of a topic's name need no quotes.
    fn find_relation(&self, parts: &[&str]) -> Result<Option<u32>> {
        let system = Classes::system();
        Ok(match parts {
            [CATALOG_SCHEMA, name] => system.find(CATALOG_SCHEMA, name),
            [INFORMATION_SCHEMA, name] => system.find(INFORMATION_SCHEMA, name),
            [PUBLIC_SCHEMA, name] => self.topics()?.find(PUBLIC_SCHEMA, name),
            [name] if let Some(oid) = system.find(CATALOG_SCHEMA, name) => Some(oid),
            _ => match (self.topics()?.find(PUBLIC_SCHEMA, &parts.join(".")), parts) {
                (None, [DATABASE, schema, name]) => self.find_relation(&[schema, name])?,
                (topic, _) => topic,
            },
        })
    }
}

impl Environment for Snapshot {
    fn user(&self) -> &str {
        self.server.user()
    }

    fn version(&self) -> String {
        format!("PostgreSQL {SERVER_VERSION} (Vltava {})", env!("CARGO_PKG_VERSION"))
    }

    fn setting(&self, name: &str) -> Option<String> {
        let mut settings = self.server.settings().into_iter();
        settings.find(|(other, _)| other.eq_ignore_ascii_case(name)).map(|(_, value)| value)
    }

    fn find(&self, kind: ObjectKind, name: &str) -> Result<Option<u32>> {
        if kind == ObjectKind::Type {
            return Ok(TypeInfo::find(name).map(|info| info.oid));
        }
        let parts = quote::parse_name(name, true).map_err(|_| {
            Error::new(SqlState::InvalidName, "invalid name syntax").with_value(name)
        })?;
        let parts: Vec<_> = parts.iter().map(String::as_str).collect();
        Ok(match (kind, parts.as_slice()) {
            (ObjectKind::Relation, parts) => self.find_relation(parts)?,
            (ObjectKind::Function, [name] | [CATALOG_SCHEMA, name]) => {
                Function::find(name).map(|function| function.oid)
            }
            (ObjectKind::Schema, [name]) => schema_oid(name),
            (ObjectKind::Role, [name]) => (*name == self.user()).then_some(USER_OID),
            _ => None,
        })
    }

    fn name(&self, kind: ObjectKind, oid: u32) -> Result<Option<String>> {
        Ok(match kind {
            ObjectKind::Relation => self.class(oid)?.map(relation_name),
            ObjectKind::Type => self.format_type(oid, None),
            ObjectKind::Function => Function::get(oid).map(|it| quote::identifier(&it.name)),
            ObjectKind::Schema => {
                SCHEMAS.iter().find(|(_, other)| *other == oid).map(|(name, _)| (*name).to_owned())
            }
            ObjectKind::Role => (oid == USER_OID).then(|| quote::identifier(self.user())),
        })
    }

    fn format_type(&self, oid: u32, typmod: Option<i32>) -> Option<String> {
        TypeInfo::get(oid).map(|info| info.format(typmod))
    }

    fn comment(&self, relation: u32) -> Result<Option<String>> {
        Ok(self.class(relation)?.and_then(Class::comment).map(str::to_owned))
    }

    fn columns(&self, relation: u32) -> Result<Option<Vec<String>>> {
        let columns = self.class(relation)?.map(|class| class.columns.iter());
        Ok(columns.map(|columns| columns.map(|column| column.field.name.clone()).collect()))
    }

    fn primary_key(&self, oid: u32) -> Result<Option<PrimaryKey>> {
        let Some(index @ Class { kind: ClassKind::Index(table), .. }) = self.class(oid)? else {
            return Ok(None);
        };
        Ok(self.class(*table)?.map(|table| PrimaryKey {
            name: index.name.clone(),
            relation: table.name.clone(),
            columns: index.columns.iter().map(|column| column.field.name.clone()).collect(),
        }))
    }

    fn signature(&self, function: u32) -> Option<Signature> {
        Function::get(function).map(Function::signature)
    }
}

impl fmt::Debug for Snapshot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Snapshot").field("user", &self.user()).finish_non_exhaustive()
    }
}

/// Returns the name of a class, with its schema if the search path would not find it.
fn relation_name(class: &Class) -> String {
    let name = quote::identifier(&class.name);
    let is_visible = match class.schema {
        CATALOG_SCHEMA => true,
        PUBLIC_SCHEMA => Classes::system().find(CATALOG_SCHEMA, &class.name).is_none(),
        _ => false,
    };
    if is_visible { name } else { format!("{}.{name}", class.schema) }
}
