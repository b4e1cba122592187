//! Rejects files that would exhaust the stack or memory in the unbounded parser and linker.

use protox::file::File;
use protox::prost::{DecodeError, Message};
use protox::prost_reflect::{DynamicMessage, ReflectMessage, Value};

use crate::MAX_NAME_BYTES;

/// Maximum bracket depth and option name parts. Each adds a level of recursion.
const MAX_NESTING: usize = 32;

#[derive(Debug, thiserror::Error)]
pub(super) enum LimitError {
    #[error("it is nested more than {MAX_NESTING} levels deep")]
    TooDeep,
    #[error("it has a name of more than {MAX_NAME_BYTES} bytes")]
    NameTooLong,
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

fn check_depth(depth: usize) -> Result<(), LimitError> {
    if depth > MAX_NESTING {
        return Err(LimitError::TooDeep);
    }
    Ok(())
}

/// Checks a file that is parsed and not yet linked.
pub(super) fn check_file(file: &File) -> Result<(), LimitError> {
    let file = file.file_descriptor_proto();
    let parts = DynamicMessage::decode(file.descriptor(), file.encode_to_vec().as_slice());
    check_part(&parts?)
}

fn check_part(part: &DynamicMessage) -> Result<(), LimitError> {
    part.fields().try_for_each(|(field, value)| match (field.name(), value) {
        // The option `(a).b.c` is a message inside a message.
        ("name", Value::List(parts)) => check_depth(parts.len()),
        ("aggregate_value", Value::String(text)) => check_text(text),
        // The linker copies a name into the full name of every nested element.
        ("name" | "package", Value::String(name)) if name.len() > MAX_NAME_BYTES => {
            Err(LimitError::NameTooLong)
        }
        (_, Value::Message(inner)) => check_part(inner),
        (_, Value::List(items)) => {
            items.iter().filter_map(Value::as_message).try_for_each(check_part)
        }
        _ => Ok(()),
    })
}

/// Checks the nesting of brackets outside of strings and comments.
pub(super) fn check_text(text: &str) -> Result<(), LimitError> {
    let mut open = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        rest = match (first, tail) {
            (b'/', [b'/', ..]) | (b'#', _) => skip_past(tail, b"\n"),
            (b'/', [b'*', comment @ ..]) => skip_past(comment, b"*/"),
            (b'"' | b'\'', _) => skip_string(tail, *first),
            (b'{' | b'[' | b'<', _) => {
                open.push(*first);
                check_depth(open.len())?;
                tail
            }
            _ => {
                // The parser skips unmatched closing brackets in option values.
                open.pop_if(|last| matches!(&[*last, *first], b"{}" | b"[]" | b"<>"));
                tail
            }
        };
    }
    Ok(())
}

fn skip_past<'a>(text: &'a [u8], end: &[u8]) -> &'a [u8] {
    text.windows(end.len())
        .position(|window| window == end)
        .map_or(&[], |at| &text[at + end.len()..])
}

fn skip_string(mut text: &[u8], quote: u8) -> &[u8] {
    loop {
        text = match text {
            [b'\\', _, rest @ ..] => rest,
            [last, rest @ ..] if *last == quote || *last == b'\n' => return rest,
            [_, rest @ ..] => rest,
            [] => return text,
        };
    }
}
