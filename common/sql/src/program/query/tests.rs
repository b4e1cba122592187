//! The expected types and codes are those of PostgreSQL 15.

use std::sync::Arc;

use sql_expr::user::UserFunction;
use sql_types::{Zone, text};

use super::*;
use crate::execute::{self, Limits, Scan, Sources};
use crate::relation::Definition;
use crate::{Program, Relation};

/// Has relations with the columns `id` and `a`, and the hidden ones `_offset` and `_timestamp`.
struct Topics;

impl Catalog for Topics {
    fn topic(&self, name: &str) -> Result<Option<Relation>> {
        if !["orders", "shop.public.orders", "items", "vltava.public.items"].contains(&name) {
            return Ok(None);
        }
        let sql = format!(
            "CREATE SOURCE \"{name}\" (id int, a text, _offset bigint, _timestamp timestamptz)"
        );
        let relation = Relation::clone(&Program::compile(&sql, self)?.relations[0]);
        Ok(Some(Relation { hidden_columns: 2, ..relation }))
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Each relation has one row, whose column `a` is the name of its topic.
impl Sources for Topics {
    fn scan(&self, scan: &Scan<'_>, sink: &mut dyn FnMut(&[Datum]) -> Result<()>) -> Result<()> {
        let Definition::Source(source) = &scan.relation.definition else { panic!("not a source") };
        let texts = ["1", &source.topic.name, "7", "2020-01-01"];
        let parse = |&column: &usize| {
            text::parse(texts[column], &scan.relation.columns[column].ty, Zone::utc())
        };
        sink(&scan.columns.iter().map(parse).collect::<Result<Vec<_>>>()?)
    }
}

/// Returns the values of all rows, or the SQLSTATE.
fn run(sql: &str, parameters: &[Parameter]) -> String {
    let context = Context::default();
    let rows = Query::plan(sql, &Topics, &context, parameters)
        .and_then(|query| execute::run(&query.plan, &Topics, &context, Limits::default()));
    let text = |value| text::to_string(value, context.zone()).unwrap_or_else(|_| "NULL".to_owned());
    match &rows {
        Ok(rows) => rows.iter().flatten().map(text).collect::<Vec<_>>().join(" "),
        Err(error) => error.state().code().to_owned(),
    }
}

/// Returns the types of the parameters and of the columns, or the SQLSTATE.
fn describe(sql: &str, declared: &[Option<Type>]) -> String {
    match Query::describe(sql, &Topics, &Context::default(), declared) {
        Ok(Description { parameters, columns, .. }) => {
            let parameters: Vec<_> = parameters.iter().map(Type::catalog_name).collect();
            let columns: Vec<_> = columns.iter().map(|column| column.ty.catalog_name()).collect();
            format!("{} -> {}", parameters.join(" "), columns.join(" "))
        }
        Err(error) => error.state().code().to_owned(),
    }
}

#[test]
fn infers_the_types_of_parameters() {
    for (sql, expected) in [
        ("SELECT $1, $2 + 1, $3::date", "text int4 date -> text int4 date"),
        ("SELECT a FROM orders WHERE id = ANY ($1) AND a LIKE $2", "_int4 text -> text"),
        ("SELECT id FROM orders WHERE $1 ORDER BY $2 LIMIT $3", "bool text int8 -> int4"),
        ("SELECT coalesce($2, 1.5), $1 IN (SELECT id FROM orders)", "int4 numeric -> numeric bool"),
        ("SELECT $1 UNION SELECT 1", "int4 -> int4"),
        ("SELECT sum(id) OVER (ORDER BY id ROWS $1 PRECEDING) FROM orders", "int8 -> int8"),
        ("SELECT $2::int", "42P18"),
        ("SELECT $0", "42P02"),
        ("SELECT $1 + $2", "42725"),
        // PostgreSQL rejects these two.
        ("SELECT $1, $1 + 1", "int4 -> int4 int4"),
        ("SELECT id FROM TUMBLE(orders, _timestamp, $1)", "interval -> int4"),
    ] {
        assert_eq!(describe(sql, &[]), expected, "{sql}");
    }
}

#[test]
fn keeps_declared_types() {
    let declared = [Some(Type::Int2), None, Some(Type::Uuid)];
    assert_eq!(describe("SELECT $1, $1 + $2", &declared), "int2 int2 uuid -> int2 int2");
    assert_eq!(describe("SELECT $1 = 'x'::text", &declared[..1]), "42883");
}

#[test]
fn binds_parameters_as_constants() {
    let number = Parameter::Value(Datum::Int8(1), Type::Int8);
    let text = |text: &str| Parameter::Text(text.to_owned());
    let sql = "SELECT $1 + id, $2 + id, $3 IS NULL FROM orders LIMIT $1";
    assert_eq!(run(sql, &[number.clone(), text("2"), Parameter::Null]), "2 3 t");
    assert_eq!(run(sql, &[number.clone(), text("x"), Parameter::Null]), "22P02");
    assert_eq!(run(sql, &[number]), "42P02");
    assert_eq!(run("SELECT $1", &[text("\0")]), "22021");
}

#[test]
fn hidden_columns_have_names_but_are_not_in_the_row() {
    for (sql, expected) in [
        ("SELECT * FROM orders", "1 orders"),
        ("SELECT o.*, o, _offset, o._offset FROM orders o", "1 orders (1,orders) 7 7"),
        ("SELECT _offset FROM orders o (x, y)", "7"),
        ("SELECT 1 FROM orders o (x, y, z)", "42P10"),
        ("SELECT * FROM orders NATURAL JOIN (SELECT 8 AS _offset) s", "1 orders 8"),
        ("SELECT * FROM orders JOIN items USING (_offset, id)", "7 1 orders items"),
        ("SELECT _offset FROM orders, items", "42702"),
        ("SELECT _offset FROM (SELECT * FROM orders) s", "42703"),
        ("SELECT _offset FROM (TABLE orders) s", "42703"),
        (
            "SELECT *, _offset FROM TUMBLE(orders, _timestamp, INTERVAL '1 day')",
            "1 orders 2020-01-01 00:00:00+00 2020-01-02 00:00:00+00 7",
        ),
    ] {
        assert_eq!(run(sql, &[]), expected, "{sql}");
    }
}

#[test]
fn resolves_qualified_names_and_topics_with_dots() {
    for (sql, expected) in [
        ("SELECT public.orders.a FROM public.orders", "orders"),
        ("SELECT vltava.public.orders.* FROM vltava.public.orders", "1 orders"),
        ("SELECT a FROM shop.public.orders", "shop.public.orders"),
        ("SELECT a FROM vltava.public.\"shop.public.orders\"", "shop.public.orders"),
        ("SELECT a FROM vltava.public.items", "vltava.public.items"),
        ("SELECT a FROM other.public.orders", "42P01"),
    ] {
        assert_eq!(run(sql, &[]), expected, "{sql}");
    }
}

#[test]
fn accepts_the_c_collation_only_for_its_order() {
    let sorted = "SELECT a FROM orders WHERE a COLLATE \"C\" > 'Z' ORDER BY a COLLATE \"POSIX\"";
    assert_eq!(run(sorted, &[]), "orders");
    assert_eq!(run("SELECT upper(a COLLATE \"C\") FROM orders", &[]), "0A000");
}
