use sql_types::{Datum, Result, Type, text};

use crate::{Body, Context, Expr, Function, Param, Table};

/// Checks cases of the form `function|argument|... => result`, where the result is a value's text,
/// the rows of a set, or a SQLSTATE.
///
/// An argument is a `bytea` if it starts with `\x`, an integer if it is a number, null if it is
/// `NULL`, and otherwise a text. `¦` stands for `|` within an argument.
pub(crate) fn check(cases: &[&str]) {
    let context = Context::default();
    for case in cases {
        let (call, expected) = case.split_once(" => ").unwrap();
        let actual = evaluate(call, &context).unwrap_or_else(|error| error.state().code().into());
        assert_eq!(actual, expected, "{call}");
    }
}

fn evaluate(call: &str, context: &Context) -> Result<String> {
    let mut parts = call.split('|').map(|part| part.replace('¦', "|"));
    let name = parts.next().unwrap();
    let args: Vec<_> = parts.map(|part| literal(&part, context)).collect();
    let overloads = Table::get().overloads(&name);
    let function = overloads.into_iter().find(|function| accepts(function, &args)).unwrap();

    let values = match function.body {
        Body::Set(_) => function.rows(&args, &[], context)?.collect::<Result<_>>()?,
        _ => vec![function.call(&args, &[], context)?],
    };
    let texts = values.iter().map(|value| match value {
        Datum::Null => "NULL".to_owned(),
        value => text::to_string(value, context.zone()).unwrap(),
    });
    Ok(texts.collect::<Vec<_>>().join(", "))
}

fn literal(text: &str, context: &Context) -> Expr {
    let ty = match text {
        "NULL" => return Expr::null(Type::Text),
        _ if text.starts_with(r"\x") => Type::Bytea,
        _ if text.parse::<i32>().is_ok() => Type::Int4,
        _ => Type::Text,
    };
    Expr::literal(text::parse(text, &ty, context.zone()).unwrap(), ty)
}

fn accepts(function: &Function, args: &[Expr]) -> bool {
    let count = function.params.len();
    let has_arity = args.len() == count || (function.is_variadic && args.len() > count);
    has_arity
        && function.params.iter().zip(args).all(|(param, arg)| match param {
            Param::Exact(Type::Int8) => arg.ty == Type::Int4,
            Param::Exact(ty) => arg.ty == *ty,
            _ => true,
        })
}

#[test]
fn slices_by_characters() {
    check(&[
        "substr|héllo|0|3 => hé",
        "substr|héllo|-2147483648|2147483647 => ",
        "substr|héllo|2|2147483647 => éllo",
        "substr|héllo|1|-1 => 22011",
        "left|héllo|-3 => hé",
        "right|héllo|-1 => éllo",
        "right|héllo|-2147483648 => héllo",
        "overlay|héllo|X|3|-1 => héXéllo",
        "overlay|héllo|X|0 => 22011",
        "overlay|héllo|X|2147483647 => 22003",
        "strpos|héllo|l => 3",
        "strpos|| => 1",
        "lpad|é|4|xy => xyxé",
        "lpad|é|4| => é",
        "rpad|héllo|2 => hé",
    ]);
}

#[test]
fn maps_case_one_character_at_a_time() {
    check(&["upper|ßᾀé => ßᾈÉ", "lower|İΣ => iσ", "initcap|a²b a١b éÉ_x => A²B A١b Éé_X"]);
}

#[test]
fn splits_at_delimiters() {
    check(&[
        "split_part|aaa|aa|-1 => a",
        "split_part|abc||-1 => abc",
        "split_part|a,b|,|3 => ",
        "split_part|a,b|,|0 => 22023",
        "string_to_array||, => {}",
        "string_to_array|NULL|, => NULL",
        "string_to_array|aéb|NULL|b => {a,é,NULL}",
        "string_to_array|ab| => {ab}",
        "string_to_table|a,,b|, => a, , b",
    ]);
}

#[test]
fn formats_and_quotes() {
    check(&[
        "format|%-3s/%*2$s/%s%%|a|3|b|c => a  /  b/c%",
        "format|%2$s %1$*3$s.|a|b|-2 => b a .",
        r#"format|%I %I %L %L%s|user|a_b|a\'|NULL|NULL => "user" a_b E'a\\''' NULL"#,
        "format|%I|NULL => 22004",
        "format|%s => 22023",
        "format|%0$s|a => 22023",
        "format|%*1s|1|a => 22023",
        "format|%2147483648s|a => 22003",
        "concat_ws|NULL|a => NULL",
        "quote_nullable|NULL => NULL",
        "to_hex|-1 => ffffffff",
    ]);
}

#[test]
fn rejects_invalid_and_oversized_results() {
    check(&[
        "chr|0 => 54000",
        "chr|55296 => 54000",
        "chr|-1 => 22023",
        "repeat|ab|2147483647 => 54000",
        "lpad|a|2147483647 => 54000",
    ]);
}
