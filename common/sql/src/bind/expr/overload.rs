//! Chooses among the overloads of a function or an operator.

use sql_expr::{Expr, ExprKind, Function, Param, Table};
use sql_types::{Error, Field, Result, SqlState, Type};

use super::coercion::{
    Category, array_type, coerce_implicitly, common_type, element_type, is_implicit, is_preferred,
};
use super::{Context, hints};

/// A call whose overload is sought.
#[derive(Clone, Copy)]
pub(super) struct Request<'a> {
    pub(super) name: &'a str,
    pub(super) args: &'a [Type],
    pub(super) is_operator: bool,
}

/// A built-in overload, with the types that its polymorphic parameters have in one call.
pub(super) struct Resolved {
    pub(super) function: &'static Function,
    pub(super) params: Vec<Type>,
    /// The named result columns of a set-returning function.
    pub(super) columns: Vec<Field>,
    pub(super) ty: Type,
}

impl Resolved {
    pub(super) fn coerce(&self, args: Vec<Expr>, context: &Context) -> Result<Vec<Expr>> {
        if self.function.needs_session && !context.has_environment() {
            return Err(hints::needs_session(self.function.name));
        }
        coerce_all(args, &self.params, context)
    }

    /// Returns the call of a scalar function.
    pub(super) fn call(&self, args: Vec<Expr>, context: &Context) -> Result<Expr> {
        let kind = ExprKind::Call { function: self.function, args: self.coerce(args, context)? };
        Ok(Expr::new(kind, self.ty.clone()))
    }
}

pub(super) fn types_of(args: &[Expr]) -> Vec<Type> {
    args.iter().map(|arg| arg.ty.clone()).collect()
}

pub(super) fn coerce_all(args: Vec<Expr>, params: &[Type], context: &Context) -> Result<Vec<Expr>> {
    args.into_iter().zip(params).map(|(arg, ty)| coerce_implicitly(arg, ty, context)).collect()
}

/// Resolves a call of the built-in function `name`.
pub(super) fn resolve_function(name: &str, args: &[Expr]) -> Result<Resolved> {
    Request { name, args: &types_of(args), is_operator: false }.resolve()
}

