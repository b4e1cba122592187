//! Compiles a schema and its imports to descriptors, without file access.

use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::prost_reflect::{FieldDescriptor, FileDescriptor, MapKey};

use crate::format::{Definition, FormatError};
use crate::limits::check_depth;

/// File name of the root schema, distinct from any import.
const OWN: &str = "(schema)";

pub(super) const META: &str = "confluent/meta.proto";

/// Files that serializers import without registering, in addition to `google/protobuf/`.
const KNOWN: [(&str, &str); 4] = [
    (
        META,
        "package confluent; import 'google/protobuf/descriptor.proto';
         message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
         extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
         extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
         extend google.protobuf.FileOptions { Meta file_meta = 1088; }
         extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }
         extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }",
    ),
    (
        "confluent/type/decimal.proto",
        "package confluent.type;
         message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }",
    ),
    (
        "google/type/date.proto",
        "package google.type; message Date { int32 year = 1; int32 month = 2; int32 day = 3; }",
    ),
    (
        "google/type/timeofday.proto",
        "package google.type;
         message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }",
    ),
];

struct Texts(Vec<(String, String)>);

impl FileResolver for Texts {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match self.0.iter().find(|(known, _)| known == name) {
            Some((_, text)) => File::from_source(name, text),
            None => GoogleFileResolver::new().open_file(name),
        }
    }
}

pub(super) fn compile(definition: &Definition) -> Result<FileDescriptor, FormatError> {
    let mut texts = vec![(OWN.to_owned(), definition.text.clone())];
    texts.extend(definition.imports.iter().cloned());
    texts.iter().try_for_each(|(_, text)| check_nesting(text))?;
    texts.extend(KNOWN.map(|(name, text)| (name.to_owned(), format!("syntax = 'proto3'; {text}"))));
    let invalid = |why| FormatError::schema(format!("the Protobuf schema is not valid: {why}"));
    let mut compiler = Compiler::with_file_resolver(Texts(texts));
    compiler.open_file(OWN).map_err(|error| invalid(error.to_string()))?;
    compiler.descriptor_pool().get_file_by_name(OWN).ok_or_else(|| invalid("it is empty".into()))
}

/// Limits bracket nesting, because the parser's recursion is unbounded.
fn check_nesting(text: &str) -> Result<(), FormatError> {
    let (mut letters, mut open, mut dots) = (text.bytes().peekable(), Vec::new(), 0);
    while let Some(letter) = letters.next() {
        match letter {
            b'{' | b'[' | b'<' => open.push(letter),
            // The parser skips unmatched closing brackets in option values.
            b'}' | b']' | b'>' => {
                open.pop_if(|last| matches!(&[*last, letter], b"{}" | b"[]" | b"<>"));
            }
            // The option `(a).b.c` denotes nested messages. The symbols below end a name.
            b'.' => dots += 1,
            b';' | b'=' | b',' | b':' => dots = 0,
            b'"' | b'\'' => {
                while let Some(inner) = letters.next().filter(|c| ![letter, b'\n'].contains(c)) {
                    letters.next_if(|_| inner == b'\\');
                }
            }
            b'/' if letters.next_if_eq(&b'*').is_some() => {
                while letters.any(|c| c == b'*') && letters.next_if_eq(&b'/').is_none() {}
            }
            b'/' | b'#' => _ = letters.find(|c| *c == b'\n'),
            _ => {}
        }
        // The parser's stack frames are large, so allow half the depth.
        check_depth(2 * open.len().max(dots))?;
    }
    Ok(())
}

/// Returns a parameter of `confluent.field_meta`, which holds metadata that Protobuf cannot
/// express.
pub(super) fn meta(field: &FieldDescriptor, name: &str) -> Option<String> {
    let options = field.options();
    let (_, meta) =
        options.extensions().find(|(one, _)| one.full_name() == "confluent.field_meta")?;
    let parameters = meta.as_message()?.get_field_by_name("params")?;
    Some(parameters.as_map()?.get(&MapKey::String(name.to_owned()))?.as_str()?.to_owned())
}
