//! CEL expressions in the connectors' options, evaluated by the `cel` crate.

mod check;
mod json;
mod optional;

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, LazyLock};

use cel::extractors::This;
use cel::{Context, Env, ExecutionError, IdedExpr, Value};
use connect_api::config::{ConfigProblem, Values};
use http_client::Response;
use serde_json::Value as Json;
use serde_json::value::RawValue;

pub(crate) use json::to_cel;

static ENV: LazyLock<Arc<Env>> = LazyLock::new(|| {
    let mut env = Env::stdlib();
    // Only a conflict with the standard library could fail this, which a test excludes.
    let _ = env.add_extension(cel::extensions::strings);
    Arc::new(env)
});

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Variable {
    Status,
    Headers,
    Body,
    Records,
    Record,
    Offset,
    NextLink,
}

impl Variable {
    pub(crate) const RESPONSE: [Variable; 3] = [Self::Status, Self::Headers, Self::Body];

    fn name(self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::Headers => "headers",
            Self::Body => "body",
            Self::Records => "records",
            Self::Record => "record",
            Self::Offset => "offset",
            Self::NextLink => "nextLink",
        }
    }
}

/// Errors quote no value of a response.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EvalError {
    #[error("cannot evaluate {key}: {reason}")]
    Failed { key: &'static str, reason: String },
    #[error("{key} must return {expected}")]
    Type { key: &'static str, expected: &'static str },
    #[error("the response is nested too deeply for an expression")]
    TooDeep,
}

pub(crate) struct Expression {
    key: &'static str,
    source: String,
    root: IdedExpr,
    variables: BTreeSet<Variable>,
}

impl Expression {
    /// Compiles the value of `key`, if it is set.
    pub(crate) fn read(
        values: &Values,
        key: &'static str,
        variables: &[Variable],
    ) -> Result<Option<Self>, ConfigProblem> {
        let compiled = values.text(key).map(|source| Self::compile(key, source, variables));
        compiled.transpose().map_err(|error| ConfigProblem::invalid(key, error))
    }

    fn compile(
        key: &'static str,
        source: &str,
        variables: &[Variable],
    ) -> Result<Self, check::CompileError> {
        let (root, variables) = check::compile(&ENV, source, variables)?;
        Ok(Self { key, source: source.to_owned(), root, variables })
    }

    pub(crate) fn uses(&self, variable: Variable) -> bool {
        self.variables.contains(&variable)
    }

    pub(crate) fn evaluate(&self, scope: &Scope) -> Result<Json, EvalError> {
        let value = scope.context.resolve(&self.root);
        let value =
            value.map_err(|it| EvalError::Failed { key: self.key, reason: self.reason(it) })?;
        json::from_cel(&value).ok_or_else(|| self.wrong_type("a JSON value"))
    }

    pub(crate) fn holds(&self, scope: &Scope) -> Result<bool, EvalError> {
        self.evaluate(scope)?.as_bool().ok_or_else(|| self.wrong_type("a boolean"))
    }

    pub(crate) fn wrong_type(&self, expected: &'static str) -> EvalError {
        EvalError::Type { key: self.key, expected }
    }

    /// Describes an error. Most of the library's messages quote the operands.
    fn reason(&self, error: ExecutionError) -> String {
        match error {
            ExecutionError::NoSuchKey(name) if self.source.contains(name.as_str()) => {
                format!("the field `{name}` is missing; write `.?{name}` if it is optional")
            }
            ExecutionError::NoSuchKey(_) => "a field is missing".to_owned(),
            ExecutionError::IndexOutOfBounds(_) => "a list has no such index".to_owned(),
            ExecutionError::FunctionError { function, .. } => format!("{function}() failed"),
            ExecutionError::NoSuchOverload(_) | ExecutionError::UndeclaredReference(_) => {
                error.to_string()
            }
            _ => "an operand has the wrong type or is out of range".to_owned(),
        }
    }
}

/// The values of variables.
pub(crate) struct Scope {
    context: Context<'static, 'static>,
    used: BTreeSet<Variable>,
}

