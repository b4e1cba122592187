//! Lists as Kafka's `ListSerializer` writes them. Each number has 4 bytes.
//!
//! | elements | bytes |
//! |---|---|
//! | fixed size | 0, null count, null indexes, element count, non-null elements |
//! | variable size | 1, element count, length-prefixed elements (-1 for null) |

use super::uuid::UUID_BYTES;
use super::{Codec, Format, FormatError};
use crate::{Type, Value};
use bytes::{Buf, BufMut, Bytes};
use std::collections::BTreeSet;

const FIXED_SIZE: u8 = 0;
const VARIABLE_SIZE: u8 = 1;
const NULL_LENGTH: i32 = -1;
/// Maximum serialized size. It exceeds any topic's limit, but lists of shared strings can reach it.
const MAX_BYTES: usize = 128 * 1024 * 1024;

impl Format {
    /// A list whose elements are null or in the format `element` (`ListSerializer`), which must
    /// need no registry.
    pub fn list(element: Format) -> Format {
        let element_bytes = match element.to_string().as_str() {
            "short" => Some(2),
            "int" | "float" => Some(4),
            "long" | "double" => Some(8),
            "uuid" => Some(UUID_BYTES),
            _ => None,
        };
        Format::new(List { element, element_bytes })
    }
}

/// The reason why bytes are not a serialized list.
#[derive(Debug, thiserror::Error)]
enum ListError {
    #[error("it begins with the byte {0:#04x}")]
    Strategy(u8),
    #[error("the bytes end before the list does")]
    Truncated,
    #[error("{0} is not a valid length")]
    Length(i32),
    #[error("{NULL_LENGTH} is not a valid count")]
    NullCount,
    #[error("element {0}: {1}")]
    Element(usize, FormatError),
    #[error("{0} bytes follow its last element")]
    TrailingBytes(usize),
}

#[derive(Debug)]
struct List {
    element: Format,
    /// Size of fixed-size elements, which Kafka writes without a length.
    element_bytes: Option<usize>,
}

impl List {
    fn elements(&self, mut input: Bytes) -> Result<Vec<Value>, ListError> {
        let (element_bytes, mut nulls) = match (input.try_get_u8(), self.element_bytes) {
            (Ok(VARIABLE_SIZE), _) => (None, BTreeSet::new()),
            (Ok(FIXED_SIZE), Some(bytes)) => {
                let indexes = (0..take_count(&mut input)?).map(|_| take_count(&mut input));
                (Some(bytes), indexes.collect::<Result<_, _>>()?)
            }
            (Ok(other), _) => return Err(ListError::Strategy(other)),
            (Err(_), _) => return Err(ListError::Truncated),
        };
        // Each element takes bytes of the input, so a wrong count ends the loop soon.
        let mut elements = Vec::new();
        for index in 0..take_count(&mut input)? {
            let length = match element_bytes {
                Some(bytes) => (!nulls.remove(&index)).then_some(bytes),
                None => take_length(&mut input)?,
            };
            if length.is_some_and(|length| length > input.len()) {
                return Err(ListError::Truncated);
            }
            let element = self.element.read(length.map(|length| input.split_to(length)).as_ref());
            elements.push(element.map_err(|error| ListError::Element(index, error))?);
        }
        match input.len() {
            0 => Ok(elements),
            remaining => Err(ListError::TrailingBytes(remaining)),
        }
    }
}

impl Codec for List {
    fn name(&self) -> String {
        format!("list({})", self.element)
    }

    fn type_of(&self) -> Type {
        Type::list(self.element.type_of())
    }

    fn read(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        let read_error = |reason| FormatError::Codec(format!("not a {}: {reason}", self.name()));
        self.elements(bytes.clone()).map(Value::list).map_err(read_error)
    }

    fn read_exact(&self, bytes: &Bytes) -> Result<Value, FormatError> {
        List { element: self.element.clone().with_exact_numbers(), ..*self }.read(bytes)
    }

    fn write(&self, value: &Value) -> Result<Bytes, FormatError> {
        let Value::List(elements) = value else { return Err(FormatError::wrong_type(value, self)) };
        let mut out = vec![if self.element_bytes.is_some() { FIXED_SIZE } else { VARIABLE_SIZE }];
        if self.element_bytes.is_some() {
            let nulls = || elements.iter().enumerate().filter(|(_, element)| element.is_null());
            put_count(&mut out, nulls().count())?;
            nulls().try_for_each(|(index, _)| put_count(&mut out, index))?;
        }
        put_count(&mut out, elements.len())?;
        for (index, element) in elements.iter().enumerate() {
            let element_error = |error| FormatError::Codec(format!("element {index}: {error}"));
            let bytes = self.element.write(element).map_err(element_error)?;
            match (&bytes, self.element_bytes) {
                (_, Some(_)) => {}
                (Some(bytes), None) => put_count(&mut out, bytes.len())?,
                (None, None) => out.put_i32(NULL_LENGTH),
            }
            out.put_slice(&bytes.unwrap_or_default());
            if out.len() > MAX_BYTES {
                return Err(too_long());
            }
        }
        Ok(out.into())
    }
}

/// `None` for null.
fn take_length(input: &mut Bytes) -> Result<Option<usize>, ListError> {
    match input.try_get_i32().map_err(|_| ListError::Truncated)? {
        NULL_LENGTH => Ok(None),
        length => length.try_into().map(Some).map_err(|_| ListError::Length(length)),
    }
}

fn take_count(input: &mut Bytes) -> Result<usize, ListError> {
    take_length(input)?.ok_or(ListError::NullCount)
}

fn put_count(out: &mut Vec<u8>, count: usize) -> Result<(), FormatError> {
    out.put_i32(count.try_into().map_err(|_| too_long())?);
    Ok(())
}

fn too_long() -> FormatError {
    FormatError::Codec(format!("the list exceeds {MAX_BYTES} bytes"))
}
