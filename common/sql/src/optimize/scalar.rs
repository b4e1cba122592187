//! Facts about expressions that rewrites depend on, and the substitution of columns.

use sql_expr::{Comparison, Expr, ExprKind, Function, Quantifier, Volatility, When};
use sql_types::{Datum, Type};

/// The number of parts by which a substitution may enlarge expressions.
const MAX_GROWTH: usize = 256;

/// The depth of an expression that a substitution may build.
const MAX_DEPTH: usize = 64;

/// Functions that are defined for all arguments, apart from the overflow of their result.
const TOTAL_FUNCTIONS: [&str; 24] = [
    "+",
    "-",
    "*",
    "||",
    "->",
    "->>",
    "#>",
    "#>>",
    "@>",
    "<@",
    "?",
    "abs",
    "btrim",
    "greatest",
    "least",
    "left",
    "length",
    "lower",
    "ltrim",
    "now",
    "right",
    "rtrim",
    "starts_with",
    "upper",
];

/// Functions that can only reject the arguments after the first, such as a pattern.
const TOTAL_IN_FIRST: [&str; 13] = [
    "~~",
    "!~~",
    "~~*",
    "!~~*",
    "~",
    "!~",
    "~*",
    "!~*",
    "round",
    "split_part",
    "substr",
    "substring",
    "to_char",
];

/// Functions that can only reject their first argument, which is a unit or a time zone.
const TOTAL_AFTER_FIRST: [&str; 4] = ["date_part", "date_trunc", "extract", "timezone"];

/// Strict functions that return null only for a null argument.
const NON_NULL_FUNCTIONS: [&str; 10] =
    ["+", "-", "*", "/", "%", "||", "abs", "length", "lower", "upper"];

/// Returns whether a query can rely on a filter to keep `expr` from failing.
///
/// Constants are excluded, because folding reports their errors. So is overflow: treating `a + b`
/// as fallible would deny most correlated subqueries a plan with keys.
pub(crate) fn can_fail(expr: &Expr) -> bool {
    expr.any(&mut |part| {
        let is_fallible = match &part.kind {
            ExprKind::Call { function, args } => !is_total(function, args),
            ExprKind::UserCall { .. } => return true,
            ExprKind::Cast { value, modifier, .. } => {
                modifier.is_some() || !is_total_cast(&value.ty, &part.ty)
            }
            ExprKind::Quantified { predicate, .. } => can_fail(predicate),
            _ => false,
        };
        is_fallible && part.any(&mut is_reference)
    })
}

fn is_total(function: &Function, args: &[Expr]) -> bool {
    let is_literal = |arg: &Expr| arg.as_literal().is_some();
    match function.name {
        "/" | "%" => match args.last().and_then(Expr::as_literal) {
            Some(Datum::Numeric(divisor)) => !divisor.is_zero(),
            Some(Datum::Float8(divisor)) => *divisor != 0.0,
            Some(divisor) => divisor.as_integer().is_ok_and(|value| value != 0),
            None => false,
        },
        name if TOTAL_IN_FIRST.contains(&name) => args.iter().skip(1).all(is_literal),
        name if TOTAL_AFTER_FIRST.contains(&name) => args.first().is_some_and(is_literal),
        name => TOTAL_FUNCTIONS.contains(&name),
    }
}

fn is_total_cast(from: &Type, to: &Type) -> bool {
    match (from, to) {
        (_, Type::Text | Type::Varchar | Type::Char) => true,
        (Type::Int2 | Type::Int4 | Type::Int8 | Type::Float4, Type::Float4 | Type::Float8) => true,
        (
            Type::Date | Type::Timestamp | Type::TimestampTz,
            Type::Date | Type::Timestamp | Type::TimestampTz,
        ) => true,
        _ => is_injective_cast(from, to),
    }
}

/// Returns whether a cast without a modifier keeps different values different.
pub(crate) fn is_injective_cast(from: &Type, to: &Type) -> bool {
    matches!(
        (from, to),
        (Type::Int2, Type::Int4)
            | (Type::Int2 | Type::Int4, Type::Int8)
            | (Type::Int2 | Type::Int4 | Type::Int8, Type::Numeric)
            | (Type::Text | Type::Varchar, Type::Text | Type::Varchar)
    )
}

