//! The formats in which a separator follows each value: JSON, strings and raw bytes.

mod decompressor;
mod gzip;
mod reader;
mod writer;

pub(crate) use self::reader::Reader;
pub(crate) use self::writer::Writer;
use crate::FormatKind;
use crate::config::Settings;

fn separator(kind: FormatKind, settings: &Settings) -> &[u8] {
    if kind == FormatKind::Bytes { &settings.separator } else { b"\n" }
}
