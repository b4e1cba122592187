//! Conversions between types, and the choice of a type for several values.

use sql_expr::cast::{self, CastContext};
use sql_expr::{Expr, ExprKind};
use sql_types::{Datum, Error, Field, Modifier, Result, SqlState, Type, text};

use super::Context;

/// A group of types among which implicit conversions are considered: `pg_type.typcategory`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Category {
    Array,
    Boolean,
    DateTime,
    Internal,
    Number,
    /// Records and polymorphic parameters.
    Pseudo,
    String,
    Timespan,
    Unknown,
    Other,
}

impl Category {
    pub(super) fn of(ty: &Type) -> Self {
        match ty {
            Type::Unknown => Self::Unknown,
            Type::Bool => Self::Boolean,
            Type::Int2 | Type::Int4 | Type::Int8 => Self::Number,
            Type::Float4 | Type::Float8 | Type::Numeric => Self::Number,
            Type::Oid | Type::Reg(_) => Self::Number,
            Type::Text | Type::Varchar | Type::Char | Type::Name => Self::String,
            Type::Date | Type::Time | Type::Timestamp | Type::TimestampTz => Self::DateTime,
            Type::Interval => Self::Timespan,
            Type::Bytea | Type::Uuid | Type::Jsonb | Type::Json => Self::Other,
            Type::InternalChar => Self::Internal,
            Type::Array(_) | Type::Int2Vector | Type::OidVector => Self::Array,
            Type::Record(_) => Self::Pseudo,
        }
    }
}

/// Returns whether a type is preferred within its category.
pub(super) fn is_preferred(ty: &Type) -> bool {
    matches!(
        ty,
        Type::Bool | Type::Float8 | Type::Oid | Type::Text | Type::TimestampTz | Type::Interval
    )
}

pub(super) fn can_coerce(from: &Type, to: &Type, allowed: CastContext) -> bool {
    cast::context(from, to).is_some_and(|required| required <= allowed)
}

pub(super) fn is_implicit(from: &Type, to: &Type) -> bool {
    can_coerce(from, to, CastContext::Implicit)
}

/// Converts `value` to `ty`. An unknown literal is parsed now, so that a bad one fails in planning.
pub(crate) fn coerce(
    value: Expr,
    ty: &Type,
    allowed: CastContext,
    context: &Context,
) -> Result<Expr> {
    convert(value, ty, None, allowed, context)
}

pub(super) fn coerce_implicitly(value: Expr, ty: &Type, context: &Context) -> Result<Expr> {
    coerce(value, ty, CastContext::Implicit, context)
}

/// Converts `value` as an assignment to a column does.
pub(crate) fn coerce_to_field(value: Expr, field: &Field, context: &Context) -> Result<Expr> {
    let Field { name, ty, modifier } = field;
    if !can_coerce(&value.ty, ty, CastContext::Assignment) {
        let message =
            format!("column \"{name}\" is of type {ty} but expression is of type {}", value.ty);
        return Err(Error::new(SqlState::DatatypeMismatch, message).with_hint("add a cast"));
    }
    convert(value, ty, *modifier, CastContext::Assignment, context)
}

/// Converts the argument of a construct that requires one type, such as `WHERE`.
pub(super) fn coerce_argument(
    value: Expr,
    ty: &Type,
    construct: &str,
    context: &Context,
) -> Result<Expr> {
    if !can_coerce(&value.ty, ty, CastContext::Assignment) {
        let message = format!("argument of {construct} must be type {ty}, not type {}", value.ty);
        return Err(Error::new(SqlState::DatatypeMismatch, message));
    }
    coerce(value, ty, CastContext::Assignment, context)
}

