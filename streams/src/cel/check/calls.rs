//! Checks calls of built-in functions.

use super::{Checked, Checker};
use crate::Value;
use crate::cel::Problem;
use crate::cel::budget::{deep_size, shallow_size};
use crate::cel::functions::{FUNCTIONS, Function, MACROS, Style};
use crate::cel::op::Op;
use crate::cel::param::Param;
use crate::cel::pattern::Pattern;
use crate::cel::show::show;
use crate::cel::types::Type;
use cel::common::ast::{CallExpr, Expr, IdedExpr, ListExpr, LiteralValue};
use client::suggest::nearest;
use regex::{Regex, RegexBuilder};

/// Memory limit per compiled pattern.
const MAX_PATTERN_BYTES: usize = 1024 * 1024;
const NAMESPACES: [&str; 5] = ["base64", "cel", "lists", "math", "regex"];

impl Checker<'_> {
    /// Returns the namespace of a call such as `math.round(x)`, unless a variable hides it.
    pub(super) fn namespace(&self, call: &CallExpr) -> Option<&'static str> {
        let Expr::Ident(name) = &call.target.as_ref()?.expr else { return None };
        let is_local = self.locals.iter().any(|(local, _)| local == name);
        NAMESPACES.into_iter().find(|namespace| namespace == name && !is_local)
    }

    pub(super) fn function(&mut self, expr: &IdedExpr, call: &CallExpr) -> Checked {
        let (name, target) = match self.namespace(call) {
            Some(namespace) => (format!("{namespace}.{}", call.func_name), None),
            None => (call.func_name.clone(), call.target.as_deref()),
        };
        let overloads: Vec<&Function> = FUNCTIONS.iter().filter(|f| f.name == name).collect();
        if overloads.is_empty() {
            return Err(self.unknown_function(expr, &name));
        }
        let args: Vec<&IdedExpr> = target.into_iter().chain(&call.args).collect();
        // The arguments of a variadic call are those of the overload for a list.
        if matches!(name.as_str(), "math.least" | "math.greatest") && args.len() > 2 {
            let list = IdedExpr { id: expr.id, expr: Expr::List(ListExpr::new(call.args.clone())) };
            return self.function(expr, &CallExpr { args: vec![list], ..call.clone() });
        }
        let style = if target.is_some() { Style::Method } else { Style::Global };
        let found = overloads
            .iter()
            .find(|f| f.accepts(args.len()) && (f.style == style || f.style == Style::Both));
        let Some(function) = found else {
            let usages: Vec<&str> = overloads.iter().map(|f| f.usage).collect();
            return Err(self.problem(expr, format!("write {}", usages.join(" or "))));
        };
        let mut ops = Vec::new();
        let mut types = Vec::new();
        let mut pattern = None;
        for (param, arg) in function.params.iter().zip(args) {
            if matches!(param, Param::Pattern | Param::Separator) {
                pattern = Some(Box::new(Pattern::new(self.pattern(arg, *param)?)));
                continue;
            }
            let (op, ty) = self.check(arg)?;
            let first = types.first().cloned().unwrap_or(Type::Dyn);
            if !param.accepts(&ty, &first) {
                let needs = param.needs(&first);
                return Err(self.type_mismatch(
                    expr,
                    arg,
                    &ty,
                    &needs,
                    param.expected(&first).as_ref(),
                ));
            }
            if let Op::Const(literal) = &op {
                param.check_literal(literal).map_err(|e| self.problem(arg, e.to_string()))?;
            }
            ops.push(op);
            types.push(ty);
        }
        let result = (function.result)(&types);
        self.has_times |= result.is_time();
        self.has_decimals |= result == Type::Decimal;
        let run = |args: Vec<Value>| {
            let args: Vec<&Value> = args.iter().collect();
            (function.run)(&args, pattern.as_deref()).map_err(|e| self.problem(expr, e.to_string()))
        };
        if let [Op::Const(literal)] = ops.as_slice()
            && (result.is_time() || result == Type::Decimal)
        {
            return Ok((Op::Const(run(vec![literal.clone()])?), result));
        }
        sample_arguments(function, &ops).map(run).transpose()?;
        // Only parsers return values that share no elements with their arguments.
        let size = if function.name.starts_with("parse") { deep_size } else { shallow_size };
        Ok((Op::Call { run: function.run, size, args: ops.into(), pattern }, result))
    }

    fn unknown_function(&self, expr: &IdedExpr, name: &str) -> Problem {
        let declared = self.scope.functions().iter().map(|f| (f.name.as_str(), f.usage.as_str()));
        let usages = declared
            .chain(FUNCTIONS.iter().map(|f| (f.name, f.usage)))
            .chain(MACROS.iter().copied());
        let exact = usages
            .clone()
            .find(|(candidate, _)| candidate.rsplit('.').next() == name.rsplit('.').next());
        let suggestion = exact.or_else(|| {
            let suggestion = nearest(name, usages.clone().map(|(candidate, _)| candidate))?;
            usages.clone().find(|(candidate, _)| *candidate == suggestion)
        });
        let text = match (suggestion, exact) {
            (Some((_, usage)), Some(_)) => format!("write {usage}"),
            (Some((suggestion, usage)), None) => {
                format!(
                    "there is no function `{name}`; did you mean `{suggestion}`, as in {usage}?"
                )
            }
            (None, _) => {
                let mut names: Vec<&str> = usages.map(|(candidate, _)| candidate).collect();
                names.dedup();
                format!("there is no function `{name}`, there are {}", names.join(", "))
            }
        };
        self.problem(expr, text)
    }

    fn pattern(&self, arg: &IdedExpr, param: Param) -> Result<Regex, Problem> {
        let Expr::Literal(LiteralValue::String(pattern)) = &arg.expr else {
            let hint = match param {
                Param::Separator => "; for a text that is not literal use splitText()",
                _ => "",
            };
            let text = format!(
                "{} must be a literal regular expression such as r'\\W+', so that it is compiled once{hint}",
                show(&arg.expr)
            );
            return Err(self.problem(arg, text));
        };
        let pattern = match param {
            Param::Separator if is_literal_separator(pattern.inner()) => {
                regex::escape(pattern.inner())
            }
            _ => pattern.inner().to_owned(),
        };
        RegexBuilder::new(&pattern)
            .size_limit(MAX_PATTERN_BYTES)
            .build()
            .map_err(|e| self.problem(arg, format!("the regular expression is not valid: {e}")))
    }
}

/// Returns arguments with which a call fails only if its literal template or pattern is invalid.
fn sample_arguments(function: &Function, args: &[Op]) -> Option<Vec<Value>> {
    let literal_or_empty = |op: &Op| match op {
        Op::Const(literal) => literal.clone(),
        _ => Value::text(""),
    };
    match (function.name, args) {
        // Every verb accepts an int.
        ("format", [Op::Const(template), Op::List(values)]) => {
            Some(vec![template.clone(), Value::list(vec![Value::Int(0); values.len()])])
        }
        (name, _) if name.starts_with("regex.") => {
            Some(args.iter().map(literal_or_empty).collect())
        }
        _ => None,
    }
}

/// Returns whether a separator must be literal: it consists of regex metacharacters and is invalid
/// or matches anything as a regex, such as `.` and `|`.
fn is_literal_separator(separator: &str) -> bool {
    let has_only_metacharacters = separator.chars().all(|c| r".|*+?^$()[]{}\".contains(c));
    has_only_metacharacters && (!separator.contains(['[', '\\']) || Regex::new(separator).is_err())
}
