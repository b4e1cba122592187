//! Buffers one column of the row group being written.

use ::parquet::basic::Type as Physical;
use ::parquet::schema::types::ColumnDescriptor;
use connect_api::{DataError, Value};

use super::decimal::Decimal;
use super::shred::unexpected;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Levels {
    /// Number of optional values and lists present on the path to the leaf.
    pub(super) definition: i16,
    /// The enclosing list that repeats. 0 starts a row.
    pub(super) repetition: i16,
}

#[derive(Debug)]
pub(super) enum Values {
    Boolean(Vec<bool>),
    Int32(Vec<i32>),
    Int64(Vec<i64>),
    Float(Vec<f32>),
    Double(Vec<f64>),
    /// The bytes of all values, and where each ends.
    Bytes(Vec<u8>, Vec<usize>),
}

#[derive(Debug)]
pub(super) struct Column {
    /// Maximum levels. Levels whose maximum is 0 are not stored.
    pub(super) max_levels: Levels,
    pub(super) definitions: Vec<i16>,
    pub(super) repetitions: Vec<i16>,
    pub(super) values: Values,
    rows: usize,
}

impl Column {
    pub(super) fn new(descriptor: &ColumnDescriptor) -> Column {
        let values = match descriptor.physical_type() {
            Physical::BOOLEAN => Values::Boolean(Vec::new()),
            Physical::INT32 => Values::Int32(Vec::new()),
            Physical::INT64 => Values::Int64(Vec::new()),
            Physical::FLOAT => Values::Float(Vec::new()),
            Physical::DOUBLE => Values::Double(Vec::new()),
            _ => Values::Bytes(Vec::new(), Vec::new()),
        };
        let max_levels = Levels {
            definition: descriptor.max_def_level(),
            repetition: descriptor.max_rep_level(),
        };
        Column { max_levels, definitions: Vec::new(), repetitions: Vec::new(), values, rows: 0 }
    }

    /// Appends an entry with a value. All `push` methods return the entry's size.
    pub(super) fn push(&mut self, value: &Value, levels: Levels) -> Result<usize, DataError> {
        fn put<T>(values: &mut Vec<T>, value: T) -> usize {
            values.push(value);
            size_of::<T>()
        }
        fn put_bytes(data: &mut Vec<u8>, ends: &mut Vec<usize>, bytes: &[u8]) -> usize {
            data.extend_from_slice(bytes);
            ends.push(data.len());
            bytes.len() + size_of::<u32>()
        }
        let size = match (&mut self.values, value) {
            (Values::Boolean(values), Value::Boolean(flag)) => put(values, *flag),
            (Values::Int32(values), Value::Int8(number)) => put(values, (*number).into()),
            (Values::Int32(values), Value::Int16(number)) => put(values, (*number).into()),
            (Values::Int32(values), Value::Int32(number)) => put(values, *number),
            (Values::Int64(values), Value::Int64(number)) => put(values, *number),
            (Values::Float(values), Value::Float32(number)) => put(values, *number),
            (Values::Double(values), Value::Float64(number)) => put(values, *number),
            (Values::Bytes(data, ends), Value::String(text)) => {
                put_bytes(data, ends, text.as_bytes())
            }
            (Values::Bytes(data, ends), Value::Bytes(bytes)) => put_bytes(data, ends, bytes),
            _ => return Err(unexpected(value)),
        };
        Ok(size + self.push_levels(levels))
    }

    pub(super) fn push_decimal(
        &mut self,
        decimal: &Decimal,
        unscaled: &[u8],
        levels: Levels,
    ) -> Result<usize, DataError> {
        let Values::Bytes(data, ends) = &mut self.values else {
            return Err(DataError::new("the column does not allow a decimal"));
        };
        decimal.append(unscaled, data)?;
        ends.push(data.len());
        Ok(decimal.length + self.push_levels(levels))
    }

    /// Appends an entry's levels. They count as one byte.
    pub(super) fn push_levels(&mut self, levels: Levels) -> usize {
        self.rows += usize::from(levels.repetition == 0);
        if self.max_levels.definition == 0 {
            return 0;
        }
        self.definitions.push(levels.definition);
        if self.max_levels.repetition > 0 {
            self.repetitions.push(levels.repetition);
        }
        1
    }

    pub(super) fn truncate(&mut self, rows: usize) {
        while self.rows > rows {
            self.rows -= usize::from(self.repetitions.pop().is_none_or(|level| level == 0));
            if self.definitions.pop().is_some_and(|level| level < self.max_levels.definition) {
                continue;
            }
            match &mut self.values {
                Values::Boolean(values) => _ = values.pop(),
                Values::Int32(values) => _ = values.pop(),
                Values::Int64(values) => _ = values.pop(),
                Values::Float(values) => _ = values.pop(),
                Values::Double(values) => _ = values.pop(),
                Values::Bytes(data, ends) => {
                    ends.pop();
                    data.truncate(ends.last().copied().unwrap_or(0));
                }
            }
        }
    }

    pub(super) fn memory(&self) -> usize {
        fn capacity_bytes<T>(values: &Vec<T>) -> usize {
            values.capacity() * size_of::<T>()
        }
        let values = match &self.values {
            Values::Boolean(values) => capacity_bytes(values),
            Values::Int32(values) => capacity_bytes(values),
            Values::Int64(values) => capacity_bytes(values),
            Values::Float(values) => capacity_bytes(values),
            Values::Double(values) => capacity_bytes(values),
            Values::Bytes(data, ends) => capacity_bytes(data) + capacity_bytes(ends),
        };
        size_of::<Column>()
            + values
            + capacity_bytes(&self.definitions)
            + capacity_bytes(&self.repetitions)
    }
}
