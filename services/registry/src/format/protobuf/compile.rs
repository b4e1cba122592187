//! Links a schema with its imports. No file is ever opened.

use std::collections::HashMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::prost::Message;
use protox::prost::encoding::string;

use super::{Schema, limits};
use crate::format::{Import, InvalidSchema};

/// File name of the root schema.
const NAME: &str = "default";

/// Imports that serializers use without registering them, in addition to `google/protobuf/`.
const BUILT_IN: [(&str, &str); 4] = [
    (
        "confluent/meta.proto",
        r#"syntax = "proto3"; package confluent; import "google/protobuf/descriptor.proto";
        message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; }
        extend google.protobuf.FileOptions { Meta file_meta = 1088; }
        extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
        extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
        extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
        extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; }"#,
    ),
    (
        "confluent/type/decimal.proto",
        r#"syntax = "proto3"; package confluent.type;
        message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }"#,
    ),
    (
        "google/type/date.proto",
        r#"syntax = "proto3"; package google.type;
        message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"#,
    ),
    (
        "google/type/timeofday.proto",
        r#"syntax = "proto3"; package google.type;
        message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"#,
    ),
];

#[derive(Clone, Debug)]
pub(super) enum Source {
    Text(String),
    Descriptor(Vec<u8>),
}

impl Source {
    /// Schema text is never valid base64, which has no spaces or semicolons.
    pub(super) fn new(text: &str) -> Source {
        STANDARD.decode(text).map_or_else(|_| Source::Text(text.to_owned()), Source::Descriptor)
    }
}

struct Files(HashMap<String, Source>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        let built_in = BUILT_IN.iter().find(|(known, _)| *known == name);
        let file = match (self.0.get(name), built_in) {
            (Some(Source::Text(text)), _) => {
                limits::check_text(text).map_err(protox::Error::new)?;
                File::from_source(name, text)
            }
            (Some(Source::Descriptor(descriptor)), _) => {
                // The last value of a field wins, so this renames the file.
                let mut renamed = descriptor.clone();
                string::encode(1, &name.to_owned(), &mut renamed);
                File::decode_file_descriptor_proto(renamed.as_slice()).map_err(protox::Error::new)
            }
            (None, Some((_, text))) => return File::from_source(name, text),
            (None, None) => return GoogleFileResolver::new().open_file(name),
        }?;
        limits::check_file(&file).map_err(protox::Error::new)?;
        Ok(file)
    }
}

pub(super) fn compile(source: Source, imports: &[Import<'_>]) -> Result<Schema, InvalidSchema> {
    let imports = imports.iter().map(|import| (import.name.to_owned(), Source::new(import.text)));
    let files: HashMap<_, _> = imports.chain([(NAME.to_owned(), source)]).collect();
    let mut compiler = Compiler::with_file_resolver(Files(files));
    // Only the debug form names the line and the column.
    compiler.open_file(NAME).map_err(|error| InvalidSchema(format!("{error:?}")))?;
    // A single-file set has the same encoding as a bytes value: the file in field 1.
    let set = Vec::<u8>::decode(compiler.encode_file_descriptor_set().as_slice()).ok();
    let file = compiler.descriptor_pool().get_file_by_name(NAME);
    let schema = file.zip(set).map(|(file, descriptor)| Schema { file, descriptor });
    schema.ok_or_else(|| InvalidSchema("it has no file".to_owned()))
}
