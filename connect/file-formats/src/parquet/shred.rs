//! Splits a value into entries of columns. The levels of an entry say where in the value it
//! belongs, or where a null or an empty list is.

use std::ops::Range;

use connect_api::{DataError, Type, Value, logical};

use super::column::{Column, Levels};
use super::decimal::Decimal;

/// Shredding plan for one schema.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) optional: bool,
    /// Replacement for null.
    pub(super) default: Option<Value>,
    /// The columns of all leaves below it.
    pub(super) columns: Range<usize>,
    pub(super) shape: Shape,
}

#[derive(Debug)]
pub(super) enum Shape {
    Plain(Type),
    Decimal(Decimal),
    DecimalText { scale: i32 },
    Struct(Vec<Node>),
    List(Box<Node>),
    Map(Box<(Node, Node)>),
}

impl Node {
    /// Appends entries, and returns their size. `list_depth` is the number of lists and maps around
    /// the value.
    pub(super) fn shred(
        &self,
        value: &Value,
        mut levels: Levels,
        list_depth: i16,
        columns: &mut [Column],
    ) -> Result<usize, DataError> {
        let value = match (value, &self.default) {
            (Value::Null, Some(default)) => default,
            (Value::Null, None) if self.optional => return Ok(self.push_nulls(levels, columns)),
            _ => value,
        };
        levels.definition += i16::from(self.optional);
        // Items are one level deeper. The first inherits the repetition level, and the rest repeat
        // this list.
        let item_levels = |index: usize| Levels {
            definition: levels.definition + 1,
            repetition: if index == 0 { levels.repetition } else { list_depth + 1 },
        };
        let mut size = 0;
        match (&self.shape, value) {
            (Shape::Plain(type_), _) if value.type_() == Some(*type_) => {
                size += columns[self.columns.start].push(value, levels)?;
            }
            (Shape::Decimal(decimal), Value::Bytes(unscaled)) => {
                size += columns[self.columns.start].push_decimal(decimal, unscaled, levels)?;
            }
            (Shape::DecimalText { scale }, Value::Bytes(unscaled)) => {
                let text = logical::decimal_to_string(unscaled, *scale)
                    .ok_or_else(|| DataError::new("a decimal is empty or too long"))?;
                size += columns[self.columns.start].push(&Value::string(&text), levels)?;
            }
            (Shape::Struct(nodes), Value::Struct(inner)) if nodes.len() == inner.values().len() => {
                for (index, (node, value)) in nodes.iter().zip(inner.values()).enumerate() {
                    size += node.shred(value, levels, list_depth, columns).map_err(|error| {
                        let name = &inner.schema().fields()[index].name;
                        DataError::new(format!("field \"{name}\": {error}"))
                    })?;
                }
            }
            (Shape::List(_), Value::Array(items)) if items.is_empty() => {
                size += self.push_nulls(levels, columns);
            }
            (Shape::Map(_), Value::Map(pairs)) if pairs.is_empty() => {
                size += self.push_nulls(levels, columns);
            }
            (Shape::List(node), Value::Array(items)) => {
                for (index, item) in items.iter().enumerate() {
                    size += node.shred(item, item_levels(index), list_depth + 1, columns)?;
                }
            }
            (Shape::Map(nodes), Value::Map(pairs)) => {
                for (index, (key, value)) in pairs.iter().enumerate() {
                    size += nodes.0.shred(key, item_levels(index), list_depth + 1, columns)?;
                    size += nodes.1.shred(value, item_levels(index), list_depth + 1, columns)?;
                }
            }
            _ => return Err(unexpected(value)),
        }
        Ok(size)
    }

    /// Appends an entry without a value to each column.
    fn push_nulls(&self, levels: Levels, columns: &mut [Column]) -> usize {
        columns[self.columns.clone()].iter_mut().map(|column| column.push_levels(levels)).sum()
    }
}

pub(super) fn unexpected(value: &Value) -> DataError {
    let type_ = value.type_().map_or("null", Type::name);
    DataError::new(format!("the column does not allow {type_}"))
}
