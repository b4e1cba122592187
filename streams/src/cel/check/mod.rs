//! Static type checker. Lowers a syntax tree to an [`Op`] and its type, or reports an error with a
//! suggested fix.

mod calls;
mod columns;
mod division;
mod infer;
mod optionals;
mod user_calls;

pub(crate) use infer::infer;

use super::builtins::literal_bytes;
use super::functions::FUNCTIONS;
use super::op::{Arithmetic, Compare, Loop, LoopParts, Op};
use super::param::Param;
use super::parse::Parsed;
use super::show::show;
use super::type_names::type_name;
use super::types::Type;
use super::user::UserFunction;
use super::{MAX_DEPTH, Problem, Scope, times};
use crate::Value;
use crate::value::{integer, names};
use cel::common::ast::{CallExpr, EntryExpr, Expr, IdedExpr, LiteralValue, MapExpr, SourceInfo};
use client::suggest::nearest;
use optionals::{NO_OPTIONAL_ENTRIES, is_optional};
use std::sync::Arc;

type Checked = Result<(Op, Type), Problem>;

/// A whole checked expression.
pub(super) struct Root {
    pub op: Op,
    pub ty: Type,
    pub has_decimals: bool,
    pub ambiguous_division: Option<Problem>,
    pub unknown_columns: Vec<Problem>,
    pub calls: Vec<Arc<UserFunction>>,
}

pub(super) fn check(parsed: &Parsed, scope: &Scope) -> Result<Root, Problem> {
    let mut checker = Checker::new(parsed, scope);
    let (op, ty) = checker.check(&parsed.root)?;
    let op = if checker.has_times { Op::TimesAsText(Box::new(op)) } else { op };
    let ambiguous_division = checker.divisions.into_iter().next().map(|(_, problem)| problem);
    Ok(Root {
        op,
        ty,
        has_decimals: checker.has_decimals,
        ambiguous_division,
        unknown_columns: checker.unknown_columns,
        calls: checker.calls,
    })
}

struct Checker<'a> {
    info: &'a SourceInfo,
    source: &'a str,
    scope: &'a Scope,
    /// Variables of the enclosing loops, innermost last.
    locals: Vec<(String, Type)>,
    depth: usize,
    /// Whether the expression produces timestamps or durations.
    has_times: bool,
    has_decimals: bool,
    /// Ambiguous divisions, with the ids of their nodes.
    divisions: Vec<(u64, Problem)>,
    unknown_columns: Vec<Problem>,
    calls: Vec<Arc<UserFunction>>,
}

