//! Fuzzes the types in the signatures of functions.
#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| {
    if let Ok(ty) = text.parse::<function_api::Type>() {
        assert_eq!(ty.to_string().parse(), Ok(ty));
    }
});
