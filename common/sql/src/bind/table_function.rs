//! Functions in `FROM`.

use sql_expr::{Expr, SortKey};
use sql_types::{Error, Field, Order, Result, Type};
use sqlparser::ast;

use super::expr::{self, TableCall};
use super::from::{FromItem, default_alias, plan_column};
use super::namespace::{Column, WholeRow};
use super::stage::Stage;
use super::{Binder, size};
use crate::plan::SetCall;
use crate::syntax;

impl Binder<'_> {
    pub(super) fn table_function(
        &mut self,
        name: &ast::ObjectName,
        args: &[ast::FunctionArg],
        has_ordinality: bool,
        alias: Option<&ast::TableAlias>,
    ) -> Result<FromItem> {
        let function = default_alias(name);
        let function_name = function.as_ref().map_or("", |name| name.text.as_str());
        let mut stage = Stage::unit();
        let (width, is_named) = if function_name == "unnest" && args.len() > 1 {
            let calls =
                args.chunks(1).map(|array| match expr::bind_table_call(self, name, array)? {
                    TableCall::Set { call, columns } => Ok((call, columns)),
                    TableCall::Scalar(_) => Err(Error::internal("unnest does not return a set")),
                });
            let calls = calls.collect::<Result<_>>()?;
            (self.expand_function(&mut stage, calls)?, true)
        } else {
            match expr::bind_table_call(self, name, args)? {
                TableCall::Set { call, columns } => {
                    let is_named = !call.function.columns.is_empty();
                    (self.expand_function(&mut stage, vec![(call, columns)])?, is_named)
                }
                TableCall::Scalar(value) => {
                    let value = self.lower(&mut stage, expr::resolve_unknown(value))?;
                    let fields = vec![Field::new(function_name, value.ty.clone()), ordinality()];
                    let row = vec![value, Expr::literal(1_i64, Type::Int8)];
                    stage.plan = stage.plan.take().project(row).with_columns(fields);
                    (1, false)
                }
            }
        };

        // The plan ends with the results and their ordinal.
        let plan = stage.plan.at(syntax::name_location(name));
        let ordinal = plan.width() - 1;
        let mut columns = Vec::new();
        for position in ordinal - width..ordinal {
            let mut column = plan_column(&plan, position);
            if let Some(fields) = Column::fields_of(&column.expr) {
                columns.extend(fields);
                continue;
            }
            // The only column of a function takes the name of the alias.
            if !is_named && let Some(alias) = alias {
                column.field.name = syntax::fold(&alias.name);
            }
            columns.push(column);
        }
        if has_ordinality {
            columns.push(plan_column(&plan, ordinal));
        }
        size::check_columns(columns.len(), "the result of a function")?;
        let order = [SortKey { column: ordinal, order: Order::ASCENDING }];
        let is_scalar = matches!(&columns[..], [only] if only.expr.as_column().is_some());
        let mut item = self.item(plan, columns, &order, function, alias)?;
        if is_scalar {
            item.namespace.tables.iter_mut().for_each(|table| table.row = WholeRow::Scalar);
        }
        Ok(item)
    }

    /// Appends the results of `calls` and their ordinal. Returns the number of result columns.
    fn expand_function(
        &mut self,
        stage: &mut Stage,
        calls: Vec<(SetCall, Vec<Field>)>,
    ) -> Result<usize> {
        let width = calls.iter().map(|(_, columns)| columns.len()).sum();
        let mut calls: Vec<_> = calls.into_iter().map(|(call, _)| call).collect();
        self.lower_in_place(stage, calls.iter_mut().flat_map(|call| &mut call.args).collect())?;
        stage.plan = stage.plan.take().expand(calls, true);
        Ok(width)
    }
}

fn ordinality() -> Field {
    Field::new("ordinality", Type::Int8)
}