impl<'a> Checker<'a> {
    fn new(parsed: &'a Parsed, scope: &'a Scope) -> Checker<'a> {
        Checker {
            info: &parsed.info,
            source: &parsed.source,
            scope,
            locals: Vec::new(),
            depth: 0,
            has_times: false,
            has_decimals: false,
            divisions: Vec::new(),
            unknown_columns: Vec::new(),
            calls: Vec::new(),
        }
    }

    fn problem(&self, at: &IdedExpr, message: impl Into<String>) -> Problem {
        let offset = start_of(self.info, at);
        Problem::at(offset, self.source, message)
    }

    fn check(&mut self, expr: &IdedExpr) -> Checked {
        if self.depth >= MAX_DEPTH {
            let message = format!(
                "the expression is nested deeper than {MAX_DEPTH}: split it over several steps"
            );
            return Err(self.problem(expr, message));
        }
        self.depth += 1;
        let checked = self.check_inner(expr);
        self.depth -= 1;
        checked
    }

    fn check_inner(&mut self, expr: &IdedExpr) -> Checked {
        match &expr.expr {
            Expr::Literal(literal) => self.literal(expr, literal),
            Expr::Ident(name) => self.variable(expr, name),
            Expr::Select(_) if type_name(&show(&expr.expr)).is_some() => {
                Ok((Op::Const(Value::from(show(&expr.expr))), Type::String))
            }
            Expr::Select(select) => {
                let (op, ty) = self.check(&select.operand)?;
                let result = self.field_type(expr, &select.operand, &ty, &select.field)?;
                self.check_column(&select.operand, &select.field);
                let result = self.result_field_type(expr)?.unwrap_or(result);
                if is_optional(&select.operand) {
                    let name = Op::Const(Value::text(&select.field));
                    return Ok((Op::OptionalIndex(Box::new((op, name))), result));
                }
                Ok((Op::Field(Box::new(op), names::intern_or_copy(&select.field)), result))
            }
            Expr::Call(call) => self.call(expr, call).inspect(|_| self.accept_whole_quotient(call)),
            Expr::List(list) if !list.optional_indices.is_empty() => {
                Err(self.problem(expr, NO_OPTIONAL_ENTRIES))
            }
            Expr::List(list) => {
                let mut ops = Vec::new();
                let mut element: Option<Type> = None;
                for item in &list.elements {
                    let (op, ty) = self.check(item)?;
                    ops.push(op);
                    element =
                        Some(element.map_or(ty.clone(), |t| t.join(&ty).unwrap_or(Type::Dyn)));
                }
                Ok((Op::List(ops.into()), Type::list(element.unwrap_or(Type::Dyn))))
            }
            Expr::Map(map) => self.map(map),
            Expr::Struct(object) => Err(self.problem(
                expr,
                format!(
                    "there is no message type `{}`: write a map, {{'field': …}}",
                    object.type_name
                ),
            )),
            Expr::Comprehension(_) | Expr::Unspecified => {
                Err(self.problem(expr, "this part of the expression is not supported"))
            }
        }
    }

    fn literal(&self, expr: &IdedExpr, literal: &LiteralValue) -> Checked {
        let (value, ty) = match literal {
            LiteralValue::Boolean(value) => (Value::Bool(*value.inner()), Type::Bool),
            LiteralValue::Int(value) => (Value::Int(*value.inner()), Type::Int),
            LiteralValue::Double(value) => (Value::Double(*value.inner()), Type::Double),
            LiteralValue::String(text) => (Value::text(text.inner()), Type::String),
            LiteralValue::Bytes(bytes) => (literal_bytes(bytes.inner()), Type::Bytes),
            LiteralValue::Null => (Value::Null, Type::Null),
            // Allow comparisons with large JSON integers.
            LiteralValue::UInt(value) if i64::try_from(*value.inner()).is_err() => {
                (integer::read(&value.inner().to_string()), Type::Double)
            }
            LiteralValue::UInt(value) => {
                return Err(self.problem(
                    expr,
                    format!("there are no unsigned numbers here: write {}", value.inner()),
                ));
            }
        };
        Ok((Op::Const(value), ty))
    }

    fn variable(&self, expr: &IdedExpr, name: &str) -> Checked {
        if let Some(i) = self.locals.iter().rposition(|(local, _)| local == name) {
            return Ok((Op::Local(self.locals.len() - 1 - i), self.locals[i].1.clone()));
        }
        if let Some((var, ty)) = self.scope.find(name) {
            return Ok((Op::Var(var), Type::from(&ty)));
        }
        if let Some(name) = type_name(name) {
            return Ok((Op::Const(Value::text(name)), Type::String));
        }
        let names = self.scope.names();
        let hint = match name {
            "agg" | "aggregate" => {
                "; `agg` is known only in aggregate's and reduce's expressions".to_owned()
            }
            _ => nearest(name, names.iter().copied())
                .map_or(String::new(), |suggestion| format!("; did you mean `{suggestion}`?")),
        };
        let names = match names.as_slice() {
            [] => "and none at all".to_owned(),
            names => format!("there are {}", names.join(", ")),
        };
        let text = format!("there is no variable `{name}` here, {names}{hint}");
        Err(self.problem(expr, text))
    }

    fn field_type(
        &self,
        at: &IdedExpr,
        operand: &IdedExpr,
        ty: &Type,
        field: &str,
    ) -> Result<Type, Problem> {
        match ty {
            Type::Dyn => Ok(Type::Dyn),
            Type::Map(value) => Ok((**value).clone()),
            other => {
                let what = show(&operand.expr);
                let hint = if FUNCTIONS.iter().any(|f| f.name == field) {
                    format!("`{field}` is a function: write {what}.{field}()")
                } else if *other == Type::String {
                    format!("declare the topic's type as json, or use parseJson({what}).{field}")
                } else {
                    "only a map and json have fields".to_owned()
                };
                Err(self.problem(
                    at,
                    format!("{what} is {other} here and has no field `{field}`: {hint}"),
                ))
            }
        }
    }

    fn map(&mut self, map: &MapExpr) -> Checked {
        let mut entries = Vec::new();
        let mut value: Option<Type> = None;
        for entry in &map.entries {
            let EntryExpr::MapEntry(entry) = &entry.expr else { continue };
            if entry.optional {
                return Err(self.problem(&entry.key, NO_OPTIONAL_ENTRIES));
            }
            let (key, key_type) = self.check(&entry.key)?;
            if !key_type.fits(&Type::String) || key_type == Type::Null {
                let shown = show(&entry.key.expr);
                return Err(self.problem(
                    &entry.key,
                    format!(
                        "{shown} is {key_type} and a map's keys are strings: use string({shown})"
                    ),
                ));
            }
            let (op, ty) = self.check(&entry.value)?;
            // For duplicate literal keys, the last one wins.
            entries.retain(|(earlier, _)| !is_same_literal(earlier, &key));
            entries.push((key, op));
            value = Some(value.map_or(ty.clone(), |t| t.join(&ty).unwrap_or(Type::Dyn)));
        }
        Ok((Op::Map(entries.into()), Type::map(value.unwrap_or(Type::Dyn))))
    }

    fn call(&mut self, expr: &IdedExpr, call: &CallExpr) -> Checked {
        if let Some(function) = self.user_function(call) {
            return self.user_call(expr, &call.args, function);
        }
        match (call.func_name.as_str(), call.args.as_slice(), &call.target) {
            ("_?_:_", [condition, yes, no], None) => self.conditional(expr, condition, yes, no),
            ("_&&_", [a, b], None) => {
                Ok((Op::And(Box::new((self.condition(a)?, self.condition(b)?))), Type::Bool))
            }
            ("_||_", [a, b], None) => {
                Ok((Op::Or(Box::new((self.condition(a)?, self.condition(b)?))), Type::Bool))
            }
            ("!_", [a], None) => Ok((Op::Not(Box::new(self.condition(a)?)), Type::Bool)),
            ("-_", [a], None) => {
                let (op, ty) = self.check(a)?;
                if ty.is_number() || ty == Type::Dyn {
                    return Ok((Op::Negate(Box::new(op)), ty));
                }
                Err(self.type_mismatch(expr, a, &ty, "a number", Some(&Type::Int)))
            }
            ("_==_", [a, b], None) => self.equality(expr, a, b, false),
            ("_!=_", [a, b], None) => self.equality(expr, a, b, true),
            ("_<_", [a, b], None) => self.comparison(expr, a, b, Compare::Less),
            ("_<=_", [a, b], None) => self.comparison(expr, a, b, Compare::LessOrEqual),
            ("_>_", [a, b], None) => self.comparison(expr, a, b, Compare::Greater),
            ("_>=_", [a, b], None) => self.comparison(expr, a, b, Compare::GreaterOrEqual),
            ("_+_", [a, b], None) => self.arithmetic(expr, a, b, Arithmetic::Add),
            ("_-_", [a, b], None) => self.arithmetic(expr, a, b, Arithmetic::Subtract),
            ("_*_", [a, b], None) => self.arithmetic(expr, a, b, Arithmetic::Multiply),
            ("_/_", [a, b], None) => self.arithmetic(expr, a, b, Arithmetic::Divide),
            ("_%_", [a, b], None) => self.arithmetic(expr, a, b, Arithmetic::Modulo),
            ("_[_]" | "_[?_]" | "_?._", [a, b], None) => self.index(expr, a, b),
            ("or" | "orValue", [other], Some(optional)) => self.or_else(expr, optional, other),
            ("hasValue", [], Some(optional)) => self.has_value(optional),
            ("bind", [x, value, body], _) if self.namespace(call) == Some("cel") => {
                self.bind(x, value, body)
            }
            ("sortBy", [x, key], Some(range)) => {
                self.loop_(Loop::SortBy, range, x, None, Some(key))
            }
            ("@in", [a, b], None) => self.membership(expr, a, b),
            ("has", [field], None) => self.has(field),
            ("all", [x, body], Some(range)) => self.loop_(Loop::All, range, x, Some(body), None),
            ("exists", [x, body], Some(range)) => {
                self.loop_(Loop::Exists, range, x, Some(body), None)
            }
            ("exists_one" | "existsOne", [x, body], Some(range)) => {
                self.loop_(Loop::ExistsOne, range, x, Some(body), None)
            }
            ("filter", [x, body], Some(range)) => {
                self.loop_(Loop::Filter, range, x, Some(body), None)
            }
            ("map", [x, yields], Some(range)) => {
                self.loop_(Loop::Map, range, x, None, Some(yields))
            }
            ("map", [x, body, yields], Some(range)) => {
                self.loop_(Loop::Map, range, x, Some(body), Some(yields))
            }
            _ => self.function(expr, call),
        }
    }

    fn condition(&mut self, expr: &IdedExpr) -> Result<Op, Problem> {
        let (op, ty) = self.check(expr)?;
        if matches!(ty, Type::Bool | Type::Dyn) {
            return Ok(op);
        }
        let shown = show(&expr.expr);
        let hint = match ty {
            Type::String => format!("compare it, for instance {shown} != ''"),
            Type::Int => format!("compare it, for instance {shown} != 0"),
            _ => format!("compare it, for instance {shown} != null"),
        };
        Err(self.problem(expr, format!("{shown} is {ty} here and a condition is needed: {hint}")))
    }

    fn conditional(
        &mut self,
        expr: &IdedExpr,
        condition: &IdedExpr,
        yes: &IdedExpr,
        no: &IdedExpr,
    ) -> Checked {
        let condition = self.condition(condition)?;
        let (yes_op, yes_type) = self.check(yes)?;
        let (no_op, no_type) = self.check(no)?;
        let Some(ty) = yes_type.join(&no_type) else {
            let hint = convert(&show(&no.expr), &no_type, &yes_type)
                .map_or(String::new(), |hint| format!(": use {hint}"));
            return Err(self.problem(
                expr,
                format!(
                    "the two sides of `?` have different types, {} is {yes_type} and {} is {no_type}{hint}",
                    show(&yes.expr),
                    show(&no.expr)
                ),
            ));
        };
        Ok((Op::If(Box::new((condition, yes_op, no_op))), ty))
    }

    fn equality(&mut self, expr: &IdedExpr, a: &IdedExpr, b: &IdedExpr, negated: bool) -> Checked {
        let (a_op, a_type) = self.check(a)?;
        let (b_op, b_type) = self.check(b)?;
        if !a_type.is_comparable(&b_type) {
            return Err(self.operand_mismatch(
                expr,
                (a, &a_type),
                (b, &b_type),
                "they are never equal",
            ));
        }
        Ok((Op::Equal { negated, sides: Box::new((a_op, b_op)) }, Type::Bool))
    }

    fn comparison(
        &mut self,
        expr: &IdedExpr,
        a: &IdedExpr,
        b: &IdedExpr,
        operator: Compare,
    ) -> Checked {
        let (a_op, a_type) = self.check(a)?;
        let (b_op, b_type) = self.check(b)?;
        for (side, ty) in [(a, &a_type), (b, &b_type)] {
            if matches!(ty, Type::Null | Type::List(_) | Type::Map(_)) {
                let shown = show(&side.expr);
                return Err(self.problem(side, format!("{shown} is {ty} here and has no order")));
            }
        }
        if !a_type.is_comparable(&b_type) {
            return Err(self.operand_mismatch(
                expr,
                (a, &a_type),
                (b, &b_type),
                "they cannot be compared",
            ));
        }
        Ok((Op::Compare(operator, Box::new((a_op, b_op))), Type::Bool))
    }

    fn arithmetic(
        &mut self,
        expr: &IdedExpr,
        a: &IdedExpr,
        b: &IdedExpr,
        operator: Arithmetic,
    ) -> Checked {
        let (a_op, a_type) = self.check(a)?;
        let (b_op, b_type) = self.check(b)?;
        if let Some(ty) = times::result(operator, &a_type, &b_type) {
            return Ok((Op::Arithmetic(operator, Box::new((a_op, b_op))), ty));
        }
        let types = [&a_type, &b_type];
        if types.contains(&&Type::Decimal)
            && types.iter().all(|ty| ty.is_number() || **ty == Type::Dyn)
        {
            return Ok((Op::Arithmetic(operator, Box::new((a_op, b_op))), Type::Decimal));
        }
        if operator == Arithmetic::Divide {
            self.note_division(expr, [(a, &a_type), (b, &b_type)]);
        }
        let is_addition = operator == Arithmetic::Add;
        for (side, ty) in [(a, &a_type), (b, &b_type)] {
            let is_supported = match ty {
                Type::Dyn | Type::Int | Type::Decimal => true,
                Type::Double => operator != Arithmetic::Modulo,
                Type::String | Type::Bytes | Type::List(_) => is_addition,
                Type::Null | Type::Bool | Type::Map(_) | Type::Timestamp | Type::Duration => false,
            };
            if !is_supported {
                let needs = if operator == Arithmetic::Modulo { "int" } else { "a number" };
                return Err(self.type_mismatch(expr, side, ty, needs, Some(&Type::Int)));
            }
        }
        let Some(ty) = a_type.join(&b_type) else {
            return Err(self.operand_mismatch(expr, (a, &a_type), (b, &b_type), ""));
        };
        Ok((Op::Arithmetic(operator, Box::new((a_op, b_op))), ty))
    }

    fn index(&mut self, expr: &IdedExpr, a: &IdedExpr, b: &IdedExpr) -> Checked {
        let (a_op, a_type) = self.check(a)?;
        let (b_op, b_type) = self.check(b)?;
        let (expected, result) = match &a_type {
            Type::Dyn => (Type::Dyn, Type::Dyn),
            Type::List(element) => (Type::Int, (**element).clone()),
            Type::Map(value) => (Type::String, (**value).clone()),
            other => {
                let shown = show(&a.expr);
                let hint = if *other == Type::String {
                    format!(": use {shown}.substring(…)")
                } else {
                    String::new()
                };
                return Err(self.problem(
                    expr,
                    format!(
                        "{shown} is {other} here; only lists, maps and json take an index{hint}"
                    ),
                ));
            }
        };
        if !b_type.fits(&expected) || b_type == Type::Null {
            return Err(self.type_mismatch(
                expr,
                b,
                &b_type,
                &expected.to_string(),
                Some(&expected),
            ));
        }
        if let Op::Const(key) = &b_op
            && let Some(name) = key.as_text()
        {
            self.check_column(a, name);
        }
        let index = if is_optional(expr) { Op::OptionalIndex } else { Op::Index };
        Ok((index(Box::new((a_op, b_op))), result))
    }

    fn membership(&mut self, expr: &IdedExpr, a: &IdedExpr, b: &IdedExpr) -> Checked {
        let (a_op, a_type) = self.check(a)?;
        let (b_op, b_type) = self.check(b)?;
        let element = match &b_type {
            Type::Dyn => Type::Dyn,
            Type::List(element) => (**element).clone(),
            Type::Map(_) => Type::String,
            other => {
                let shown = show(&b.expr);
                let hint = if *other == Type::String {
                    format!(": use {shown}.contains({})", show(&a.expr))
                } else {
                    String::new()
                };
                return Err(self.problem(
                    b,
                    format!("{shown} is {other} here and `in` needs a list or a map{hint}"),
                ));
            }
        };
        if !a_type.is_comparable(&element) {
            return Err(self.type_mismatch(expr, a, &a_type, &element.to_string(), Some(&element)));
        }
        Ok((Op::In(Box::new((a_op, b_op))), Type::Bool))
    }

    fn has(&mut self, field: &IdedExpr) -> Checked {
        let Expr::Select(select) = &field.expr else {
            let text = "has() takes a field, for instance has(value.name)";
            return Err(self.problem(field, text));
        };
        let (op, ty) = self.check(&select.operand)?;
        self.field_type(field, &select.operand, &ty, &select.field)?;
        self.check_column(&select.operand, &select.field);
        Ok((Op::Has(Box::new(op), names::intern_or_copy(&select.field)), Type::Bool))
    }

    fn bind(&mut self, variable: &IdedExpr, value: &IdedExpr, body: &IdedExpr) -> Checked {
        let Expr::Ident(name) = &variable.expr else {
            return Err(self.problem(variable, "the first argument is a plain name such as `x`"));
        };
        let (value, ty) = self.check(value)?;
        self.locals.push((name.clone(), ty));
        let body = self.check(body);
        self.locals.pop();
        body.map(|(body, ty)| (Op::Bind(Box::new((value, body))), ty))
    }

    fn loop_(
        &mut self,
        kind: Loop,
        range: &IdedExpr,
        variable: &IdedExpr,
        condition: Option<&IdedExpr>,
        yields: Option<&IdedExpr>,
    ) -> Checked {
        let (range_op, range_type) = self.check(range)?;
        let element = match &range_type {
            Type::Dyn => Type::Dyn,
            Type::List(element) => (**element).clone(),
            Type::Map(_) => Type::String,
            other => {
                let shown = show(&range.expr);
                return Err(self.problem(
                    range,
                    format!(
                        "{shown} is {other} here and has no elements: a list or a map is needed"
                    ),
                ));
            }
        };
        let Expr::Ident(name) = &variable.expr else {
            let text = "the first argument names the element: a plain name such as `x`";
            return Err(self.problem(variable, text));
        };
        self.locals.push((name.clone(), element.clone()));
        let body = self.loop_body(condition, yields);
        self.locals.pop();
        let (condition, yields) = body?;
        let (yields, yield_type) = yields.map_or((None, None), |(op, ty)| (Some(op), Some(ty)));
        let result = match kind {
            Loop::All | Loop::Exists | Loop::ExistsOne => Type::Bool,
            Loop::SortBy
                if yield_type.as_ref().is_some_and(|ty| !Param::Ordered.accepts(ty, ty)) =>
            {
                return Err(self.problem(
                    variable,
                    "the sort key has no order: use a number, a string or a time",
                ));
            }
            Loop::Filter | Loop::SortBy => Type::list(element),
            Loop::Map => Type::list(yield_type.unwrap_or(Type::Dyn)),
        };
        let parts = LoopParts { range: range_op, condition, yields };
        Ok((Op::Loop { kind, parts: Box::new(parts) }, result))
    }

    #[expect(clippy::type_complexity, reason = "two optional parts, each checked")]
    fn loop_body(
        &mut self,
        condition: Option<&IdedExpr>,
        yields: Option<&IdedExpr>,
    ) -> Result<(Option<Op>, Option<(Op, Type)>), Problem> {
        let condition = condition.map(|c| self.condition(c)).transpose()?;
        let yields = yields.map(|y| self.check(y)).transpose()?;
        Ok((condition, yields))
    }

    /// `x is T here; expr needs U: use …`
    fn type_mismatch(
        &self,
        expr: &IdedExpr,
        side: &IdedExpr,
        ty: &Type,
        needs: &str,
        expected: Option<&Type>,
    ) -> Problem {
        let shown = show(&side.expr);
        let hint = expected
            .and_then(|expected| convert(&shown, ty, expected))
            .map_or(String::new(), |hint| format!(": use {hint}"));
        let whole = show(&expr.expr);
        self.problem(side, format!("{shown} is {ty} here; `{whole}` needs {needs}{hint}"))
    }

    /// Reports incompatible operand types.
    fn operand_mismatch(
        &self,
        expr: &IdedExpr,
        (a, a_type): (&IdedExpr, &Type),
        (b, b_type): (&IdedExpr, &Type),
        reason: &str,
    ) -> Problem {
        let whole = show(&expr.expr);
        // Prefer the type of a literal. Between two variables, prefer converting to a string.
        let convert_a = !is_literal(a) && (is_literal(b) || *b_type == Type::String);
        let (side, ty, other, expected) =
            if convert_a { (a, a_type, b, b_type) } else { (b, b_type, a, a_type) };
        let shown = show(&side.expr);
        let other_shown = show(&other.expr);
        let Some(hint) = convert(&shown, ty, expected) else {
            let reason = if reason.is_empty() { "they do not go together" } else { reason };
            return self.problem(
                side,
                format!("in `{whole}`, {shown} is {ty} and {other_shown} is {expected}: {reason}"),
            );
        };
        let operator = operator(&expr.expr);
        let fixed = if convert_a {
            format!("{hint} {operator} {other_shown}")
        } else {
            format!("{other_shown} {operator} {hint}")
        };
        self.problem(side, format!("{shown} is {ty} here; `{whole}` needs {expected}: use {fixed}"))
    }
}