impl Request<'_> {
    pub(super) fn resolve(self) -> Result<Resolved> {
        self.check_supported()?;
        let mut overloads = Table::get().overloads(self.name);
        // An overload for a vector must not make a call with an untyped literal ambiguous.
        overloads.retain(|function| match function.params.first() {
            Some(Param::Exact(ty)) if ty.vector_element().is_some() => {
                self.args.first() == Some(ty)
            }
            _ => true,
        });
        // An overload with a fixed number of parameters hides a variadic one with the same types.
        overloads.sort_by_key(|function| function.is_variadic);
        let mut functions = Vec::new();
        let mut signatures = Vec::new();
        for &function in &overloads {
            let mut params = function.params.clone();
            if function.is_variadic
                && let Some(last) = function.params.last()
            {
                params.resize(params.len().max(self.args.len()), last.clone());
            }
            if !signatures.contains(&params) {
                functions.push(function);
                signatures.push(params);
            }
        }
        let index =
            self.choose(&signatures).map_err(|error| self.with_overloads(error, &overloads))?;
        if self.fits_unsupported_type() {
            return Err(self.failure(SqlState::AmbiguousFunction, "is not unique"));
        }
        let function = functions[index];
        let variables = Variables::infer(&signatures[index], self.args).unwrap_or_default();
        let mut params = Vec::new();
        for (param, arg) in signatures[index].iter().zip(self.args) {
            params.push(match (param, arg) {
                (Param::Any, Type::Unknown) => Type::Text,
                (Param::Any, _) => arg.clone(),
                _ => variables.substitute(param)?,
            });
        }
        let mut columns = Vec::new();
        for (name, param) in &function.columns {
            columns.push(Field::new(*name, variables.substitute(param)?));
        }
        let ty = match columns.as_slice() {
            [] => variables.substitute(&function.returns)?,
            [only] => only.ty.clone(),
            several => Type::Record(several.into()),
        };
        Ok(Resolved { function, params, columns, ty })
    }

    /// Rejects a call that only makes sense for a type that we lack.
    fn check_supported(self) -> Result<()> {
        match (self.name, self.args) {
            ("timezone", [_, Type::Time]) => {
                Err(Error::unsupported("a time with a time zone", "add a date to the time first"))
            }
            ("get_bit" | "set_bit", [Type::Unknown, Type::Int4, ..]) => {
                Err(Error::unsupported("a bit string", "cast the first argument to bytea"))
            }
            ("@>", [Type::Unknown, element]) | ("<@", [element, Type::Unknown])
                if !matches!(element, Type::Unknown | Type::Jsonb | Type::Array(_)) =>
            {
                Err(Error::unsupported("a range", "use BETWEEN, or = ANY for an array"))
            }
            _ => Ok(()),
        }
    }

    /// Returns whether untyped literals also fit an overload that PostgreSQL has and we lack,
    /// such as one for `json`. The call is ambiguous, so adding it cannot change a statement.
    fn fits_unsupported_type(self) -> bool {
        use Type::{Int2, Unknown};
        matches!(
            (self.name, self.args),
            ("->" | "->>" | "#>" | "#>>", [Unknown, _])
                | ("?|" | "&&", [Unknown, Unknown])
                | ("age" | "bit_count" | "trunc" | "unnest", [Unknown])
                | ("get_bit" | "set_bit", [Unknown, Unknown | Int2, ..])
        )
    }

    /// Returns the index of the best signature.
    pub(super) fn choose(self, signatures: &[Vec<Param>]) -> Result<usize> {
        let mut candidates: Vec<Candidate<'_>> = signatures
            .iter()
            .enumerate()
            .filter(|(_, params)| accepts(params, self.args))
            .map(|(index, params)| Candidate { index, params })
            .collect();
        if candidates.is_empty() {
            return Err(self.failure(SqlState::UndefinedFunction, "does not exist"));
        }
        let assumed = self.assume_known_type();
        let exact_args = match &assumed {
            Some(assumed) if self.is_operator => assumed.as_slice(),
            _ => self.args,
        };
        let mut remaining = candidates.iter();
        if let Some(exact) = remaining.find(|it| it.count(exact_args, is_same) == exact_args.len())
        {
            return Ok(exact.index);
        }
        keep_best(&mut candidates, |candidate| candidate.count(self.args, is_same));
        keep_best(&mut candidates, |candidate| candidate.count(self.args, is_same_or_preferred));
        self.narrow_by_unknown_categories(&mut candidates);
        if candidates.len() > 1
            && let Some(assumed) = &assumed
        {
            candidates.retain(|candidate| accepts(candidate.params, assumed));
        }
        match candidates.as_slice() {
            [only] => Ok(only.index),
            _ => Err(self.failure(SqlState::AmbiguousFunction, "is not unique")),
        }
    }

    /// Returns the arguments as if all had the only known type, if there is exactly one.
    fn assume_known_type(self) -> Option<Vec<Type>> {
        let mut known = self.args.iter().filter(|ty| **ty != Type::Unknown);
        let first = known.next()?;
        known.all(|ty| ty == first).then(|| vec![first.clone(); self.args.len()])
    }

    /// Gives each unknown argument the string category if a candidate takes it, or else the only
    /// category that they take. Keeps the candidates that fit, unless that leaves none.
    fn narrow_by_unknown_categories(self, candidates: &mut Vec<Candidate<'_>>) {
        let mut fitting = candidates.clone();
        for (position, _) in self.args.iter().enumerate().filter(|(_, ty)| **ty == Type::Unknown) {
            let classes: Vec<_> = candidates.iter().map(|it| it.class(position)).collect();
            let mut categories = classes.iter().map(|&(category, _)| category);
            let category = if categories.clone().any(|category| category == Category::String) {
                Category::String
            } else {
                match categories.next() {
                    Some(first) if categories.all(|category| category == first) => first,
                    _ => return,
                }
            };
            let required = (category, classes.contains(&(category, true)));
            fitting.retain(|candidate| candidate.class(position) == required);
        }
        if !fitting.is_empty() {
            *candidates = fitting;
        }
    }

    fn failure(self, state: SqlState, problem: &str) -> Error {
        let name = self.name;
        let args: Vec<_> = self.args.iter().map(Type::to_string).collect();
        let message = match args.as_slice() {
            [left, right] if self.is_operator => {
                format!("operator {problem}: {left} {name} {right}")
            }
            [operand] if self.is_operator => format!("operator {problem}: {name} {operand}"),
            _ => format!("function {name}({}) {problem}", args.join(", ")),
        };
        let is_json = self.args.contains(&Type::Json);
        let hint = if is_json { "use jsonb instead of json" } else { "add explicit type casts" };
        Error::new(state, message).with_hint(hint)
    }

    fn with_overloads(self, error: Error, overloads: &[&Function]) -> Error {
        const MAX_LISTED: usize = 6;
        if self.is_operator
            || self.args.contains(&Type::Json)
            || !(1..=MAX_LISTED).contains(&overloads.len())
        {
            return error;
        }
        let signatures: Vec<_> = overloads.iter().map(ToString::to_string).collect();
        error.with_hint(format!("pass or cast the arguments for {}", signatures.join(" or ")))
    }
}

