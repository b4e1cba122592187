//! Calls with `OVER`, their windows and their frames.

use std::collections::HashMap;

use sql_expr::Expr;
use sql_expr::window::{Bound, Frame, Offset, Units, WindowCall, WindowFunction};
use sql_types::{Datum, Error, Interval, Order, Result, SqlState, Type, text};
use sqlparser::ast::{self, WindowFrameBound, WindowFrameUnits};

use super::aggregate::{constant, distinct_and_order};
use super::call::{aggregate_clause, argument_list, is_star};
use super::coercion::{coerce_implicitly, is_implicit};
use super::duplication::check_copies;
use super::overload::resolve_function;
use super::{CallKind, Context, ExprBinder, Window, did_you_mean, operator, resolve_unknown};
use crate::syntax;

const MAX_NAMED_WINDOWS: usize = 100;

/// A window with the clauses that it inherits from another.
#[derive(Clone, Copy)]
struct Clauses<'a> {
    partition: &'a [ast::Expr],
    order: &'a [ast::OrderByExpr],
    frame: Option<&'a ast::WindowFrame>,
}

/// The windows of a `WINDOW` clause, by name.
#[derive(Default)]
struct NamedWindows<'a>(HashMap<String, Clauses<'a>>);

impl<'a> NamedWindows<'a> {
    fn new(definitions: &'a [ast::NamedWindowDefinition]) -> Result<Self> {
        if definitions.len() > MAX_NAMED_WINDOWS {
            let message = format!("a query can define at most {MAX_NAMED_WINDOWS} windows");
            return Err(Error::new(SqlState::ProgramLimitExceeded, message));
        }
        let mut windows = Self::default();
        for ast::NamedWindowDefinition(identifier, definition) in definitions {
            let clauses = match definition {
                ast::NamedWindowExpr::NamedWindow(other) => windows.get(other)?,
                ast::NamedWindowExpr::WindowSpec(spec) => windows.extend(spec)?,
            };
            let name = syntax::fold(identifier);
            if windows.0.contains_key(&name) {
                let error = invalid(format!("window \"{name}\" is already defined"));
                return Err(error.at(syntax::start(identifier.span)));
            }
            windows.0.insert(name, clauses);
        }
        Ok(windows)
    }

    fn get(&self, identifier: &ast::Ident) -> Result<Clauses<'a>> {
        let name = syntax::fold(identifier);
        self.0.get(&name).copied().ok_or_else(|| {
            let message = format!("window \"{name}\" does not exist");
            let error = Error::new(SqlState::UndefinedObject, message);
            did_you_mean(error, &name, self.0.keys()).at(syntax::start(identifier.span))
        })
    }

    fn extend(&self, spec: &'a ast::WindowSpec) -> Result<Clauses<'a>> {
        let frame = spec.window_frame.as_ref();
        let own = Clauses { partition: &spec.partition_by, order: &spec.order_by, frame };
        let Some(identifier) = &spec.window_name else { return Ok(own) };
        let base = self.get(identifier)?;
        let clause = if !own.partition.is_empty() {
            "PARTITION BY"
        } else if !own.order.is_empty() && !base.order.is_empty() {
            "ORDER BY"
        } else if base.frame.is_some() {
            "the frame"
        } else {
            let order = if own.order.is_empty() { base.order } else { own.order };
            return Ok(Clauses { partition: base.partition, order, frame });
        };
        let message =
            format!("cannot override {clause} of window \"{}\"", syntax::fold(identifier));
        Err(invalid(message).at(syntax::start(identifier.span)))
    }
}

/// Checks the references among the definitions of a `WINDOW` clause, even those that no call uses.
pub(crate) fn check_named_windows(definitions: &[ast::NamedWindowDefinition]) -> Result<()> {
    NamedWindows::new(definitions).map(drop)
}

fn invalid(message: impl Into<String>) -> Error {
    Error::new(SqlState::WindowingError, message)
}