fn is_reference(expr: &Expr) -> bool {
    matches!(expr.kind, ExprKind::Column(_) | ExprKind::Outer { .. })
}

pub(crate) fn is_immutable(expr: &Expr) -> bool {
    expr.volatility() == Volatility::Immutable
}

pub(crate) fn is_volatile(expr: &Expr) -> bool {
    expr.volatility() == Volatility::Volatile
}

/// Returns whether `expr` has one value for all input rows. It may read an enclosing query.
pub(crate) fn is_constant(expr: &Expr) -> bool {
    expr.columns().is_empty() && is_immutable(expr)
}

/// Returns whether a conjunct is the literal false or null.
pub(crate) fn is_never_true(condition: &Expr) -> bool {
    conjuncts(condition).into_iter().any(|part| part.as_literal().is_some() && !is_true(part))
}

pub(crate) fn is_true(expr: &Expr) -> bool {
    expr.as_literal() == Some(&Datum::Bool(true))
}

/// Returns the operands of a conjunction, or else the expression.
pub(crate) fn conjuncts(expr: &Expr) -> Vec<&Expr> {
    match &expr.kind {
        ExprKind::And(operands) => operands.iter().flat_map(conjuncts).collect(),
        _ => vec![expr],
    }
}

/// `left = right`, or `left IS NOT DISTINCT FROM right`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Equality<'a> {
    pub(crate) left: &'a Expr,
    pub(crate) right: &'a Expr,
    pub(crate) matches_null: bool,
}

impl<'a> Equality<'a> {
    pub(crate) fn of(expr: &'a Expr) -> Option<Self> {
        match &expr.kind {
            ExprKind::Compare { comparison: Comparison::Eq, left, right } => {
                Some(Self { left, right, matches_null: false })
            }
            ExprKind::NotDistinct(left, right) => Some(Self { left, right, matches_null: true }),
            _ => None,
        }
    }

    /// Returns `a = b` for `COALESCE(a = b, true)` and for `a = b OR a IS NULL OR b IS NULL`.
    pub(crate) fn unless_null(expr: &'a Expr) -> Option<Self> {
        if let Some(test) = tested_not_false(expr) {
            return Self::of(test).filter(|equality| !equality.matches_null);
        }
        let ExprKind::Or(operands) = &expr.kind else { return None };
        let [test, first, second] = operands.as_slice() else { return None };
        let tests = |test: &Expr, operand: &Expr| match &test.kind {
            ExprKind::IsNull(value) => **value == *operand,
            _ => false,
        };
        Self::of(test).filter(|e| !e.matches_null && tests(first, e.left) && tests(second, e.right))
    }

    /// Returns the equality with its operands in an order for which `accepts` holds.
    pub(crate) fn oriented(self, accepts: impl Fn(&Expr, &Expr) -> bool) -> Option<Self> {
        let swapped = Self { left: self.right, right: self.left, ..self };
        [self, swapped].into_iter().find(|equality| accepts(equality.left, equality.right))
    }

    /// Returns the equality of an expression over the left input of a join with one over the right.
    pub(crate) fn across(expr: &'a Expr, is_left: &dyn Fn(usize) -> bool) -> Option<Self> {
        let reads_only = |expr: &Expr, left: bool| {
            let columns = expr.columns();
            !columns.is_empty() && columns.into_iter().all(|column| is_left(column) == left)
        };
        let equality = Self::of(expr)?;
        if !is_immutable(expr) {
            return None;
        }
        equality.oriented(|left, right| reads_only(left, true) && reads_only(right, false))
    }

    pub(crate) fn columns(self) -> Option<(usize, usize)> {
        self.left.as_column().zip(self.right.as_column())
    }

    pub(crate) fn to_expr(self) -> Expr {
        if self.matches_null {
            Expr::not_distinct(self.left.clone(), self.right.clone())
        } else {
            Expr::compare(Comparison::Eq, self.left.clone(), self.right.clone())
        }
    }
}

