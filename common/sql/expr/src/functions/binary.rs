//! Functions and operators on `bytea`, checksums, and the generation of UUIDs.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use memchr::memmem;
use ring::rand::{SecureRandom, SystemRandom};
use sha2::{Sha224, Sha256, Sha384, Sha512};
use sql_types::text::{bytea, check_size, reject_nul};
use sql_types::{Datum, Error, Result, SqlState, Uuid};

use super::strings::{int4, overlay_bounds, substr_range};
use super::{BYTEA, INT4, INT8, TEXT, UUID};
use crate::table::Category;
use crate::{Args, Volatility};

/// The bytes that fill one line of 76 characters in base64.
const BASE64_LINE_BYTES: usize = 57;

pub(super) fn register(table: &mut Category) {
    register_slicing(table);
    register_bits(table);
    register_encodings(table);
    register_checksums(table);
    table
        .add("gen_random_uuid", "Returns a random UUID of version 4.")
        .example("length(gen_random_uuid()::text)", "36")
        .scalar(&[], UUID, |_| random_uuid())
        .volatility(Volatility::Volatile);
}

fn register_slicing(table: &mut Category) {
    table
        .add("||", "Concatenates two byte strings.")
        .example(r"'\x01'::bytea || '\x02'::bytea", r"\x0102")
        .scalar(&[BYTEA, BYTEA], BYTEA, |args| concat(&[args[0].as_bytea()?, args[1].as_bytea()?]));
    table
        .add("length", "Counts the bytes, or the characters that they form in an encoding.")
        .example(r"length('\x0102'::bytea)", "2")
        .scalar(&[BYTEA], INT4, |args| int4(args[0].as_bytea()?.len()))
        .scalar(&[BYTEA, TEXT], INT4, |args| int4(decode_utf8(args)?.chars().count()));
    table
        .add("octet_length", "Counts the bytes of a byte string.")
        .example(r"octet_length('\x0102'::bytea)", "2")
        .scalar(&[BYTEA], INT4, |args| int4(args[0].as_bytea()?.len()));
    for (name, example) in [
        ("substr", r"substr('\x010203'::bytea, 2, 1)"),
        ("substring", r"substring('\x010203'::bytea FROM 2 FOR 1)"),
    ] {
        table
            .add(name, "Returns the bytes from a position, optionally limited to a count.")
            .example(example, r"\x02")
            .scalar(&[BYTEA, INT4], BYTEA, substr)
            .scalar(&[BYTEA, INT4, INT4], BYTEA, substr);
    }
    table
        .add("position", "Returns the position of the first occurrence of a byte string, or 0.")
        .example(r"position('\x02'::bytea IN '\x0102'::bytea)", "2")
        .scalar(&[BYTEA, BYTEA], INT4, |args| {
            let found = memmem::find(args[0].as_bytea()?, args[1].as_bytea()?);
            int4(found.map_or(0, |index| index + 1))
        });
    table
        .add("overlay", "Replaces the bytes from a position with another byte string.")
        .example(r"overlay('\x010203'::bytea PLACING '\xff'::bytea FROM 2)", r"\x01ff03")
        .scalar(&[BYTEA, BYTEA, INT4], BYTEA, overlay)
        .scalar(&[BYTEA, BYTEA, INT4, INT4], BYTEA, overlay);
    table
        .add("btrim", "Removes the given bytes from both ends.")
        .example(r"btrim('\x000100'::bytea, '\x00'::bytea)", r"\x01")
        .scalar(&[BYTEA, BYTEA], BYTEA, |args| {
            let listed = ByteSet::new(args[1].as_bytea()?);
            Ok(to_datum(listed.trim_end(listed.trim_start(args[0].as_bytea()?))))
        });
    table
        .add("ltrim", "Removes the given bytes from the start.")
        .example(r"ltrim('\x000100'::bytea, '\x00'::bytea)", r"\x0100")
        .scalar(&[BYTEA, BYTEA], BYTEA, |args| {
            Ok(to_datum(ByteSet::new(args[1].as_bytea()?).trim_start(args[0].as_bytea()?)))
        });
    table
        .add("rtrim", "Removes the given bytes from the end.")
        .example(r"rtrim('\x000100'::bytea, '\x00'::bytea)", r"\x0001")
        .scalar(&[BYTEA, BYTEA], BYTEA, |args| {
            Ok(to_datum(ByteSet::new(args[1].as_bytea()?).trim_end(args[0].as_bytea()?)))
        });
}

