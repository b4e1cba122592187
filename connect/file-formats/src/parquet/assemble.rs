//! Assembles rows from column entries.

use std::ops::Range;

use connect_api::{Schema, Struct, Value};

use super::column::Levels;
use super::cursor::{Cursor, inconsistent_levels};
use super::leaf::{Leaf, Stored};
use crate::FileError;

/// Memory limit per row. A few encoded bytes can expand to a long list of long strings.
const MAX_ROW_BYTES: usize = 256 << 20;

/// Read plan for one field.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) schema: Schema,
    /// The levels at which the value is present.
    pub(super) levels: Levels,
    /// The columns of all leaves below it. There is at least one.
    pub(super) columns: Range<usize>,
    pub(super) shape: Shape,
}

#[derive(Debug)]
pub(super) enum Shape {
    Leaf(Leaf),
    Struct(Vec<Node>),
    List(Box<Node>),
    Map(Box<(Node, Node)>),
}

pub(super) fn row(root: &Node, cursors: &mut [Cursor]) -> Result<Value, FileError> {
    if !cursors.iter().all(|cursor| cursor.peek().is_some_and(|next| next.repetition == 0)) {
        return Err(inconsistent_levels());
    }
    Row { cursors, memory: 0 }.read(root)
}

struct Row<'a> {
    cursors: &'a mut [Cursor],
    memory: usize,
}

impl Row<'_> {
    fn read(&mut self, node: &Node) -> Result<Value, FileError> {
        self.memory += size_of::<Value>();
        if self.memory > MAX_ROW_BYTES {
            return Err(FileError::too_large("a row", MAX_ROW_BYTES));
        }
        if self.definition(node)? < node.levels.definition {
            return self.skip_entry(node).map(|()| Value::Null);
        }
        match &node.shape {
            Shape::Leaf(leaf) => {
                let stored = self.cursors[node.columns.start].take()?;
                if let Stored::Bytes(bytes) = stored {
                    self.memory += bytes.len();
                }
                leaf.convert(stored)
            }
            Shape::Struct(fields) => {
                let mut values = Vec::with_capacity(fields.len());
                for field in fields {
                    values.push(self.read(field)?);
                }
                Struct::new(node.schema.clone(), values)
                    .map(Value::Struct)
                    .map_err(|_| inconsistent_levels())
            }
            Shape::List(item) => self.items(node, |row| row.read(item)).map(Value::Array),
            Shape::Map(pair) => {
                self.items(node, |row| Ok((row.read(&pair.0)?, row.read(&pair.1)?))).map(Value::Map)
            }
        }
    }

    fn items<T>(
        &mut self,
        list: &Node,
        item: impl Fn(&mut Self) -> Result<T, FileError>,
    ) -> Result<Vec<T>, FileError> {
        if self.definition(list)? == list.levels.definition {
            return self.skip_entry(list).map(|()| Vec::new());
        }
        let mut items = vec![item(self)?];
        let continues = |next: Levels| next.repetition > list.levels.repetition;
        while self.cursors[list.columns.start].peek().is_some_and(continues) {
            items.push(item(self)?);
        }
        Ok(items)
    }

    fn definition(&self, node: &Node) -> Result<i16, FileError> {
        self.cursors[node.columns.start]
            .peek()
            .map(|next| next.definition)
            .ok_or_else(inconsistent_levels)
    }

    /// Skips each column's entry for a null or an empty list.
    fn skip_entry(&mut self, node: &Node) -> Result<(), FileError> {
        self.cursors[node.columns.clone()].iter_mut().try_for_each(Cursor::skip_entry)
    }
}
