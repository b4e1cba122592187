//! Fuzzes the `pgoutput` and text value parsers.

use bytes::Bytes;

use super::types::Decoder;
use super::{pgoutput, text};
use crate::cursor::Cursor;
use crate::mapping::time::Unit;
use crate::mapping::{Binary, Decimal};

pub(crate) fn parse(bytes: &Bytes) {
    pgoutput::parse(Cursor(bytes.clone()));
    text::constant(&String::from_utf8_lossy(bytes));
    for decoder in [
        Decoder::Bytes(Binary::Bytes),
        Decoder::Bits,
        Decoder::Money(Decimal::Scaled(2)),
        Decoder::Date,
        Decoder::Time(Unit::Millis32),
        Decoder::ZonedTimestamp(6),
        Decoder::ZonedTime,
        Decoder::Interval,
        Decoder::HstoreJson,
        Decoder::Array(Box::new(Decoder::Timestamp(Unit::Micros))),
    ] {
        decoder.value(bytes.clone());
    }
}