/// Returns `test` for `COALESCE(test, true)`, the binder's form of `test IS NOT FALSE`.
pub(crate) fn tested_not_false(expr: &Expr) -> Option<&Expr> {
    let ExprKind::Coalesce(operands) = &expr.kind else { return None };
    let [test, default] = operands.as_slice() else { return None };
    is_true(default).then_some(test)
}

/// Returns whether `expr` is certainly null if the columns for which `is_null` holds are.
pub(crate) fn propagates_null(expr: &Expr, is_null: &dyn Fn(usize) -> bool) -> bool {
    let propagates = |operand: &Expr| propagates_null(operand, is_null);
    match &expr.kind {
        ExprKind::Column(column) => is_null(*column),
        ExprKind::Literal(value) => value.is_null(),
        ExprKind::Call { function, args } => function.is_strict && args.iter().any(propagates),
        ExprKind::Cast { .. }
        | ExprKind::Compare { .. }
        | ExprKind::Not(_)
        | ExprKind::Field { .. } => expr.operands().into_iter().any(propagates),
        ExprKind::And(operands) | ExprKind::Or(operands) | ExprKind::Coalesce(operands) => {
            operands.iter().all(propagates)
        }
        ExprKind::Case { branches, otherwise } => {
            propagates(otherwise) && branches.iter().all(|branch| propagates(&branch.result))
        }
        _ => false,
    }
}

/// Returns whether `condition` cannot be true if the columns for which `is_null` holds are null.
pub(crate) fn rejects_null(condition: &Expr, is_null: &dyn Fn(usize) -> bool) -> bool {
    match &condition.kind {
        ExprKind::And(operands) => operands.iter().any(|operand| rejects_null(operand, is_null)),
        ExprKind::Or(operands) => operands.iter().all(|operand| rejects_null(operand, is_null)),
        ExprKind::Not(operand) => match &operand.kind {
            ExprKind::IsNull(value) => propagates_null(value, is_null),
            _ => propagates_null(operand, is_null),
        },
        ExprKind::Quantified { quantifier: Quantifier::Any, value, predicate, .. } => {
            propagates_null(value, is_null) && propagates_null(predicate, &|column| column == 0)
        }
        _ => propagates_null(condition, is_null),
    }
}

/// Returns the columns that are not null in any row for which `condition` is true.
pub(crate) fn non_null_columns(condition: &Expr) -> Vec<usize> {
    let mut columns = Vec::new();
    for conjunct in conjuncts(condition) {
        let is_rejected = |&column: &usize| rejects_null(conjunct, &|other| other == column);
        columns.extend(conjunct.columns().into_iter().filter(is_rejected));
    }
    columns
}

/// Returns whether `expr` can be null, given whether each column can.
pub(crate) fn is_nullable(expr: &Expr, columns: &[bool]) -> bool {
    let nullable = |operand: &Expr| is_nullable(operand, columns);
    match &expr.kind {
        ExprKind::Column(column) => columns[*column],
        ExprKind::Literal(value) => value.is_null(),
        ExprKind::IsNull(_)
        | ExprKind::NotDistinct(..)
        | ExprKind::Array(_)
        | ExprKind::Record(_) => false,
        ExprKind::Call { function, args } => {
            !NON_NULL_FUNCTIONS.contains(&function.name) || args.iter().any(nullable)
        }
        ExprKind::Cast { value, .. } => !is_total_cast(&value.ty, &expr.ty) || nullable(value),
        ExprKind::Compare { .. } | ExprKind::Not(_) | ExprKind::And(_) | ExprKind::Or(_) => {
            expr.operands().into_iter().any(nullable)
        }
        ExprKind::Coalesce(operands) => operands.iter().all(nullable),
        ExprKind::Case { branches, otherwise } => {
            nullable(otherwise) || branches.iter().any(|branch| nullable(&branch.result))
        }
        ExprKind::Outer { .. }
        | ExprKind::UserCall { .. }
        | ExprKind::Quantified { .. }
        | ExprKind::Field { .. } => true,
    }
}

