//! Rejects files that would exhaust the stack or memory in the unbounded parser and linker.

use protox::file::File;
use protox::prost::Message;
use protox::prost_reflect::{DynamicMessage, ReflectMessage, Value};

use crate::format::{InvalidSchema, MAX_NAME_BYTES};

/// Maximum bracket depth and option name parts. Each adds a level of recursion.
const MAX_NESTING: usize = 32;

fn check_depth(depth: usize) -> Result<(), InvalidSchema> {
    if depth > MAX_NESTING {
        return Err(InvalidSchema(format!("it is nested more than {MAX_NESTING} deep")));
    }
    Ok(())
}

/// Checks a file that is parsed and not yet linked.
pub(super) fn check_file(file: &File) -> Result<(), InvalidSchema> {
    let file = file.file_descriptor_proto();
    let parts = DynamicMessage::decode(file.descriptor(), file.encode_to_vec().as_slice());
    check_part(&parts.map_err(|error| InvalidSchema(error.to_string()))?)
}

fn check_part(part: &DynamicMessage) -> Result<(), InvalidSchema> {
    part.fields().try_for_each(|(field, value)| match (field.name(), value) {
        // The option `(a).b.c` is a message inside a message.
        ("name", Value::List(parts)) => check_depth(parts.len()),
        ("aggregate_value", Value::String(text)) => check_text(text),
        // The linker copies a name into the full name of every nested element.
        ("name" | "package", Value::String(name)) if name.len() > MAX_NAME_BYTES => {
            Err(InvalidSchema(format!("it has a name of more than {MAX_NAME_BYTES} bytes")))
        }
        (_, Value::Message(inner)) => check_part(inner),
        (_, Value::List(all)) => all.iter().filter_map(Value::as_message).try_for_each(check_part),
        _ => Ok(()),
    })
}

/// Checks the nesting of brackets outside of strings and comments.
pub(super) fn check_text(text: &str) -> Result<(), InvalidSchema> {
    let mut open = Vec::new();
    let mut rest = text.as_bytes();
    while let [first, tail @ ..] = rest {
        rest = match (first, tail) {
            (b'/', [b'/', ..]) | (b'#', _) => behind(tail, b"\n"),
            (b'/', [b'*', comment @ ..]) => behind(comment, b"*/"),
            (b'"' | b'\'', _) => behind_string(tail, *first),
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

fn behind<'a>(text: &'a [u8], end: &[u8]) -> &'a [u8] {
    text.windows(end.len())
        .position(|window| window == end)
        .map_or(&[], |at| &text[at + end.len()..])
}

fn behind_string(mut text: &[u8], quote: u8) -> &[u8] {
    loop {
        text = match text {
            [b'\\', _, rest @ ..] => rest,
            [last, rest @ ..] if *last == quote || *last == b'\n' => return rest,
            [_, rest @ ..] => rest,
            [] => return text,
        };
    }
}
