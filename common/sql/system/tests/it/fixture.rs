//! Runs queries over the system catalog of a session with a few relations.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sql::execute::{self, Limits, Scan, Sources};
use sql::relation::Definition;
use sql::{Catalog, Parameter, Program, Query, Relation};
use sql_expr::user::UserFunction;
use sql_system::{RelationInfo, RelationKind, Server, SystemCatalog};
use sql_types::{Datum, Result, Zone, text};

const RELATIONS: &str = r#"
    CREATE TABLE orders (id bigint PRIMARY KEY, customer varchar(20) NOT NULL,
        total numeric(10, 2), tags text[], doc jsonb, at timestamptz);
    CREATE TABLE "shop.public.Items" (a int, b smallint, c char(3), d real, e float8, f bytea,
        g date, h time(3), i timestamp(0), j interval, k uuid, l bool, m numeric, n int[],
        o varchar, p varchar(5)[], q interval(2), PRIMARY KEY (b, a));
    CREATE SOURCE clicks (url text, "user" text NOT NULL);"#;

/// A session of the user `alice`.
pub(crate) struct Session {
    pub(crate) relations: Result<Arc<[RelationInfo]>>,
    /// The number of calls of [`Server::relations`].
    pub(crate) listings: AtomicUsize,
}

impl Session {
    pub(crate) fn new() -> Arc<Self> {
        let program = Program::compile(RELATIONS, &SystemTables).unwrap();
        Self::with(Ok(program.relations.iter().map(|relation| describe(relation)).collect()))
    }

    pub(crate) fn with(relations: Result<Arc<[RelationInfo]>>) -> Arc<Self> {
        Arc::new(Self { relations, listings: AtomicUsize::new(0) })
    }

    /// Returns the text of each row, with `|` between its values.
    pub(crate) fn query(self: &Arc<Self>, sql: &str, values: &[Parameter]) -> Result<Vec<String>> {
        let system = SystemCatalog::new(self.clone());
        let context = system.context(Zone::default());
        let query = Query::plan(sql, &SystemTables, &context, values)?;
        let rows = execute::run(&query.plan, &Rows(system), &context, Limits::default())?;
        let text = |value: &Datum| match value {
            Datum::Null => "NULL".to_owned(),
            value => text::to_string(value, context.zone()).unwrap(),
        };
        Ok(rows.iter().map(|row| row.iter().map(text).collect::<Vec<_>>().join("|")).collect())
    }
}

impl Server for Session {
    fn user(&self) -> &str {
        "alice"
    }

    fn settings(&self) -> Vec<(String, String)> {
        let settings = [
            ("default_table_access_method", "heap"),
            ("jit", "off"),
            ("search_path", "public"),
            ("TimeZone", "UTC"),
        ];
        settings.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
    }

    fn relations(&self) -> Result<Arc<[RelationInfo]>> {
        self.listings.fetch_add(1, Ordering::Relaxed);
        self.relations.clone()
    }
}

pub(crate) struct SystemTables;

impl Catalog for SystemTables {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        Ok(SystemCatalog::relation(name))
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

struct Rows(SystemCatalog);

impl Sources for Rows {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        self.0.rows(scan.relation)?.iter().try_for_each(|row| {
            sink(&scan.columns.iter().map(|&column| row[column].clone()).collect::<Vec<_>>())
        })
    }
}

fn describe(relation: &Relation) -> RelationInfo {
    let Definition::Source(source) = &relation.definition else { panic!("not a source") };
    RelationInfo {
        name: relation.name.clone(),
        kind: if source.primary_key.is_some() { RelationKind::Table } else { RelationKind::Source },
        columns: relation.columns.clone(),
        not_null: source.not_null.clone(),
        primary_key: source.primary_key.clone(),
    }
}