/// Returns whether `expr` can tell equal values of the parts that satisfy `is_value` from each
/// other, as `x::text` tells `1.0` from `1.00`.
pub(crate) fn observes_representation(expr: &Expr, is_value: &dyn Fn(&Expr) -> bool) -> bool {
    if is_value(expr) {
        return !expr.ty.has_unique_representation();
    }
    let compares = matches!(
        expr.kind,
        ExprKind::Compare { .. } | ExprKind::NotDistinct(..) | ExprKind::IsNull(_)
    );
    let mut operands = expr.operands().into_iter().filter(|o| !(compares && is_value(o)));
    operands.any(|operand| observes_representation(operand, is_value))
}

/// Returns whether `expr` has the same result for all rows that are equal in `columns`.
pub(crate) fn is_determined_by(expr: &Expr, columns: &[usize]) -> bool {
    expr.columns().iter().all(|column| columns.contains(column))
        && !observes_representation(expr, &|part| part.as_column().is_some())
}

/// Returns `CASE WHEN condition THEN value END`.
pub(crate) fn guarded(condition: Expr, value: Expr) -> Expr {
    let ty = value.ty.clone();
    let branches = vec![When { condition, result: value }];
    Expr::new(ExprKind::Case { branches, otherwise: Box::new(Expr::null(ty.clone())) }, ty)
}

pub(crate) fn cast(value: Expr, ty: Type) -> Expr {
    Expr::new(ExprKind::Cast { value: Box::new(value), modifier: None, is_explicit: true }, ty)
}

/// Moves a condition out of a reference, and leaves `true`.
pub(crate) fn take(condition: &mut Expr) -> Expr {
    std::mem::replace(condition, Expr::boolean(true))
}

pub(crate) fn remapped(mut expr: Expr, map: &dyn Fn(usize) -> usize) -> Expr {
    expr.remap_columns(map);
    expr
}

/// Replaces each column with its definition. Repeated use must go through [`substitute`].
pub(crate) fn replace_columns(mut expr: Expr, definitions: &[Expr]) -> Expr {
    expr.rewrite(&mut |part| {
        if let Some(column) = part.as_column() {
            *part = definitions[column].clone();
        }
    });
    expr
}

/// Replaces each column of `exprs` with its definition.
///
/// Returns `None` if that would repeat a call of a volatile or a user function, or make the
/// expressions much larger or too deep.
pub(crate) fn substitute(exprs: &[Expr], definitions: &[Expr]) -> Option<Vec<Expr>> {
    let mut uses = vec![0_usize; definitions.len()];
    for expr in exprs {
        expr.any(&mut |part| {
            if let Some(column) = part.as_column() {
                uses[column] += 1;
            }
            false
        });
    }
    let mut growth = 0_usize;
    for (definition, uses) in definitions.iter().zip(uses).filter(|&(_, uses)| uses > 1) {
        if !is_repeatable(definition) {
            return None;
        }
        growth = growth.saturating_add((size(definition) - 1).saturating_mul(uses - 1));
    }
    if growth > MAX_GROWTH {
        return None;
    }
    let replace = |expr: &Expr| {
        let result = replace_columns(expr.clone(), definitions);
        let is_shallow = expr.as_column().is_some() || depth(&result) <= MAX_DEPTH.max(depth(expr));
        is_shallow.then_some(result)
    };
    exprs.iter().map(replace).collect()
}

/// Substitutes the columns of a single expression. See [`substitute`].
pub(crate) fn substitute_one(expr: &Expr, definitions: &[Expr]) -> Option<Expr> {
    substitute(std::slice::from_ref(expr), definitions)?.pop()
}

/// Returns whether evaluating `expr` twice gives the same result, at a moderate cost.
pub(crate) fn is_repeatable(expr: &Expr) -> bool {
    !is_volatile(expr) && !expr.any(&mut |part| matches!(part.kind, ExprKind::UserCall { .. }))
}

fn size(expr: &Expr) -> usize {
    1 + expr.operands().into_iter().map(size).sum::<usize>()
}

fn depth(expr: &Expr) -> usize {
    1 + expr.operands().into_iter().map(depth).max().unwrap_or(0)
}