#[derive(Clone, Copy)]
struct Candidate<'a> {
    index: usize,
    params: &'a [Param],
}

impl Candidate<'_> {
    /// Counts the arguments whose parameter has a type for which `test` holds.
    fn count(&self, args: &[Type], test: fn(&Type, &Type) -> bool) -> usize {
        let pairs = self.params.iter().zip(args);
        pairs.filter(|(param, arg)| matches!(param, Param::Exact(ty) if test(ty, arg))).count()
    }

    /// Returns the category of a parameter, and whether its type is preferred.
    fn class(&self, position: usize) -> (Category, bool) {
        match self.params.get(position) {
            Some(Param::Exact(ty)) => (Category::of(ty), is_preferred(ty)),
            _ => (Category::Pseudo, false),
        }
    }
}

fn is_same(param: &Type, arg: &Type) -> bool {
    param == arg
}

fn is_same_or_preferred(param: &Type, arg: &Type) -> bool {
    param == arg || (is_preferred(param) && Category::of(param) == Category::of(arg))
}

fn keep_best(candidates: &mut Vec<Candidate<'_>>, score: impl Fn(&Candidate<'_>) -> usize) {
    let best = candidates.iter().map(&score).max();
    candidates.retain(|candidate| Some(score(candidate)) == best);
}

fn accepts(params: &[Param], args: &[Type]) -> bool {
    params.len() == args.len() && Variables::infer(params, args).is_some()
}

/// The types for which the two families of polymorphic parameters stand in one call.
#[derive(Default)]
struct Variables {
    element: Option<Type>,
    compatible: Option<Type>,
}

impl Variables {
    /// Returns `None` if the parameters cannot take the arguments.
    fn infer(params: &[Param], args: &[Type]) -> Option<Self> {
        let mut elements = Vec::new();
        let mut compatibles = Vec::new();
        for (param, arg) in params.iter().zip(args).filter(|(_, arg)| **arg != Type::Unknown) {
            match param {
                Param::Exact(ty) if !is_implicit(arg, ty) => return None,
                Param::Exact(_) | Param::Any => {}
                Param::AnyElement | Param::AnyNonArray => elements.push(arg),
                Param::AnyArray => elements.push(element_type(arg)?),
                Param::AnyCompatible => compatibles.push(arg),
                Param::AnyCompatibleArray => compatibles.push(element_type(arg)?),
            }
        }
        elements.dedup();
        let has_array = elements.iter().any(|ty| ty.element().is_some());
        if elements.len() > 1 || (has_array && params.contains(&Param::AnyNonArray)) {
            return None;
        }
        let compatible = common_type(&compatibles, "argument").ok()?;
        Some(Self { element: elements.pop().cloned(), compatible: Some(compatible) })
    }

    fn substitute(&self, param: &Param) -> Result<Type> {
        let variable = match param {
            Param::Exact(ty) => return Ok(ty.clone()),
            Param::Any | Param::AnyElement | Param::AnyNonArray | Param::AnyArray => &self.element,
            Param::AnyCompatible | Param::AnyCompatibleArray => &self.compatible,
        };
        let ty = variable.clone().ok_or_else(|| {
            let message = "could not determine polymorphic type because input has type unknown";
            Error::new(SqlState::DatatypeMismatch, message).with_hint("add an explicit type cast")
        })?;
        match param {
            Param::AnyArray | Param::AnyCompatibleArray => array_type(ty),
            _ => Ok(ty),
        }
    }
}