fn register_bits(table: &mut Category) {
    table
        .add("bit_length", "Counts the bits of a byte string.")
        .example(r"bit_length('\x0102'::bytea)", "16")
        .scalar(&[BYTEA], INT4, |args| int4(args[0].as_bytea()?.len().saturating_mul(8)));
    table
        .add("bit_count", "Counts the bits that are set.")
        .example(r"bit_count('\x0103'::bytea)", "3")
        .scalar(&[BYTEA], INT8, |args| {
            let counts = args[0].as_bytea()?.iter().map(|byte| i64::from(byte.count_ones()));
            Ok(Datum::Int8(counts.sum()))
        });
    table
        .add("get_byte", "Returns the byte at an index, which starts at 0.")
        .example(r"get_byte('\x01ff'::bytea, 1)", "255")
        .scalar(&[BYTEA, INT4], INT4, get_byte);
    table
        .add("get_bit", "Returns the bit at an index; bit 0 is the lowest of the first byte.")
        .example(r"get_bit('\x02'::bytea, 1)", "1")
        .scalar(&[BYTEA, INT8], INT4, get_bit);
    table
        .add("set_byte", "Replaces the byte at an index, which starts at 0.")
        .example(r"set_byte('\x0102'::bytea, 1, 255)", r"\x01ff")
        .scalar(&[BYTEA, INT4, INT4], BYTEA, set_byte);
    table
        .add("set_bit", "Replaces the bit at an index; bit 0 is the lowest of the first byte.")
        .example(r"set_bit('\x00'::bytea, 1, 1)", r"\x02")
        .scalar(&[BYTEA, INT8, INT4], BYTEA, set_bit);
}

fn register_encodings(table: &mut Category) {
    table
        .add("encode", "Writes bytes as text in the format `base64`, `hex` or `escape`.")
        .example("encode('abc', 'base64')", "YWJj")
        .scalar(&[BYTEA, TEXT], TEXT, encode);
    table
        .add("decode", "Reads bytes from text in the format `base64`, `hex` or `escape`.")
        .example("decode('YWJj', 'base64')", r"\x616263")
        .scalar(&[TEXT, TEXT], BYTEA, decode);
    table
        .add("convert_to", "Returns the bytes of a text; the encoding must be `UTF8`.")
        .example("convert_to('é', 'UTF8')", r"\xc3a9")
        .scalar(&[TEXT, TEXT], BYTEA, |args| {
            require_utf8(args[1].as_text()?)?;
            Ok(to_datum(args[0].as_text()?.as_bytes()))
        });
    table
        .add("convert_from", "Reads bytes as text; the encoding must be `UTF8`.")
        .example(r"convert_from('\xc3a9', 'UTF8')", "é")
        .scalar(&[BYTEA, TEXT], TEXT, |args| Ok(decode_utf8(args)?.into()));
}

fn register_checksums(table: &mut Category) {
    table
        .add("md5", "Returns the MD5 hash as hexadecimal text.")
        .example("md5('abc')", "900150983cd24fb0d6963f7d28e17f72")
        .scalar(&[TEXT], TEXT, |args| Ok(md5_hex(args[0].as_text()?.as_bytes())))
        .scalar(&[BYTEA], TEXT, |args| Ok(md5_hex(args[0].as_bytea()?)));
    table
        .add("sha224", "Returns the SHA-224 hash.")
        .example("substr(sha224('abc'), 1, 4)", r"\x23097d22")
        .scalar(&[BYTEA], BYTEA, |args| Ok(to_datum(&Sha224::digest(args[0].as_bytea()?))));
    table
        .add("sha256", "Returns the SHA-256 hash.")
        .example("substr(sha256('abc'), 1, 4)", r"\xba7816bf")
        .scalar(&[BYTEA], BYTEA, |args| Ok(to_datum(&Sha256::digest(args[0].as_bytea()?))));
    table
        .add("sha384", "Returns the SHA-384 hash.")
        .example("substr(sha384('abc'), 1, 4)", r"\xcb00753f")
        .scalar(&[BYTEA], BYTEA, |args| Ok(to_datum(&Sha384::digest(args[0].as_bytea()?))));
    table
        .add("sha512", "Returns the SHA-512 hash.")
        .example("substr(sha512('abc'), 1, 4)", r"\xddaf35a1")
        .scalar(&[BYTEA], BYTEA, |args| Ok(to_datum(&Sha512::digest(args[0].as_bytea()?))));
}

fn to_datum(bytes: &[u8]) -> Datum {
    Datum::Bytea(bytes.into())
}