impl ExprBinder<'_> {
    pub(super) fn window_call(
        &mut self,
        name: &str,
        kind: CallKind,
        call: &ast::Function,
        over: &ast::WindowType,
    ) -> Result<Expr> {
        if self.is_in_named_window {
            return Err(invalid("window functions are not allowed in window definitions"));
        }
        self.scope.begin_call(CallKind::Window)?;
        let (function, ty) = self.window_function(name, kind, call)?;
        let (mut window, frame) = self.over(over)?;
        window.location = syntax::name_location(&call.name);
        self.scope.window(WindowCall { function, frame, ty }, window)
    }

    fn window_function(
        &mut self,
        name: &str,
        kind: CallKind,
        call: &ast::Function,
    ) -> Result<(WindowFunction, Type)> {
        let (is_distinct, keys) = distinct_and_order(call);
        let has_order = !keys.is_empty() || !call.within_group.is_empty();
        if let Some(clause) = aggregate_clause(call)
            && (is_distinct || has_order || kind == CallKind::Window)
        {
            let feature = format!("{clause} in this call with OVER");
            return Err(Error::unsupported(feature, "use an aggregate with GROUP BY"));
        }
        if kind == CallKind::Aggregate {
            let aggregate = self.aggregate_call(name, call)?;
            let ty = aggregate.ty.clone();
            return Ok((WindowFunction::Aggregate(aggregate), ty));
        }
        let args = match argument_list(call) {
            args if is_star(args) => Vec::new(),
            args => self.arguments(name, args)?,
        };
        let resolved = resolve_function(name, &args)?;
        let args = resolved.coerce(args, self.context())?;
        Ok((WindowFunction::Builtin { function: resolved.function, args }, resolved.ty))
    }

    fn over(&mut self, over: &ast::WindowType) -> Result<(Window, Frame)> {
        if let ast::WindowType::WindowSpec(spec) = over
            && spec.window_name.is_none()
        {
            return self.window(NamedWindows::default().extend(spec)?);
        }
        let definitions = self.scope.named_windows().to_vec();
        let windows = NamedWindows::new(&definitions)?;
        let clauses = match over {
            ast::WindowType::NamedWindow(name) => windows.get(name)?,
            ast::WindowType::WindowSpec(spec) => windows.extend(spec)?,
        };
        self.is_in_named_window = true;
        let result = self.window(clauses);
        self.is_in_named_window = false;
        let (window, frame) = result?;
        for key in window.partition.iter().chain(window.order.iter().map(|(key, _)| key)) {
            check_copies(key, 2, "a named window")?;
        }
        Ok((window, frame))
    }

    fn window(&mut self, clauses: Clauses<'_>) -> Result<(Window, Frame)> {
        let partition =
            self.bind_all(clauses.partition)?.into_iter().map(resolve_unknown).collect();
        let mut order = self.sort_keys(clauses.order)?;
        let frame = match clauses.frame {
            Some(frame) => self.frame(frame, &mut order)?,
            None => Frame {
                units: Units::Range,
                start: Bound::UnboundedPreceding,
                end: Bound::CurrentRow,
            },
        };
        Ok((Window { partition, order, location: None }, frame))
    }

    fn frame(&mut self, frame: &ast::WindowFrame, order: &mut [(Expr, Order)]) -> Result<Frame> {
        let start = &frame.start_bound;
        let end = frame.end_bound.as_ref().unwrap_or(&WindowFrameBound::CurrentRow);
        check_bounds(start, end)?;
        let units = match frame.units {
            WindowFrameUnits::Rows => Units::Rows,
            WindowFrameUnits::Range => Units::Range,
            WindowFrameUnits::Groups if order.is_empty() => {
                return Err(invalid("GROUPS requires ORDER BY"));
            }
            WindowFrameUnits::Groups => Units::Groups,
        };
        let mut range = None;
        if units == Units::Range && (offset_of(start).is_some() || offset_of(end).is_some()) {
            let [(key, order)] = order else {
                return Err(invalid("RANGE with an offset requires exactly one ORDER BY column"));
            };
            let range_key = RangeKey::new(key, *order, self.context())?;
            key.clone_from(&range_key.widened);
            range = Some(range_key);
        }
        let start = self.bound(start, range.as_ref())?;
        let end = self.bound(end, range.as_ref())?;
        Ok(Frame { units, start, end })
    }

    fn bound(&mut self, bound: &WindowFrameBound, range: Option<&RangeKey>) -> Result<Bound> {
        let is_following = matches!(bound, WindowFrameBound::Following(_));
        let Some(expr) = offset_of(bound) else {
            return Ok(match bound {
                WindowFrameBound::CurrentRow => Bound::CurrentRow,
                WindowFrameBound::Preceding(_) => Bound::UnboundedPreceding,
                WindowFrameBound::Following(_) => Bound::UnboundedFollowing,
            });
        };
        let offset = match range {
            Some(range) => {
                let offset = self.bind(expr)?;
                range.boundary(offset, is_following, self.context()).map(Offset::Range)
            }
            None => {
                let count = self.bind_as(expr, &Type::Int8, "a frame offset")?;
                offset_value(&count, self.context())
                    .and_then(|count| count.as_int8())
                    .map(|count| Offset::Count(count.unsigned_abs()))
            }
        };
        let offset = offset.map_err(|error| error.at(syntax::location(expr)))?;
        Ok(if is_following { Bound::Following(offset) } else { Bound::Preceding(offset) })
    }
}

