//! Analysis of a checked expression, which moves work from each record to compile time.

use super::op::{self, Op};
use super::scope::Var;
use crate::Value;
use crate::value::{Fields, MapTemplate};

/// Folds constants and sorts the keys of map literals. An operation that fails is kept, so that it
/// fails its record. Calls and loops are kept, because their results can be huge.
pub(super) fn simplify(op: &mut Op) {
    op.operands().into_iter().for_each(simplify);
    if let Op::Map(entries) = op
        && let Some(names) =
            entries.iter().map(|(key, _)| constant(key)?.as_text()).collect::<Option<Vec<_>>>()
        && let Some(template) = MapTemplate::new(&names)
    {
        let values = std::mem::take(entries).into_iter().map(|(_, value)| value).collect();
        *op = Op::Record(Box::new(template), values);
    }
    if let Some(value) = folded(op) {
        *op = Op::Const(value);
    }
}

fn constant(op: &Op) -> Option<&Value> {
    if let Op::Const(value) = op { Some(value) } else { None }
}

fn folded(op: &Op) -> Option<Value> {
    let constants =
        |ops: &[Op]| ops.iter().map(|op| constant(op).cloned()).collect::<Option<Vec<_>>>();
    match op {
        Op::Negate(inner) => op::negate(constant(inner)?).ok(),
        Op::Arithmetic(which, sides) => {
            op::arithmetic(*which, constant(&sides.0)?, constant(&sides.1)?).ok()
        }
        Op::List(elements) => constants(elements).map(Value::list),
        Op::Record(template, values) => {
            template.fill(constants(values)?.into_iter().map(Ok::<_, !>)).ok()
        }
        _ => None,
    }
}

/// Returns the fields of `var` on which the `projection` part of the result of `op`, or its error, depends.
pub(super) fn fields_read(op: &mut Op, var: Var, projection: Fields) -> Fields {
    match op {
        Op::Var(found) if *found == var => return projection,
        Op::Field(inner, name) => return fields_read(inner, var, Fields::one(name, projection)),
        Op::Has(inner, name) => return fields_read(inner, var, Fields::one(name, Fields::none())),
        Op::Index(sides) | Op::OptionalIndex(sides) => {
            if let Some(name) = constant(&sides.1).and_then(Value::as_text) {
                return fields_read(&mut sides.0, var, Fields::one(name, projection));
            }
        }
        Op::Equal { sides, .. } if constant(&sides.1).is_some_and(Value::is_null) => {
            return fields_read(&mut sides.0, var, Fields::none());
        }
        _ => {}
    }
    let mut fields = Fields::none();
    for operand in op.operands() {
        fields.add(&fields_read(operand, var, Fields::All));
    }
    fields
}