pub(super) fn convert(
    mut value: Expr,
    ty: &Type,
    modifier: Option<Modifier>,
    allowed: CastContext,
    context: &Context,
) -> Result<Expr> {
    if value.ty == Type::Unknown {
        value = Expr::literal(parse_unknown(&value, ty, context)?, ty.clone());
    }
    if value.ty == *ty && modifier.is_none() {
        return Ok(value);
    }
    if !can_coerce(&value.ty, ty, allowed) {
        let message = format!("cannot cast type {} to {ty}", value.ty);
        return Err(Error::new(SqlState::CannotCoerce, message));
    }
    // The flag is set only where it matters, so that `x::text` equals the implicit conversion.
    let has_length = modifier.is_some() || matches!(ty.element().unwrap_or(ty), Type::Record(_));
    let flag_matters = has_length || cast::widens_to_timestamp(&value.ty, ty);
    let is_explicit = flag_matters && allowed == CastContext::Explicit;
    Ok(Expr::new(ExprKind::Cast { value: Box::new(value), modifier, is_explicit }, ty.clone()))
}

fn parse_unknown(literal: &Expr, ty: &Type, context: &Context) -> Result<Datum> {
    match literal.as_literal() {
        Some(Datum::Null) => Ok(Datum::Null),
        Some(value @ Datum::Text(text)) => match ty.element().unwrap_or(ty) {
            Type::Reg(kind) => cast::to_object(value, &Type::Text, ty, *kind, context),
            _ => text::parse(text, ty, context.zone()),
        },
        Some(parameter) => context.infer(parameter, ty).map(|()| Datum::Null),
        None => Err(Error::internal("an expression of unknown type is not a literal")),
    }
}

/// Gives an unknown literal the type `text`.
pub(crate) fn resolve_unknown(mut value: Expr) -> Expr {
    if value.ty == Type::Unknown {
        value.ty = Type::Text;
        if !matches!(value.as_literal(), Some(Datum::Text(_))) {
            // It is null, or a parameter without a value.
            value = Expr::null(Type::Text);
        }
    }
    value
}

/// Chooses the type of `construct`, such as `UNION`, whose inputs have `types`.
pub(crate) fn common_type(types: &[&Type], construct: &str) -> Result<Type> {
    let common = choose_type(types, construct)?;
    types.iter().try_for_each(|ty| check_convertible(ty, &common, construct))?;
    Ok(common)
}

fn choose_type(types: &[&Type], construct: &str) -> Result<Type> {
    let mut known = types.iter().copied().filter(|ty| **ty != Type::Unknown);
    let Some(mut common) = known.next() else { return Ok(Type::Text) };
    for ty in known {
        if Category::of(ty) != Category::of(common) {
            let message = format!("{construct} types {common} and {ty} cannot be matched");
            return Err(Error::new(SqlState::DatatypeMismatch, message));
        }
        if !is_preferred(common) && is_implicit(common, ty) && !is_implicit(ty, common) {
            common = ty;
        }
    }
    Ok(common.clone())
}

fn check_convertible(ty: &Type, common: &Type, construct: &str) -> Result<()> {
    if !is_implicit(ty, common) {
        let message = format!("{construct} could not convert type {ty} to {common}");
        return Err(Error::new(SqlState::CannotCoerce, message));
    }
    Ok(())
}

/// Converts `values` to their [`common_type`], and reports the first one that fails.
pub(crate) fn unify(
    values: Vec<Expr>,
    construct: &str,
    context: &Context,
) -> Result<(Vec<Expr>, Type)> {
    let types: Vec<_> = values.iter().map(|value| &value.ty).collect();
    let ty = choose_type(&types, construct)?;
    let values = values.into_iter().map(|value| {
        check_convertible(&value.ty, &ty, construct)?;
        coerce_implicitly(value, &ty, context)
    });
    Ok((values.collect::<Result<_>>()?, ty))
}

/// Returns the type of the elements of an array, or of a type that converts to one.
pub(super) fn element_type(ty: &Type) -> Option<&Type> {
    ty.element().or(ty.vector_element())
}

/// Returns the type of arrays of `element`.
pub(super) fn array_type(element: Type) -> Result<Type> {
    match element {
        Type::Array(_) => Err(Error::unsupported("a multidimensional array", "use jsonb")),
        element => Ok(element.array()),
    }
}
