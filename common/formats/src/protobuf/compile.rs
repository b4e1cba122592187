//! Compiles a schema and its imports to descriptors, without file access.

use protox::prost_reflect::{FieldDescriptor, FileDescriptor, MapKey};
use schema_parser::protobuf::{self, Source};

use crate::format::{Definition, FormatError};

/// File name of the root schema, distinct from any import.
const ROOT: &str = "(schema)";

pub(super) fn compile(definition: &Definition) -> Result<FileDescriptor, FormatError> {
    // The first of several imports with the same name applies.
    let imports = definition.imports.iter().rev().cloned();
    let texts = imports.chain([(ROOT.to_owned(), definition.text.clone())]);
    let invalid =
        |reason| FormatError::schema(format!("the Protobuf schema is not valid: {reason}"));
    let compiler = protobuf::compile(ROOT, texts.map(|(name, text)| (name, Source::Text(text))))
        .map_err(|error| invalid(error.to_string()))?;
    compiler.descriptor_pool().get_file_by_name(ROOT).ok_or_else(|| invalid("it is empty".into()))
}

/// Returns a parameter of `confluent.field_meta`, which holds metadata that Protobuf cannot
/// express.
pub(super) fn meta(field: &FieldDescriptor, name: &str) -> Option<String> {
    let options = field.options();
    let (_, meta) = options
        .extensions()
        .find(|(extension, _)| extension.full_name() == "confluent.field_meta")?;
    let parameters = meta.as_message()?.get_field_by_name("params")?;
    Some(parameters.as_map()?.get(&MapKey::String(name.to_owned()))?.as_str()?.to_owned())
}
