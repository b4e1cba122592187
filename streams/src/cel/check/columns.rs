//! Finds reads of columns that a CSV source does not declare.

use super::Checker;
use cel::common::ast::{Expr, IdedExpr};
use client::suggest::nearest;

impl Checker<'_> {
    /// Records a problem if `row` is a variable with declared columns, and `name` is not one.
    pub(super) fn check_column(&mut self, row: &IdedExpr, name: &str) {
        let Expr::Ident(variable) = &row.expr else { return };
        let Some(columns) = self.scope.columns(variable) else { return };
        let is_shadowed = self.locals.iter().any(|(local, _)| local == variable);
        if is_shadowed || columns.iter().any(|column| column == name) {
            return;
        }
        let hint = match nearest(name, columns.iter().map(String::as_str)) {
            Some(suggestion) => format!("did you mean `{suggestion}`?"),
            None => format!("csv.columns lists {}", columns.join(", ")),
        };
        let problem = self.problem(row, format!("{variable} has no column `{name}`; {hint}"));
        self.unknown_columns.push(problem);
    }
}