impl Scope {
    pub(crate) fn new<'a>(expressions: impl IntoIterator<Item = &'a Expression>) -> Self {
        let mut context = Context::with_env(Arc::clone(&ENV));
        // As for the extension, a test excludes a conflict.
        let _ =
            context.add_function("first", |This(list): This<Value>| element(&list, <[_]>::first));
        let _ = context.add_function("last", |This(list): This<Value>| element(&list, <[_]>::last));
        optional::add_functions(&mut context);
        let used = expressions.into_iter().flat_map(|it| &it.variables).copied().collect();
        Self { context, used }
    }

    /// Sets a variable. Its value is built only if an expression uses it.
    pub(crate) fn bind(
        &mut self,
        variable: Variable,
        value: impl FnOnce() -> Result<Value, EvalError>,
    ) -> Result<(), EvalError> {
        if self.used.contains(&variable) {
            self.context.add_variable_from_value(variable.name(), value()?);
        }
        Ok(())
    }

    /// Sets [`Variable::RESPONSE`]. A body that is not JSON is a string.
    pub(crate) fn bind_response(&mut self, response: &Response) -> Result<(), EvalError> {
        self.bind(Variable::Status, || Ok(Value::Int(response.status.as_u16().into())))?;
        self.bind(Variable::Headers, || {
            let entries = response.headers.iter().map(|(name, value)| {
                (name.to_string(), String::from_utf8_lossy(value.as_bytes()).into_owned())
            });
            Ok(entries.collect::<HashMap<_, _>>().into())
        })?;
        self.bind(Variable::Body, || match serde_json::from_slice::<&RawValue>(&response.body) {
            Ok(json) => to_cel(json),
            Err(_) => Ok(String::from_utf8_lossy(&response.body).into_owned().into()),
        })
    }
}

/// Returns null for an empty list, as in Streams.
fn element(list: &Value, select: fn(&[Value]) -> Option<&Value>) -> Result<Value, ExecutionError> {
    match list {
        Value::List(items) => Ok(select(items).cloned().unwrap_or(Value::Null)),
        other => Err(ExecutionError::unsupported_target_type(other.clone())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn evaluate(source: &str) -> Result<String, String> {
        let body = r#"{"a": [{"n": 1}, {"n": 123456789012345678901}], "b": "s3cret", "c": []}"#;
        let expression = Expression::compile("key", source, &[Variable::Body]);
        let expression = expression.map_err(|error| error.to_string())?;
        let mut scope = Scope::new([&expression]);
        scope.bind(Variable::Body, || to_cel(serde_json::from_str(body).unwrap())).unwrap();
        expression.evaluate(&scope).map(|it| it.to_string()).map_err(|error| error.to_string())
    }

    #[test]
    fn evaluates_to_json() {
        for (source, expected) in [
            ("body.a.first().n + 1", "2"),
            ("body.a.last().n", r#""123456789012345678901""#),
            ("body.c.last().?n", "null"),
            ("[body.?b.?n, body.c.?n, body.b[?0], body.?a[?0].?n]", "[null,null,null,1]"),
            ("[{'n': null}.?n[0], body.?a[0].n]", "[null,1]"),
            ("body.?x.y.or(body.?b)", r#""s3cret""#),
            ("body.a.map(it, type(it.n) == int)", "[true,false]"),
            ("{'z': 1.5, 'y': 'a,b'.split(',')}", r#"{"y":["a","b"],"z":1.5}"#),
            (&format!("{}1", "1+".repeat(check::MAX_DEPTH - 1)), &check::MAX_DEPTH.to_string()),
        ] {
            assert_eq!(evaluate(source).as_deref(), Ok(expected), "{source}");
        }
    }

    #[test]
    fn errors_name_the_cause_without_quoting_the_response() {
        for (source, expected) in [
            ("body.", "syntax error"),
            ("bdy.a", "unknown variable `bdy`; use body"),
            ("body.next", "write `.?next`"),
            ("body[body.b]", "a field is missing"),
            ("int(body.b)", "int() failed"),
            ("body.b - 1", "wrong type"),
            ("body.a.all(x, body.a.all(y, body.a.all(z, true)))", "loops"),
            (&format!("{}1", "1+".repeat(500)), "nested too deeply"),
            (&format!("{}1", "(".repeat(1_000)), "nested too deeply"),
            (&" ".repeat(9_999), "exceeds"),
        ] {
            let error = evaluate(source).unwrap_err();
            assert!(error.contains(expected) && !error.contains("s3cret"), "{source}: {error}");
        }
    }
}
