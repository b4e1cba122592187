//! Parser entry point for the fuzz target and a property test.

/// Feeds `bytes` to the parsers, which must not panic or hang.
pub fn parse(bytes: &[u8]) {
    crate::signal::Signal::parse("execute-snapshot", &String::from_utf8_lossy(bytes)).ok();
    let bytes = bytes::Bytes::copy_from_slice(bytes);
    crate::postgres::fuzz::parse(&bytes);
    crate::mysql::fuzz::parse(&bytes);
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #![proptest_config(crate::seeded())]

        #[test]
        fn arbitrary_bytes_never_panic(
            bytes in vec(prop_oneof![0u8..20, any::<u8>()], 0..80),
            text in "(UPDATE |DROP TABLE |WITH |P|\\{)?[-0-9/*!M#'`\"\\\\(),.:+ žTS]{0,30}",
        ) {
            super::parse(&bytes);
            super::parse(text.as_bytes());
        }
    }
}
