//! Writes expressions in a notation close to SQL.
//!
//! `Display` identifies columns by position, as `#0`. State is fingerprinted by that text, so it
//! must differ for any two expressions over the same input that can give different results, and a
//! change to it invalidates stored state. [`Expr::display`] writes names instead, for `EXPLAIN`.

use std::fmt::{self, Display, Formatter};

use sql_types::{Datum, Field, Modifier, Type, Zone, text};

use crate::{Expr, ExprKind, Quantifier, When};

impl Display for Expr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        Printer { f, columns: None }.expr(self)
    }
}

impl Expr {
    /// Displays the expression with the names of its input's `columns`.
    pub fn display<'a>(&'a self, columns: &'a [Field]) -> impl Display + 'a {
        fmt::from_fn(move |f| Printer { f, columns: Some(columns) }.expr(self))
    }

    /// Displays the expression as [`Expr::display`] does, in parentheses if an operand needs them.
    pub fn display_operand<'a>(&'a self, columns: &'a [Field]) -> impl Display + 'a {
        fmt::from_fn(move |f| Printer { f, columns: Some(columns) }.operand(self))
    }

    fn is_operator_call(&self) -> bool {
        let ExprKind::Call { function, .. } = &self.kind else { return false };
        !function.name.starts_with(|c: char| c.is_ascii_alphabetic())
    }

    fn needs_parentheses(&self) -> bool {
        match &self.kind {
            ExprKind::Compare { .. }
            | ExprKind::NotDistinct(..)
            | ExprKind::IsNull(_)
            | ExprKind::Not(_)
            | ExprKind::And(_)
            | ExprKind::Or(_)
            | ExprKind::Quantified { .. } => true,
            _ => self.is_operator_call(),
        }
    }
}

struct Printer<'a, 'f> {
    f: &'a mut Formatter<'f>,
    /// `None` selects the form that is fingerprinted.
    columns: Option<&'a [Field]>,
}

impl Printer<'_, '_> {
    fn expr(&mut self, expr: &Expr) -> fmt::Result {
        match &expr.kind {
            ExprKind::Column(index) => self.column(self.columns, *index),
            ExprKind::Outer { scope, column } => write!(self.f, "outer({scope}).#{column}"),
            ExprKind::Literal(value) => self.literal(value, &expr.ty),
            ExprKind::Call { function, args } => match args.as_slice() {
                [only] if expr.is_operator_call() => self.prefix(function.name, only),
                [left, right] if expr.is_operator_call() => self.infix(left, function.name, right),
                _ => self.call(function.name, args),
            },
            ExprKind::UserCall { function, args } if self.columns.is_none() => {
                self.call(&format!("{}@{}", function.name, function.fingerprint()), args)
            }
            ExprKind::UserCall { function, args } => self.call(&function.name, args),
            ExprKind::Cast { value, modifier, is_explicit } => {
                self.cast(value, &expr.ty, *modifier, *is_explicit)
            }
            ExprKind::Compare { comparison, left, right } => {
                self.infix(left, comparison.symbol(), right)
            }
            ExprKind::NotDistinct(left, right) => self.infix(left, "IS NOT DISTINCT FROM", right),
            ExprKind::IsNull(value) => {
                self.operand(value)?;
                self.f.write_str(" IS NULL")
            }
            ExprKind::Not(operand) => self.prefix("NOT", operand),
            ExprKind::And(operands) => self.list(operands, " AND ", Self::operand),
            ExprKind::Or(operands) => self.list(operands, " OR ", Self::operand),
            ExprKind::Case { branches, otherwise } => self.case(branches, otherwise),
            ExprKind::Coalesce(operands) => self.call("COALESCE", operands),
            ExprKind::Quantified { quantifier, value, array, predicate } => {
                self.quantified(*quantifier, value, array, predicate)
            }
            ExprKind::Array(elements) => {
                self.f.write_str("ARRAY[")?;
                self.list(elements, ", ", Self::expr)?;
                self.f.write_str("]")?;
                if elements.is_empty() { self.type_suffix(&expr.ty) } else { Ok(()) }
            }
            ExprKind::Record(fields) => {
                self.call("ROW", fields)?;
                // The type has the names of the fields, on which `to_jsonb` depends.
                if self.columns.is_none() { self.type_suffix(&expr.ty) } else { Ok(()) }
            }
            ExprKind::Field { record, index } => {
                self.operand(record)?;
                self.f.write_str(".")?;
                match &record.ty {
                    Type::Record(fields) if self.columns.is_some() => {
                        self.column(Some(&fields[..]), *index)
                    }
                    _ => self.column(None, *index),
                }
            }
        }
    }

