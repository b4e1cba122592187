//! Runs the readers on arbitrary bytes. Shared by the `corruption` tests and the `fuzz` target.

use bytes::Bytes;
use connect_api::config::Config;
use connect_file_formats::{FileFormat, Next};

/// A few bytes may stand for any number of values.
const MAX_STEPS: usize = 100_000;

/// Returns whether the format with this class accepts the bytes.
pub(crate) fn file(class: &str, data: &[u8]) -> bool {
    let config = Config::from_iter([("format.class".to_owned(), class.to_owned())]);
    let mut reader = FileFormat::parse(&config).unwrap().reader(data.len() as u64);
    for _ in 0..MAX_STEPS {
        match reader.read() {
            Ok(Next::Value(_)) => {}
            Ok(Next::Needs(range)) => {
                assert!(!range.is_empty());
                reader.supply(Bytes::copy_from_slice(
                    &data[range.start as usize..range.end as usize],
                ));
            }
            Ok(Next::End) => break,
            Err(_) => return false,
        }
    }
    true
}
