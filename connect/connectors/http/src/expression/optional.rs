//! Makes `x.?field` and `x[?index]` absent if `x` is null or another value without such elements.
//!
//! The library reports an error instead. APIs often end a list with `null` or an empty body, and
//! the expressions of Streams treat null in the same way.

use std::mem;
use std::sync::Arc;

use cel::common::ast::operators::{INDEX, OPT_INDEX, OPT_SELECT};
use cel::common::ast::{CallExpr, EntryExpr, Expr};
use cel::objects::OptionalValue;
use cel::{Context, ExecutionError, IdedExpr, Value};

/// Names that an expression cannot contain.
const IF_MAP: &str = "@if_map";
const IF_COLLECTION: &str = "@if_collection";

/// Wraps the operand of each optional selection in a call of the functions of [`add_functions`].
pub(super) fn guard_operands(node: &mut IdedExpr) {
    match &mut node.expr {
        Expr::Unspecified | Expr::Literal(_) | Expr::Ident(_) | Expr::Struct(_) => {}
        Expr::Select(select) => guard_operands(&mut select.operand),
        Expr::List(list) => list.elements.iter_mut().for_each(guard_operands),
        Expr::Map(map) => {
            for entry in &mut map.entries {
                if let EntryExpr::MapEntry(entry) = &mut entry.expr {
                    guard_operands(&mut entry.key);
                    guard_operands(&mut entry.value);
                }
            }
        }
        Expr::Comprehension(it) => {
            let parts =
                [&mut it.iter_range, &mut it.accu_init, &mut it.loop_cond, &mut it.loop_step];
            parts.into_iter().for_each(guard_operands);
            guard_operands(&mut it.result);
        }
        Expr::Call(call) => guard_call(call),
    }
}

fn guard_call(call: &mut CallExpr) {
    let has_optional_operand = call.args.first().is_some_and(is_optional);
    call.target.as_deref_mut().into_iter().chain(&mut call.args).for_each(guard_operands);
    let guard = match call.func_name.as_str() {
        OPT_SELECT => IF_MAP,
        OPT_INDEX => IF_COLLECTION,
        INDEX if has_optional_operand => IF_COLLECTION,
        _ => return,
    };
    if let Some(operand) = call.args.first_mut() {
        let args = vec![IdedExpr { id: operand.id, expr: mem::take(&mut operand.expr) }];
        operand.expr = Expr::Call(CallExpr { func_name: guard.to_owned(), target: None, args });
    }
}

/// Returns whether `node` is an optional selection, or continues one.
fn is_optional(node: &IdedExpr) -> bool {
    match &node.expr {
        Expr::Select(select) => is_optional(&select.operand),
        Expr::Call(call) if call.func_name == INDEX => call.args.first().is_some_and(is_optional),
        Expr::Call(call) => [OPT_INDEX, OPT_SELECT].contains(&call.func_name.as_str()),
        _ => false,
    }
}

pub(super) fn add_functions(context: &mut Context<'_, '_>) {
    // These fail only if the name is in use.
    let _ = context.add_function(IF_MAP, |value: Value| keep_if(value, is_map));
    let _ = context.add_function(IF_COLLECTION, |value: Value| keep_if(value, is_collection));
}

fn is_map(value: &Value) -> bool {
    matches!(value, Value::Map(_))
}

fn is_collection(value: &Value) -> bool {
    matches!(value, Value::Map(_) | Value::List(_))
}

/// Returns `value` if it, or the value of the optional that it is, satisfies `predicate`.
fn keep_if(value: Value, predicate: fn(&Value) -> bool) -> Result<Value, ExecutionError> {
    let content = <&OptionalValue>::try_from(&value).map_or(Some(&value), OptionalValue::value);
    if content.is_some_and(predicate) {
        return Ok(value);
    }
    Ok(Value::Opaque(Arc::new(OptionalValue::none())))
}