fn concat(parts: &[&[u8]]) -> Result<Datum> {
    check_size(parts.iter().map(|part| part.len()).sum())?;
    Ok(parts.concat().into())
}

/// Splits `bytes` after `count` bytes, or at its end.
fn split(bytes: &[u8], count: usize) -> (&[u8], &[u8]) {
    bytes.split_at(count.min(bytes.len()))
}

fn substr(args: Args<'_>) -> Result<Datum> {
    let range = substr_range(args)?;
    let (_, rest) = split(args[0].as_bytea()?, range.start);
    Ok(to_datum(split(rest, range.len()).0))
}

fn overlay(args: Args<'_>) -> Result<Datum> {
    let bytes = args[0].as_bytea()?;
    let new = args[1].as_bytea()?;
    let (prefix, suffix) = overlay_bounds(args, new.len())?;
    concat(&[split(bytes, prefix).0, new, split(bytes, suffix).1])
}

struct ByteSet([bool; 256]);

impl ByteSet {
    fn new(bytes: &[u8]) -> Self {
        let mut members = [false; 256];
        for &byte in bytes {
            members[usize::from(byte)] = true;
        }
        Self(members)
    }

    fn trim_start<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        let first = bytes.iter().position(|&byte| !self.0[usize::from(byte)]);
        split(bytes, first.unwrap_or(bytes.len())).1
    }

    fn trim_end<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        let last = bytes.iter().rposition(|&byte| !self.0[usize::from(byte)]);
        split(bytes, last.map_or(0, |last| last + 1)).0
    }
}

/// Returns the index of a byte that exists in `bytes`.
fn check_index(bytes: &[u8], index: i64) -> Result<usize> {
    let index = usize::try_from(index).ok().filter(|&index| index < bytes.len());
    index.ok_or_else(|| Error::new(SqlState::ArraySubscriptError, "index out of valid range"))
}

fn get_byte(args: Args<'_>) -> Result<Datum> {
    let bytes = args[0].as_bytea()?;
    let index = check_index(bytes, args[1].as_integer()?)?;
    Ok(Datum::Int4(bytes[index].into()))
}

fn get_bit(args: Args<'_>) -> Result<Datum> {
    let bytes = args[0].as_bytea()?;
    let bit = args[1].as_integer()?;
    let index = check_index(bytes, bit.div_euclid(8))?;
    Ok(Datum::Int4(i32::from((bytes[index] >> (bit % 8)) & 1)))
}

fn set_byte(args: Args<'_>) -> Result<Datum> {
    let mut bytes = args[0].as_bytea()?.to_vec();
    let index = check_index(&bytes, args[1].as_integer()?)?;
    // PostgreSQL keeps the lowest eight bits.
    bytes[index] = args[2].as_int4()? as u8;
    Ok(bytes.into())
}

fn set_bit(args: Args<'_>) -> Result<Datum> {
    let mut bytes = args[0].as_bytea()?.to_vec();
    let bit = args[1].as_integer()?;
    let index = check_index(&bytes, bit.div_euclid(8))?;
    let mask = 1_u8 << (bit % 8);
    match args[2].as_int4()? {
        0 => bytes[index] &= !mask,
        1 => bytes[index] |= mask,
        _ => return Err(Error::new(SqlState::InvalidParameterValue, "new bit must be 0 or 1")),
    }
    Ok(bytes.into())
}

enum Format {
    Base64,
    Hex,
    Escape,
}

impl Format {
    fn parse(name: &str) -> Result<Self> {
        match name.to_ascii_lowercase().as_str() {
            "base64" => Ok(Self::Base64),
            "hex" => Ok(Self::Hex),
            "escape" => Ok(Self::Escape),
            _ => Err(Error::new(SqlState::InvalidParameterValue, "unrecognized encoding")
                .with_value(name)
                .with_hint("use base64, hex or escape")),
        }
    }
}

fn encode(args: Args<'_>) -> Result<Datum> {
    let bytes = args[0].as_bytea()?;
    let mut text = String::new();
    match Format::parse(args[1].as_text()?)? {
        Format::Base64 => {
            for line in bytes.chunks(BASE64_LINE_BYTES) {
                STANDARD.encode_string(line, &mut text);
                if line.len() == BASE64_LINE_BYTES {
                    text.push('\n');
                }
            }
        }
        Format::Hex => bytea::write_hex(bytes, &mut text),
        Format::Escape => bytea::write_escaped(bytes, &mut text),
    }
    check_size(text.len())?;
    Ok(text.into())
}

