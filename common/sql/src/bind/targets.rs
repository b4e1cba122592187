//! The select list, and the clauses that refer to its entries.

use sql_expr::{Expr, SortKey};
use sql_types::{Error, Field, Location, Modifier, Result, SqlState, Type};
use sqlparser::ast;

use super::namespace::{self, Column};
use super::scope::Clause;
use super::{Binder, expr, reject_clauses, size};
use crate::syntax;

/// The expressions that a block computes: its select list, then those that it only sorts by.
pub(super) struct Targets {
    pub(super) items: Vec<Target>,
    /// The length of the select list.
    pub(super) width: usize,
}

pub(super) struct Target {
    pub(super) name: String,
    /// It can be an unknown literal.
    pub(super) expr: Expr,
    pub(super) location: Option<Location>,
}

impl Targets {
    pub(super) fn new(items: Vec<Target>) -> Self {
        Self { width: items.len(), items }
    }

    pub(super) fn exprs(&self) -> impl Iterator<Item = &Expr> {
        self.items.iter().map(|target| &target.expr)
    }

    /// Returns the index of the entry that equals `expr`, and adds a hidden one if there is none.
    pub(super) fn find_or_add(&mut self, expr: Expr, location: Option<Location>) -> Result<usize> {
        if let Some(index) = self.items.iter().position(|target| target.expr == expr) {
            return Ok(index);
        }
        size::check_columns(self.items.len() + 1, "a select list")?;
        self.items.push(Target { name: "sort_key".to_owned(), expr, location });
        Ok(self.items.len() - 1)
    }

    /// Makes an entry `text` if it is an unknown literal, because it is about to be compared.
    pub(super) fn resolve_unknown(&mut self, index: usize) -> &Expr {
        let target = &mut self.items[index];
        if target.expr.ty == Type::Unknown {
            target.expr = expr::resolve_unknown(target.expr.clone());
        }
        &target.expr
    }

    fn by_name(&self, name: &str, clause: Clause) -> Result<Option<usize>> {
        let visible = self.items[..self.width].iter().enumerate();
        let mut matches = visible.filter(|(_, target)| target.name == name);
        let Some((index, first)) = matches.next() else { return Ok(None) };
        if matches.any(|(_, other)| other.expr != first.expr) {
            let message = format!("{} \"{name}\" is ambiguous", clause.name());
            return Err(Error::new(SqlState::AmbiguousColumn, message));
        }
        Ok(Some(index))
    }

    fn by_position(&self, value: &ast::Value, clause: Clause) -> Result<usize> {
        let clause = clause.name();
        let position = match value {
            ast::Value::Number(digits, _) => digits.parse::<i32>().ok(),
            _ => None,
        };
        let Some(position) = position else {
            return Err(syntax::syntax_error(format!("non-integer constant in {clause}")));
        };
        match usize::try_from(position) {
            Ok(position) if (1..=self.width).contains(&position) => Ok(position - 1),
            _ => {
                let message = format!("{clause} position {position} is not in select list");
                Err(Error::new(SqlState::InvalidColumnReference, message))
            }
        }
    }
}

