//! Compiles a schema that is given as text or as a descriptor.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protox::prost::Message;
use schema_parser::protobuf::{self, Source};

use super::Schema;
use crate::format::{Import, InvalidSchema};

/// File name of the root schema.
const NAME: &str = "default";

/// Schema text is never valid base64, which has no spaces or semicolons.
pub(super) fn source(text: &str) -> Source {
    STANDARD.decode(text).map_or_else(|_| Source::Text(text.to_owned()), Source::Descriptor)
}

pub(super) fn compile(root: Source, imports: &[Import<'_>]) -> Result<Schema, InvalidSchema> {
    let imports = imports.iter().map(|import| (import.name.to_owned(), source(import.text)));
    let compiler = protobuf::compile(NAME, imports.chain([(NAME.to_owned(), root)]));
    let compiler = compiler.map_err(|error| match error.file() {
        // Only the debug form names the line and the column.
        Some(_) => InvalidSchema(format!("{error:?}")),
        None => InvalidSchema(error.to_string()),
    })?;
    // A single-file set has the same encoding as a bytes value: the file in field 1.
    let set = Vec::<u8>::decode(compiler.encode_file_descriptor_set().as_slice()).ok();
    let file = compiler.descriptor_pool().get_file_by_name(NAME);
    let schema = file.zip(set).map(|(file, descriptor)| Schema { file, descriptor });
    schema.ok_or_else(|| InvalidSchema("it has no file".to_owned()))
}