    fn operand(&mut self, expr: &Expr) -> fmt::Result {
        if !expr.needs_parentheses() {
            return self.expr(expr);
        }
        self.f.write_str("(")?;
        self.expr(expr)?;
        self.f.write_str(")")
    }

    fn column(&mut self, columns: Option<&[Field]>, index: usize) -> fmt::Result {
        match columns.and_then(|columns| columns.get(index)) {
            Some(column) if !column.name.is_empty() => self.f.write_str(&column.name),
            _ => write!(self.f, "#{index}"),
        }
    }

    fn literal(&mut self, value: &Datum, ty: &Type) -> fmt::Result {
        match value {
            Datum::Null => self.f.write_str("NULL")?,
            Datum::Bool(value) => write!(self.f, "{value}")?,
            Datum::Int2(value) => write!(self.f, "{value}")?,
            Datum::Int4(value) => write!(self.f, "{value}")?,
            Datum::Int8(value) => write!(self.f, "{value}")?,
            Datum::Numeric(value) if value.is_finite() => write!(self.f, "{value}")?,
            _ => match text::to_string(value, &Zone::default()) {
                Ok(text) => write!(self.f, "'{}'", text.replace('\'', "''"))?,
                // A value can be too large for its text form, and `Display` must not fail.
                Err(_) => write!(self.f, "{value:?}")?,
            },
        }
        let is_type_evident =
            !value.is_null() && matches!(ty, Type::Bool | Type::Int4 | Type::Text);
        if is_type_evident { Ok(()) } else { self.type_suffix(ty) }
    }

    fn prefix(&mut self, operator: &str, operand: &Expr) -> fmt::Result {
        write!(self.f, "{operator} ")?;
        self.operand(operand)
    }

    fn infix(&mut self, left: &Expr, operator: &str, right: &Expr) -> fmt::Result {
        self.operand(left)?;
        write!(self.f, " {operator} ")?;
        self.operand(right)
    }

    fn call(&mut self, name: &str, args: &[Expr]) -> fmt::Result {
        write!(self.f, "{name}(")?;
        self.list(args, ", ", Self::expr)?;
        self.f.write_str(")")
    }

    fn list<T>(
        &mut self,
        items: &[T],
        separator: &str,
        write: fn(&mut Self, &T) -> fmt::Result,
    ) -> fmt::Result {
        for (index, item) in items.iter().enumerate() {
            if index > 0 {
                self.f.write_str(separator)?;
            }
            write(self, item)?;
        }
        Ok(())
    }

    fn cast(
        &mut self,
        value: &Expr,
        ty: &Type,
        modifier: Option<Modifier>,
        is_explicit: bool,
    ) -> fmt::Result {
        // Whether a cast is explicit only matters where it can truncate text.
        let can_truncate = matches!(modifier, Some(Modifier::Length(_)))
            || matches!(ty.element().unwrap_or(ty), Type::Record(_));
        if can_truncate && !is_explicit {
            self.f.write_str("ASSIGN(")?;
            self.expr(value)?;
            self.f.write_str(" AS ")?;
            self.type_name(ty, modifier)?;
            return self.f.write_str(")");
        }
        self.operand(value)?;
        self.f.write_str("::")?;
        self.type_name(ty, modifier)
    }

    fn case(&mut self, branches: &[When], otherwise: &Expr) -> fmt::Result {
        self.f.write_str("CASE")?;
        for When { condition, result } in branches {
            self.f.write_str(" WHEN ")?;
            self.expr(condition)?;
            self.f.write_str(" THEN ")?;
            self.expr(result)?;
        }
        self.f.write_str(" ELSE ")?;
        self.expr(otherwise)?;
        self.f.write_str(" END")
    }

    fn quantified(
        &mut self,
        quantifier: Quantifier,
        value: &Expr,
        array: &Expr,
        predicate: &Expr,
    ) -> fmt::Result {
        self.operand(value)?;
        let comparison = match &predicate.kind {
            // Only the fingerprinted form needs the implicit casts of the operands.
            ExprKind::Compare { comparison, left, .. }
                if self.columns.is_some() && left.columns() == [0] =>
            {
                Some(*comparison)
            }
            _ => predicate.as_plain_comparison(),
        };
        match comparison {
            Some(comparison) => write!(self.f, " {} ", comparison.symbol())?,
            None => write!(self.f, " OPERATOR({predicate}) ")?,
        }
        let name = match quantifier {
            Quantifier::Any => "ANY",
            Quantifier::All => "ALL",
        };
        self.call(name, std::slice::from_ref(array))
    }

