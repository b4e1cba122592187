//! Character sets. The binlog stores text in its column's character set.

use std::collections::HashMap;

use bytes::Bytes;
use encoding_rs::Encoding;
use protocol::Str;

use super::session::Session;
use crate::error::Failure;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Charset {
    Binary,
    Utf8,
    Other(&'static Encoding),
    Unknown,
}

impl Charset {
    pub(super) fn named(name: &str) -> Charset {
        let label = match name {
            "" | "binary" => return Charset::Binary,
            "utf8" | "utf8mb3" | "utf8mb4" | "ascii" => return Charset::Utf8,
            "ucs2" | "utf16" => "utf-16be",
            "utf16le" => "utf-16le",
            "latin7" => "iso-8859-13",
            "koi8r" => "koi8-r",
            "koi8u" => "koi8-u",
            "cp932" => "sjis",
            "ujis" | "eucjpms" => "euc-jp",
            "euckr" => "euc-kr",
            "macroman" => "macintosh",
            "tis620" => "tis-620",
            // For example cp1250, gbk, and latin1, which both sides treat as windows-1252.
            same => same,
        };
        Encoding::for_label(label.as_bytes()).map_or(Charset::Unknown, Charset::Other)
    }

    pub(super) fn decode(self, bytes: Bytes) -> Option<Str> {
        match self {
            Charset::Utf8 | Charset::Binary => {
                let mended = || Str::copy(&String::from_utf8_lossy(&bytes));
                Some(Str::from_utf8(bytes.clone()).unwrap_or_else(|_| mended()))
            }
            Charset::Other(encoding) => {
                Some(encoding.decode_without_bom_handling(&bytes).0.into_owned().into())
            }
            Charset::Unknown => None,
        }
    }
}

/// Returns the character set of each collation id.
pub(super) async fn of_collations(
    session: &mut Session,
) -> Result<HashMap<usize, Charset>, Failure> {
    // Newer MariaDB versions give a collation one id per character set.
    let is_split =
        session.is_mariadb() && session.connection.conn()?.server_version() >= (10, 10, 0);
    let table = if is_split { "COLLATION_CHARACTER_SET_APPLICABILITY" } else { "COLLATIONS" };
    let rows = session
        .rows(&format!("SELECT ID, CHARACTER_SET_NAME FROM information_schema.{table}"))
        .await?;
    Ok(rows
        .iter()
        .filter_map(|[id, name]| Some((id.parse().ok()?, Charset::named(name))))
        .collect())
}