fn decode(args: Args<'_>) -> Result<Datum> {
    let text = args[0].as_text()?;
    let bytes = match Format::parse(args[1].as_text()?)? {
        Format::Base64 => parse_base64(text).ok_or_else(|| {
            Error::new(SqlState::InvalidParameterValue, "invalid base64 data").with_value(text)
        })?,
        Format::Hex => bytea::parse_hex(text)?,
        Format::Escape => bytea::parse_escaped(text)?,
    };
    Ok(bytes.into())
}

/// Parses base64 as PostgreSQL does. Unlike the `base64` crate, it accepts data after padding, and
/// shortens each later group as much as the padded one.
fn parse_base64(text: &str) -> Option<Vec<u8>> {
    const FULL_GROUP: usize = 3;
    let mut bytes = Vec::new();
    let mut group_len = FULL_GROUP;
    let mut bits = 0_u32;
    let mut filled = 0;
    for symbol in text.bytes().filter(|byte| !matches!(byte, b' ' | b'\t' | b'\n' | b'\r')) {
        let value = match symbol {
            b'A'..=b'Z' => symbol - b'A',
            b'a'..=b'z' => symbol - b'a' + 26,
            b'0'..=b'9' => symbol - b'0' + 52,
            b'+' => 62,
            b'/' => 63,
            b'=' if group_len < FULL_GROUP => 0,
            b'=' if filled >= 2 => {
                group_len = filled - 1;
                0
            }
            _ => return None,
        };
        bits = (bits << 6) | u32::from(value);
        filled = (filled + 1) % 4;
        if filled == 0 {
            bytes.extend(bits.to_be_bytes().into_iter().skip(1).take(group_len));
        }
    }
    (filled == 0).then_some(bytes)
}

/// Accepts the names of UTF-8, in which PostgreSQL ignores case and punctuation.
fn require_utf8(encoding: &str) -> Result<()> {
    let name = encoding.bytes().filter(u8::is_ascii_alphanumeric);
    let name = name.map(|byte| byte.to_ascii_lowercase());
    if name.clone().eq(*b"utf8") || name.eq(*b"unicode") {
        return Ok(());
    }
    Err(Error::unsupported("an encoding other than UTF8", "use 'UTF8'").with_value(encoding))
}

fn decode_utf8(args: Args<'_>) -> Result<&str> {
    require_utf8(args[1].as_text()?)?;
    let text = str::from_utf8(args.values[0].as_bytea()?).map_err(|_| {
        let message = "invalid byte sequence for encoding \"UTF8\"";
        Error::new(SqlState::CharacterNotInRepertoire, message)
    })?;
    reject_nul(text)
}

fn md5_hex(bytes: &[u8]) -> Datum {
    let mut text = String::new();
    bytea::write_hex(&Md5::digest(bytes), &mut text);
    text.into()
}

fn random_uuid() -> Result<Datum> {
    let mut bytes = [0; 16];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| Error::new(SqlState::IoError, "cannot generate random bytes"))?;
    // The version and the variant, from RFC 9562.
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    Ok(Uuid(bytes).into())
}

#[cfg(test)]
mod tests {
    use crate::functions::strings::tests::check;

    #[test]
    fn addresses_bytes_and_bits() {
        check(&[
            r"substr|\x010203|0|3 => \x0102",
            r"substr|\x010203|9 => \x",
            r"overlay|\x010203|\xff|3|-1 => \x0102ff0203",
            r"btrim|\x0000|\x00 => \x",
            r"get_byte|\x01|1 => 2202E",
            r"get_bit|\x01|-1 => 2202E",
            r"set_byte|\x01|0|-1 => \xff",
            r"set_bit|\x01|0|2 => 22023",
        ]);
    }

    #[test]
    fn converts_between_bytes_and_text() {
        check(&[
            r"encode|\x005c61ff|ESCAPE => \000\\a\377",
            r"decode|YQ = =|base64 => \x61",
            r"decode|YQ==YWJj|base64 => \x6161",
            "decode|YQ|base64 => 22023",
            "decode|Y===|base64 => 22023",
            "decode|a|base32 => 22023",
            r"convert_from|\xff|utf-8 => 22021",
            r"convert_from|\x00|utf-8 => 22021",
            "convert_to|a|latin1 => 0A000",
        ]);
        check(&[&format!(r"encode|\x{}|base64 => {}{}", "00".repeat(57), "A".repeat(76), '\n')]);
    }
}