    fn type_suffix(&mut self, ty: &Type) -> fmt::Result {
        self.f.write_str("::")?;
        self.type_name(ty, None)
    }

    fn type_name(&mut self, ty: &Type, modifier: Option<Modifier>) -> fmt::Result {
        match ty {
            Type::Array(element) => {
                self.type_name(element, modifier)?;
                return self.f.write_str("[]");
            }
            Type::Record(fields) => {
                self.f.write_str("record(")?;
                self.list(&fields[..], ", ", Self::field)?;
                self.f.write_str(")")?;
            }
            Type::Varchar => self.f.write_str("varchar")?,
            Type::Time => self.f.write_str("time")?,
            Type::Timestamp => self.f.write_str("timestamp")?,
            Type::TimestampTz => self.f.write_str("timestamptz")?,
            _ => write!(self.f, "{ty}")?,
        }
        match modifier {
            Some(Modifier::Decimal { precision, scale }) => {
                write!(self.f, "({precision}, {scale})")
            }
            Some(Modifier::Length(length)) => write!(self.f, "({length})"),
            Some(Modifier::Precision(digits)) => write!(self.f, "({digits})"),
            None => Ok(()),
        }
    }

    fn field(&mut self, field: &Field) -> fmt::Result {
        write!(self.f, "\"{}\" ", field.name.replace('"', "\"\""))?;
        self.type_name(&field.ty, field.modifier)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Comparison, Table};

    fn name() -> Expr {
        Expr::column(0, Type::Text)
    }

    fn cast(is_explicit: bool) -> Expr {
        let modifier = Some(Modifier::Length(3));
        Expr::new(ExprKind::Cast { value: name().into(), modifier, is_explicit }, Type::Varchar)
    }

    fn call(name: &str, args: Vec<Expr>) -> Expr {
        Expr::new(ExprKind::Call { function: Table::get().overloads(name)[0], args }, Type::Jsonb)
    }

    #[test]
    fn fingerprinted_form_is_stable() {
        let equality = Expr::compare(Comparison::Eq, name(), Expr::literal("it's", Type::Text));
        let record_type = Type::Record([Field::new("a", Type::Text)].into());
        let record = Expr::new(ExprKind::Record(vec![name()]), record_type);
        for (expr, expected) in [
            (Expr::or([equality, name().null_test()]), "(#0 = 'it''s') OR (#0 IS NULL)"),
            (Expr::literal(1_i64, Type::Int8), "1::bigint"),
            (Expr::null(Type::Timestamp.array()), "NULL::timestamp[]"),
            (cast(true), "#0::varchar(3)"),
            (cast(false), "ASSIGN(#0 AS varchar(3))"),
            (
                call("->", vec![call("to_jsonb", vec![record]), name()]),
                r#"to_jsonb(ROW(#0)::record("a" text)) -> #0"#,
            ),
        ] {
            assert_eq!(expr.to_string(), expected);
        }
    }

    #[test]
    fn only_the_fingerprinted_form_shows_the_casts_of_a_quantified_comparison() {
        let value = Box::new(Expr::column(1, Type::Varchar));
        let item = ExprKind::Cast { value, modifier: None, is_explicit: false };
        let kind = ExprKind::Quantified {
            quantifier: Quantifier::Any,
            value: name().into(),
            array: Expr::column(1, Type::Varchar.array()).into(),
            predicate: Expr::compare(Comparison::Eq, name(), Expr::new(item, Type::Text)).into(),
        };
        let expr = Expr::new(kind, Type::Bool);
        let columns = [Field::new("name", Type::Text), Field::new("list", Type::Varchar.array())];
        assert_eq!(expr.display(&columns).to_string(), "name = ANY(list)");
        assert_eq!(expr.to_string(), "#0 OPERATOR(#0 = #1::text) ANY(#1)");
    }

    #[test]
    fn names_columns() {
        let expr = cast(true).null_test().negated();
        let columns = [Field::new("name", Type::Text)];
        assert_eq!(expr.display(&columns).to_string(), "NOT (name::varchar(3) IS NULL)");
    }
}
