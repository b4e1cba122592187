//! The expected types, values and codes are those of PostgreSQL 15.

use std::sync::Arc;

use sql_expr::user::UserFunction;
use sql_expr::window::{Bound, Offset};
use sql_types::{Datum, text};

use super::*;
use crate::Relation;
use crate::syntax::StatementKind;
use crate::syntax::limits::MAX_EXPRESSION_DEPTH;

/// A scope with one `integer` column, `n`, which records the last window call.
#[derive(Default)]
struct TestScope {
    context: Context,
    window: Option<WindowCall>,
}

impl Catalog for TestScope {
    fn topic(&self, _: &str) -> Result<Option<Relation>> {
        Ok(None)
    }

    fn function(&self, _: &str) -> Option<Arc<UserFunction>> {
        None
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

impl Scope for TestScope {
    fn catalog(&self) -> &dyn Catalog {
        self
    }

    fn context(&self) -> &Context {
        &self.context
    }

    fn column(&mut self, relation: Option<&str>, name: &str) -> Result<Option<Expr>> {
        Ok((relation.is_none() && name == "n").then(|| Expr::column(0, Type::Int4)))
    }

    fn row(&mut self, _: &str) -> Result<Option<Expr>> {
        Ok(None)
    }

    fn undefined_column(&self, _: Option<&str>, name: &str) -> Error {
        Error::new(sql_types::SqlState::UndefinedColumn, name)
    }

    fn subquery(&mut self, _: &ast::Query, _: SubqueryKind) -> Result<Expr> {
        Ok(Expr::null(Type::Bool))
    }

    fn begin_call(&mut self, _: CallKind) -> Result<()> {
        Ok(())
    }

    fn aggregate(&mut self, call: AggregateCall) -> Result<Expr> {
        Ok(Expr::null(call.ty))
    }

    fn window(&mut self, call: WindowCall, _: Window) -> Result<Expr> {
        Ok(Expr::null(self.window.insert(call).ty.clone()))
    }

    fn set_call(&mut self, _: SetCall, columns: Vec<Field>) -> Result<Expr> {
        Ok(Expr::null(columns[0].ty.clone()))
    }

    fn grouping(&mut self, _: Vec<Expr>) -> Result<Expr> {
        Ok(Expr::null(Type::Int4))
    }

    fn named_windows(&self) -> &[ast::NamedWindowDefinition] {
        &[]
    }
}

fn parse(sql: &str) -> Result<ast::Expr> {
    let statement = syntax::parse(&format!("SELECT {sql}"))?.remove(0);
    let StatementKind::Query(query) = statement.kind else { panic!("{sql}") };
    let ast::SetExpr::Select(mut select) = *query.body else { panic!("{sql}") };
    let ast::SelectItem::UnnamedExpr(expr) = select.projection.remove(0) else { panic!("{sql}") };
    Ok(expr)
}

/// Returns the type and the value of an expression in which `n` is 7.
fn evaluate(sql: &str) -> Result<String> {
    let mut scope = TestScope::default();
    let expr = bind_value(&mut scope, &parse(sql)?)?;
    let value = match expr.eval(&[Datum::Int4(7)], &scope.context)? {
        Datum::Null => "NULL".to_owned(),
        value => text::to_string(&value, scope.context.zone())?,
    };
    Ok(format!("{} {value}", expr.ty))
}

fn check(cases: &[(&str, &str)]) {
    for (sql, expected) in cases {
        let actual = evaluate(sql).unwrap_or_else(|error| error.state().code().to_owned());
        assert_eq!(actual, *expected, "{sql}");
    }
}

#[test]
fn follows_precedence() {
    check(&[
        ("-2 ^ 2", "double precision 4"),
        ("2 ^ 3 ^ 2", "double precision 64"),
        ("1<-2", "boolean f"),
        ("2*-3", "integer -6"),
        ("@ 1 - 4", "integer 3"),
        ("~ 1 + 1", "integer -3"),
        ("'a' || 'b' ~ 'b' = true", "boolean t"),
        ("1 + 2 || 'a'", "text 3a"),
        ("NOT 1 = 2 AND 1 = 2", "boolean f"),
        ("1 = 1 IS TRUE", "boolean t"),
        ("1 < 2 < 3", "42601"),
        ("-2147483648", "integer -2147483648"),
        ("-2147483648::int", "22003"),
        ("- -2147483648", "bigint 2147483648"),
        ("1 | 2 # 3 << 1", "integer 0"),
        ("1 ISNULL", "boolean f"),
        ("1abc", "42601"),
    ]);
}

#[test]
fn resolves_overloads() {
    check(&[
        ("1 + '2'", "integer 3"),
        ("'1' + '2'", "42725"),
        ("1::int2 + 1", "integer 2"),
        ("1 + 1::float4", "double precision 2"),
        ("1.5 + 1::float4", "double precision 2.5"),
        ("1 + true", "42883"),
        ("1 + 'a'", "22P02"),
        ("'a' || 1", "text a1"),
        ("1 || 2", "42883"),
        ("ARRAY[1] || 2.5", "numeric[] {1,2.5}"),
        ("ARRAY[1] || '{2}'", "integer[] {1,2}"),
        ("round(1)", "double precision 1"),
        ("abs('1')", "double precision 1"),
        ("length(1)", "42883"),
        ("array_length('{1}', 1)", "42804"),
        ("int4('7')", "integer 7"),
        ("text(1)", "text 1"),
        ("date '2027-01-01' + '1'", "42725"),
        ("'{}' -> 'a'", "42725"),
        ("'{}' -> true", "42883"),
        ("'{}' && NULL", "42725"),
        ("'[1,3)' @> 2", "0A000"),
        ("trunc('1')", "42725"),
        ("get_bit('1', '0')", "42725"),
        ("get_bit('1', 0)", "0A000"),
        ("get_bit('1', 0::int8)", "integer 1"),
        ("time '1:00' AT TIME ZONE 'UTC'", "0A000"),
        ("nosuch(1)", "42883"),
        ("abs(DISTINCT 1)", "42809"),
        ("make_interval(days => 2)", "interval 2 days"),
        ("make_interval(2147483647, 10)", "22008"),
    ]);
}

#[test]
fn rejects_missing_postgresql_functions_as_unsupported() {
    check(&[
        ("json_agg(n ORDER BY n)", "0A000"),
        ("row_to_json(ROW(1))", "0A000"),
        ("array_fill(1, ARRAY[2])", "0A000"),
        ("sind(30)", "0A000"),
        ("atan2d(1, 0)", "0A000"),
        ("setseed(0.5)", "0A000"),
        ("jsonb_path_query('1', '$')", "0A000"),
        ("normalize('a', NFC)", "0A000"),
        ("range_agg(n) OVER ()", "0A000"),
    ]);
}

#[test]
fn computes_cube_roots_as_postgresql() {
    check(&[
        ("cbrt(0.125)", "double precision 0.5"),
        ("cbrt('-0')", "double precision -0"),
        ("cbrt('inf')", "double precision Infinity"),
    ]);
}

#[test]
fn width_bucket_does_not_overflow_between_finite_bounds() {
    check(&[
        ("width_bucket(1e308::float8, 0, 1.7976931348623157e308, 10)", "integer 6"),
        ("width_bucket(1::float8, 1.7976931348623157e308, 0, 10)", "integer 10"),
        (
            "width_bucket(1::float8, -1.7976931348623157e308, 1.7976931348623157e308, 10)",
            "integer 6",
        ),
        (
            "width_bucket(1e308::float8, -1.7976931348623157e308, 1.7976931348623157e308, 1)",
            "integer 1",
        ),
    ]);
}

#[test]
fn inverse_hyperbolic_functions_keep_the_sign_of_zero() {
    check(&[("asinh('-0')", "double precision -0"), ("atanh('-0')", "double precision -0")]);
}

#[test]
fn rounds_at_boundaries_as_postgresql() {
    check(&[
        ("0.999999999999999999999 ^ 2.5", "numeric 0.999999999999999999997"),
        ("exp(-0.00000001)", "numeric 0.9999999900000001"),
        ("interval '1 day' * 2147483647.5", "interval 2147483647 days 12:00:00"),
        ("interval '1 month' * -2147483648.5", "22008"),
    ]);
}

#[test]
fn chooses_common_types() {
    check(&[
        ("coalesce(NULL, NULL)", "text NULL"),
        ("coalesce(1, 2.5)", "numeric 1"),
        ("coalesce(1, true)", "42804"),
        ("coalesce('a'::varchar, 'b'::text)", "character varying a"),
        ("coalesce(date '2027-01-01', time '1:00')", "42846"),
        ("CASE WHEN true THEN 'a'::varchar ELSE 'b'::char END", "character a"),
        ("CASE 2 WHEN 1 THEN 'a' WHEN '2' THEN 'b' END", "text b"),
        ("coalesce(date '2027-01-01', 'a', time '1:00')", "22007"),
        ("CASE WHEN 1 THEN 2 END", "42804"),
        ("coalesce(generate_series(1, 2))", "0A000"),
        ("greatest(1, 'a'::text)", "42804"),
        ("nullif(1, 2::float4)", "double precision 1"),
        ("nullif(1::int2, 2)", "smallint 1"),
        ("ARRAY[1, 2.5]", "numeric[] {1,2.5}"),
        ("ARRAY[]", "42P18"),
        ("ARRAY['1', 2.5]::int[]", "integer[] {1,3}"),
    ]);
}

#[test]
fn compares_values_and_rows() {
    check(&[
        ("16777217 = 16777216::float4", "boolean f"),
        ("0.1::float4 = 0.1", "boolean f"),
        ("0.1::float4 IN (0.1, 0.2)", "boolean t"),
        ("'a '::char(2) = 'a '::varchar", "boolean t"),
        ("'a '::char(2) = 'a '::text", "boolean f"),
        ("date '2027-01-01' < timestamp '2027-01-01 01:00'", "boolean t"),
        ("date '300000-01-01' > timestamp '2027-01-01'", "0A000"),
        ("date '300000-01-01'::timestamp", "22008"),
        ("ARRAY[1] = ARRAY[1::int8]", "42883"),
        ("1 = 'a'::text", "42883"),
        ("1 NOT IN (2, NULL)", "boolean NULL"),
        ("1 = ANY ('{1,2}')", "boolean t"),
        ("'a' LIKE ALL (ARRAY['a%', 'b%'])", "boolean f"),
        ("1 = ANY (1)", "42809"),
        ("2 BETWEEN SYMMETRIC 3 AND 1", "boolean t"),
        ("random() BETWEEN 0 AND 1", "boolean t"),
        ("(1, NULL) = (2, 3)", "boolean f"),
        ("(1, 2) < (1, '3')", "boolean t"),
        ("(NULL, 1) < (1, 2)", "boolean NULL"),
        ("(1, 2) = (1, 2, 3)", "42601"),
        ("(1, 2) IN ((0, 0), (1, 2))", "boolean t"),
        ("(1, NULL) IS NOT DISTINCT FROM (1, NULL)", "boolean t"),
        ("ROW(1, NULL) IS NULL", "boolean f"),
        ("ROW(1, NULL) IS NOT NULL", "boolean f"),
        ("NULL IS NOT TRUE", "boolean t"),
    ]);
}

#[test]
fn lowers_special_syntax() {
    check(&[
        ("char 'abc'", "character abc"),
        ("'abc'::char", "character a"),
        ("1.25::numeric(2, 1)", "numeric 1.3"),
        ("1::numeric(0)", "22023"),
        ("1::float(24)", "real 1"),
        ("1::nosuch", "42704"),
        ("true::date", "42846"),
        ("interval '1:30' minute to second", "interval 00:01:30"),
        ("interval '1.5' day", "interval 1 day"),
        ("interval(0) '1.6 seconds'", "interval 00:00:02"),
        (
            "timestamp(0) with time zone '2027-01-01 00:00:00.6+00'",
            "timestamp with time zone 2027-01-01 00:00:01+00",
        ),
        (
            "timestamp '2027-01-01' AT TIME ZONE 'UTC'",
            "timestamp with time zone 2027-01-01 00:00:00+00",
        ),
        ("extract(year FROM date '2027-01-01')", "numeric 2027"),
        ("position('b' IN 'abc')", "integer 2"),
        ("substring('abc' FOR 2)", "text ab"),
        ("trim(LEADING 'a' FROM 'aba')", "text ba"),
        ("overlay('abc' PLACING 'x' FROM 2)", "text axc"),
        ("'a%' LIKE 'a#%' ESCAPE '#'", "boolean t"),
        ("'abc' NOT SIMILAR TO 'a_'", "boolean t"),
        ("(ARRAY[1, 2, 3])[2:]", "integer[] {2,3}"),
        ("(ARRAY[1, 2])[1.6]", "integer 2"),
        ("('{\"a\": [5]}'::jsonb)['a'][0]", "jsonb 5"),
        ("'{\"a\": 1}'::jsonb?|'{a}'", "boolean t"),
        ("(ROW(1, 'a'::text)).f2", "text a"),
        ("(1)[1]", "42804"),
        ("$$a'b$$ || E'\\x41'", "text a'bA"),
    ]);
}

#[test]
fn checks_aggregates_and_frames() {
    check(&[
        ("sum(n) FILTER (WHERE n > 0)", "bigint NULL"),
        ("array_agg(DISTINCT n ORDER BY -n)", "42P10"),
        ("percentile_cont(0.5) WITHIN GROUP (ORDER BY n)", "double precision NULL"),
        ("sum(n) WITHIN GROUP (ORDER BY n)", "42809"),
        ("rank()", "42809"),
        ("rank() OVER w", "42704"),
        ("count(DISTINCT n) OVER ()", "0A000"),
        ("count(*) OVER (ROWS 1 FOLLOWING)", "42P20"),
        ("count(*) OVER (ROWS -1 PRECEDING)", "22013"),
        ("count(*) OVER (ROWS n PRECEDING)", "42P10"),
        ("count(*) OVER (RANGE 1 PRECEDING)", "42P20"),
        ("count(*) OVER (ORDER BY now() RANGE '1 day' PRECEDING)", "bigint NULL"),
    ]);
}

#[test]
fn range_boundary_follows_the_order_and_does_not_overflow() {
    let mut scope = TestScope::default();
    let sql = "count(*) OVER (ORDER BY n DESC RANGE 9223372036854775807 PRECEDING)";
    bind(&mut scope, &parse(sql).unwrap()).unwrap();
    let Bound::Preceding(Offset::Range(boundary)) = scope.window.unwrap().frame.start else {
        panic!("expected an offset");
    };
    let value = boundary.eval(&[Datum::Int4(1)], &scope.context).unwrap();
    assert_eq!(text::to_string(&value, scope.context.zone()).unwrap(), "9223372036854775808");
}

fn nest(prefix: &str, core: &str, suffix: &str, levels: usize) -> String {
    format!("{}{core}{}", prefix.repeat(levels), suffix.repeat(levels))
}

#[test]
fn nested_operands_do_not_grow_exponentially() {
    check(&[
        (nest("(", "(n > 0)", " BETWEEN true AND true)", 30).as_str(), "boolean t"),
        (nest("nullif(", "n", ", 0)", 30).as_str(), "54001"),
        ("nullif(random(), 0)", "0A000"),
    ]);
}

#[test]
fn deepest_expressions_fit_in_the_stack() {
    let levels = MAX_EXPRESSION_DEPTH - 2;
    check(&[
        (nest("abs(", "n", ")", levels).as_str(), "integer 7"),
        (nest("", "n", " + 0", levels).as_str(), "integer 7"),
        (nest("CASE WHEN true THEN ", "n", " END", levels).as_str(), "integer 7"),
        (nest("", "n = 7", " OR n = 0", 10_000).as_str(), "boolean t"),
    ]);
}

#[test]
fn errors_have_locations_and_hints() {
    for (sql, expected) in [
        ("1 + lenght('a')", r#"column 12: function lenght does not exist; did you mean "length"?"#),
        ("ifnull(n, 0)", "use coalesce(x, default)"),
        ("json_typeof('1')", "use jsonb_typeof"),
        ("n::string", r#"column 11: type "string" does not exist; use text"#),
    ] {
        let message = evaluate(sql).unwrap_err().to_string();
        assert!(message.ends_with(expected), "{message}");
    }
}

#[test]
fn names_columns_as_postgresql() {
    for (sql, expected) in [
        ("t.N::text", "n"),
        ("1::int", "int4"),
        ("n + 1", "?column?"),
        ("trim('a')", "btrim"),
        ("CASE WHEN true THEN 1 END", "case"),
        ("(SELECT 1 AS one)", "one"),
        ("(r).a[1]", "a"),
    ] {
        assert_eq!(column_name(&parse(sql).unwrap()), expected, "{sql}");
    }
}