impl Binder<'_> {
    pub(super) fn select_list(&mut self, items: &[ast::SelectItem]) -> Result<Targets> {
        self.block.clause = Clause::Select;
        let mut targets = Vec::new();
        for item in items {
            targets.extend(self.select_item(item)?);
            size::check_columns(targets.len(), "a select list")?;
        }
        Ok(Targets::new(targets))
    }

    fn select_item(&mut self, item: &ast::SelectItem) -> Result<Vec<Target>> {
        let (value, alias) = match item {
            ast::SelectItem::UnnamedExpr(value) => (value, None),
            ast::SelectItem::ExprWithAlias { expr, alias } => (expr, Some(syntax::fold(alias))),
            ast::SelectItem::Wildcard(options) => return self.wildcard(None, options),
            ast::SelectItem::QualifiedWildcard(qualifier, options) => {
                return self.wildcard(Some(qualifier), options);
            }
            ast::SelectItem::ExprWithAliases { expr, .. } => {
                let error = syntax::syntax_error("a column can have only one alias");
                return Err(error.at(syntax::location(expr)));
            }
        };
        let location = syntax::location(value);
        if let ast::Expr::QualifiedWildcard(relation, _) = syntax::unnested(value) {
            return Ok(targets_of(self.table_columns(relation)?, location));
        }
        if let Some(fields) = expr::expand_wildcard(self, value)? {
            let columns = fields.into_iter().map(|(field, expr)| Column::new(field, expr));
            return Ok(targets_of(columns.collect(), location));
        }
        let name = alias.unwrap_or_else(|| expr::column_name(value));
        Ok(vec![Target { name, expr: expr::bind(self, value)?, location }])
    }

    fn wildcard(
        &mut self,
        qualifier: Option<&ast::SelectItemQualifiedWildcardKind>,
        options: &ast::WildcardAdditionalOptions,
    ) -> Result<Vec<Target>> {
        let location = syntax::start(options.wildcard_token.0.span);
        let has_options = *options != ast::WildcardAdditionalOptions::default();
        reject_clauses(&[(has_options, "an option of *", "list the columns")])
            .map_err(|error| error.at(location))?;
        let columns = match qualifier {
            None if self.block.namespace.columns.is_empty()
                && self.block.table_names.is_empty() =>
            {
                let error = syntax::syntax_error("SELECT * with no tables specified is not valid");
                return Err(error.at(location));
            }
            None => self.block.namespace.columns.clone(),
            Some(ast::SelectItemQualifiedWildcardKind::ObjectName(name)) => {
                self.table_columns(name)?
            }
            Some(ast::SelectItemQualifiedWildcardKind::Expr(value)) => {
                let record = expr::bind(self, value)?;
                Column::fields_of(&record).ok_or_else(|| {
                    let message = format!("type {} is not composite", record.ty);
                    Error::new(SqlState::WrongObjectType, message).at(location)
                })?
            }
        };
        Ok(targets_of(columns, location))
    }

    fn table_columns(&self, name: &ast::ObjectName) -> Result<Vec<Column>> {
        let text = syntax::without_schema(&syntax::fold_parts(name), 1).join(".");
        match self.table(&text) {
            Some(table) => Ok(table.columns.clone()),
            None => Err(self.undefined_table(&text).at(syntax::name_location(name))),
        }
    }

    /// Returns the entry of the select list that `item` refers to by its name or its position.
    pub(super) fn output_reference(
        &self,
        targets: &Targets,
        item: &ast::Expr,
    ) -> Result<Option<usize>> {
        let clause = self.block.clause;
        let index = match syntax::unnested(item) {
            ast::Expr::Value(value) if matches!(value.value, ast::Value::Placeholder(_)) => {
                Ok(None)
            }
            ast::Expr::Value(value) => targets.by_position(&value.value, clause).map(Some),
            ast::Expr::Identifier(name) => {
                let name = syntax::fold(name);
                // In `GROUP BY`, a column of the input takes precedence over one of the output.
                let inputs = &self.block.namespace.columns;
                if clause == Clause::GroupBy && !matches!(namespace::find(inputs, &name), Ok(None))
                {
                    return Ok(None);
                }
                targets.by_name(&name, clause)
            }
            _ => Ok(None),
        };
        index.map_err(|error| error.at(syntax::location(item)))
    }

    /// Returns the entry for an item of `ORDER BY` or `DISTINCT ON`.
    pub(super) fn sort_target(&mut self, targets: &mut Targets, item: &ast::Expr) -> Result<usize> {
        let index = match self.output_reference(targets, item)? {
            Some(index) => index,
            None => {
                let value = expr::bind_value(self, expr::without_same_order(item))?;
                targets.find_or_add(value, syntax::location(item))?
            }
        };
        targets.resolve_unknown(index);
        Ok(index)
    }

    /// Returns the sort keys, whose columns are entries of `targets`.
    pub(super) fn order_by(
        &mut self,
        targets: &mut Targets,
        items: &[ast::OrderByExpr],
    ) -> Result<Vec<SortKey>> {
        self.block.clause = Clause::OrderBy;
        let mut keys = Vec::<SortKey>::new();
        for item in items {
            let order = expr::sort_order(item)?;
            let column = self.sort_target(targets, &item.expr)?;
            if keys.iter().all(|key| key.column != column) {
                keys.push(SortKey { column, order });
            }
        }
        Ok(keys)
    }

    /// Describes the column that holds the value of an expression.
    pub(super) fn field(&self, name: String, value: &Expr) -> Field {
        Field { name, ty: value.ty.clone(), modifier: self.modifier(value) }
    }

    fn modifier(&self, value: &Expr) -> Option<Modifier> {
        match value.as_column() {
            Some(id) => self.columns.field(id).modifier,
            None => expr::modifier(value),
        }
    }

    /// Returns the modifier that all of `values` have.
    pub(super) fn common_modifier(&self, values: &[Expr]) -> Option<Modifier> {
        let first = self.modifier(values.first()?)?;
        values.iter().all(|value| self.modifier(value) == Some(first)).then_some(first)
    }
}

pub(super) fn targets_of(columns: Vec<Column>, location: Option<Location>) -> Vec<Target> {
    let targets = columns.into_iter().filter(|column| !column.is_hidden);
    targets.map(|Column { field, expr, .. }| Target { name: field.name, expr, location }).collect()
}
