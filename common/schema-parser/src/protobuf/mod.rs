//! Links a Protobuf schema with its imports. No file is ever opened.

mod limits;

use std::collections::HashMap;

use protox::Compiler;
use protox::file::{File, FileResolver, GoogleFileResolver};
use protox::prost::encoding::string;

/// The file that defines Confluent's metadata options.
pub const META: &str = "confluent/meta.proto";

/// Imports that serializers use without registering them, in addition to `google/protobuf/`.
const BUILT_IN: [(&str, &str); 4] = [
    (
        META,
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

/// The contents of a file.
#[derive(Clone, Debug)]
pub enum Source {
    Text(String),
    /// An encoded `FileDescriptorProto`.
    Descriptor(Vec<u8>),
}

struct Files(HashMap<String, Source>);

impl FileResolver for Files {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        let built_in = BUILT_IN.iter().find(|(file_name, _)| *file_name == name);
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

/// Compiles the file `root`. If several `files` have the same name, the last one applies.
pub fn compile(
    root: &str,
    files: impl IntoIterator<Item = (String, Source)>,
) -> Result<Compiler, protox::Error> {
    let mut compiler = Compiler::with_file_resolver(Files(files.into_iter().collect()));
    compiler.open_file(root)?;
    Ok(compiler)
}
