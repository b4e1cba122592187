//! Protobuf schemas (proto2 and proto3): as text, or as a file descriptor in base64, which clients
//! outside Java send.

mod compare;
mod compile;
mod options;
mod print;
#[cfg(test)]
mod tests;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use schema_parser::protobuf::Source;

use super::{Import, InvalidSchema, Model, Parsed};
pub(super) use compare::compare;
use compile::{compile, source};

#[derive(Debug)]
pub(super) struct Schema {
    file: protox::prost_reflect::FileDescriptor,
    /// The file descriptor, without source locations.
    descriptor: Vec<u8>,
}

impl Schema {
    pub(super) fn serialized(&self) -> String {
        STANDARD.encode(&self.descriptor)
    }
}

pub(super) fn parse(text: &str, imports: &[Import<'_>]) -> Result<Parsed, InvalidSchema> {
    let source = source(text);
    let original = compile(source.clone(), imports)?;
    let printed = print::text(&original.file, false);
    // Reparse the printed form to verify that it is equivalent to the input.
    let (canonical, schema) = match (compile(Source::Text(printed.clone()), imports), source) {
        (Ok(reparsed), Source::Descriptor(_)) => (printed, reparsed),
        (Ok(reparsed), Source::Text(_)) if reparsed.descriptor == original.descriptor => {
            (printed, reparsed)
        }
        (Err(error), Source::Descriptor(_)) => {
            return Err(InvalidSchema(format!(
                "the descriptor cannot be stored; send the text: {error}"
            )));
        }
        // The schema uses an unprintable construct, such as a group.
        (_, Source::Text(text)) => {
            return Ok(Parsed {
                normalized: text.clone(),
                canonical: text,
                model: Model::Protobuf(original),
            });
        }
    };
    Ok(Parsed {
        canonical,
        normalized: print::text(&schema.file, true),
        model: Model::Protobuf(schema),
    })
}