fn offset_of(bound: &WindowFrameBound) -> Option<&ast::Expr> {
    let (WindowFrameBound::Preceding(offset) | WindowFrameBound::Following(offset)) = bound else {
        return None;
    };
    match offset.as_deref()? {
        // `sqlparser` wraps an offset that starts with a string, whose type is still unknown.
        ast::Expr::Interval(interval) if interval.leading_field.is_none() => Some(&*interval.value),
        other => Some(other),
    }
}

fn check_bounds(start: &WindowFrameBound, end: &WindowFrameBound) -> Result<()> {
    use WindowFrameBound::{CurrentRow, Following, Preceding};
    match (start, end) {
        (Following(None), _) => Err(invalid("frame start cannot be UNBOUNDED FOLLOWING")),
        (_, Preceding(None)) => Err(invalid("frame end cannot be UNBOUNDED PRECEDING")),
        (CurrentRow | Following(_), Preceding(_)) | (Following(_), CurrentRow) => {
            Err(invalid("frame cannot end before it starts"))
        }
        _ => Ok(()),
    }
}

/// Evaluates an offset, which must be a constant that is neither null nor negative.
fn offset_value(offset: &Expr, context: &Context) -> Result<Datum> {
    let value = constant(offset, context).unwrap_or_else(|| {
        Err(Error::new(SqlState::InvalidColumnReference, "frame offset must be a constant"))
    })?;
    let (is_valid, is_finite) = match &value {
        // The value of a parameter is not known yet, and does not affect the types.
        Datum::Null if context.is_describing() => {
            return text::parse("0", &offset.ty, context.zone());
        }
        Datum::Null => {
            return Err(Error::new(SqlState::NullValueNotAllowed, "frame offset must not be null"));
        }
        Datum::Float8(value) => (*value >= 0.0, value.is_finite()),
        Datum::Numeric(value) => (!value.is_negative() && !value.is_nan(), value.is_finite()),
        Datum::Interval(value) => (value.span() >= 0, true),
        other => (other.as_integer()? >= 0, true),
    };
    if !is_valid {
        let message = "frame offset must not be negative or NaN";
        return Err(Error::new(SqlState::InvalidPrecedingOrFollowingSize, message));
    }
    if !is_finite {
        return Err(Error::unsupported("an infinite frame offset", "use UNBOUNDED"));
    }
    Ok(value)
}

/// The sort key of a `RANGE` frame with an offset.
struct RangeKey {
    /// The key in a type with the same order, in which adding an offset cannot overflow or wrap.
    widened: Expr,
    original: Type,
    offset_type: Type,
    order: Order,
}

impl RangeKey {
    fn new(key: &Expr, order: Order, context: &Context) -> Result<Self> {
        let (widened, offset_type) = match &key.ty {
            Type::Int2 | Type::Int4 | Type::Int8 => (Type::Numeric, Type::Int8),
            Type::Numeric => (Type::Numeric, Type::Numeric),
            Type::Float4 | Type::Float8 => (Type::Float8, Type::Float8),
            Type::Date | Type::Timestamp => (Type::Timestamp, Type::Interval),
            Type::TimestampTz => (Type::TimestampTz, Type::Interval),
            Type::Time | Type::Interval => (Type::Interval, Type::Interval),
            other => {
                let feature = format!("RANGE with an offset for type {other}");
                return Err(Error::unsupported(feature, "use ROWS or GROUPS"));
            }
        };
        check_copies(key, 3, "RANGE")?;
        let widened = coerce_implicitly(key.clone(), &widened, context)?;
        Ok(Self { widened, original: key.ty.clone(), offset_type, order })
    }

    /// Returns the value of the key at the boundary of the current row's frame.
    fn boundary(&self, offset: Expr, is_following: bool, context: &Context) -> Result<Expr> {
        if !is_implicit(&offset.ty, &self.offset_type) {
            let feature =
                format!("RANGE for type {} with an offset of type {}", self.original, offset.ty);
            return Err(Error::unsupported(
                feature,
                format!("cast the offset to {}", self.offset_type),
            ));
        }
        let mut offset = coerce_implicitly(offset, &self.offset_type, context)?;
        if self.original == Type::Time
            && let Some(Ok(Datum::Interval(interval))) = constant(&offset, context)
        {
            // As when an interval is added to a time, its months and days have no effect.
            offset = Expr::literal(Interval::from_micros(interval.micros), Type::Interval);
        }
        let offset = Expr::literal(offset_value(&offset, context)?, offset.ty);
        let symbol = if is_following == self.order.is_descending { "-" } else { "+" };
        operator(symbol, self.widened.clone(), offset, context)
    }
}