fn is_same_literal(a: &Op, b: &Op) -> bool {
    matches!((a, b), (Op::Const(a), Op::Const(b)) if a == b)
}

fn operator(expr: &Expr) -> &str {
    match expr {
        Expr::Call(call) => call.func_name.trim_matches('_'),
        _ => "",
    }
}

fn is_literal(expr: &IdedExpr) -> bool {
    matches!(expr.expr, Expr::Literal(_))
}

/// Suggests a conversion of `shown` to `expected`, if one exists.
pub(crate) fn convert(shown: &str, ty: &Type, expected: &Type) -> Option<String> {
    let function = match (ty, expected) {
        (Type::String | Type::Double | Type::Decimal, Type::Int) => "int",
        (Type::String | Type::Int | Type::Double, Type::Decimal) => "decimal",
        (Type::String | Type::Int | Type::Decimal, Type::Double) => "double",
        // The record timestamp is in milliseconds.
        (Type::Int, Type::Timestamp) if shown == "timestamp" => {
            return Some("timestampMillis(timestamp)".to_owned());
        }
        (Type::String, Type::Timestamp) => "timestamp",
        (Type::String, Type::Duration) => "duration",
        (Type::Timestamp | Type::Duration | Type::Decimal, Type::String) => "string",
        (Type::Int | Type::Double | Type::Bool | Type::Bytes, Type::String) => "string",
        (Type::List(_) | Type::Map(_), Type::String) => "toJson",
        (Type::String, Type::Bool) => "bool",
        (Type::String, Type::Bytes) => "bytes",
        _ => return None,
    };
    Some(format!("{function}({shown})"))
}

/// The leftmost character of `expr`: an operator's node is placed at its sign, not at its first
/// operand.
fn start_of(info: &SourceInfo, expr: &IdedExpr) -> Option<u32> {
    let offset = info.offset_for(expr.id).map(|(start, _)| start);
    let first = match &expr.expr {
        Expr::Call(call) => call.target.as_deref().or_else(|| call.args.first()),
        Expr::Select(select) => Some(&*select.operand),
        _ => None,
    };
    match (offset, first.and_then(|first| start_of(info, first))) {
        (Some(offset), Some(first)) => Some(offset.min(first)),
        (offset, first) => offset.or(first),
    }
}
