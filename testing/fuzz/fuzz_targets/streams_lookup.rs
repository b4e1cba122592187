//! Fuzzes the URL templates of lookups, and the parser of their responses. Sends no request.
#![no_main]

#[path = "../../../streams/src/lookup/url.rs"]
mod url;

use bytes::Bytes;
use protocol::Str;
use streams::{Format, Map, Serde, Value};
use url::UrlTemplate;

libfuzzer_sys::fuzz_target!(|input: (&str, &str, &[u8])| {
    let (template, param, response) = input;
    check_url(template, param);
    check_response(response);
});

/// A parameter must not change the structure of the URL.
fn check_url(template: &str, param: &str) -> Option<()> {
    let template = UrlTemplate::parse(template).ok()?;
    let structure = |text| {
        let params: Map =
            template.params().map(|name| (Str::copy(name), Value::text(text))).collect();
        let url = template.expand(&Value::Map(params.into())).ok()??;
        let separators = |part: &str| part.matches(['/', '&', '=']).count();
        Some((url.origin(), separators(url.path()), url.query().map(separators)))
    };
    assert_eq!(structure(param)?, structure("x")?);
    Some(())
}

/// A response must keep its value in a store or a repartition topic.
fn check_response(body: &[u8]) {
    let format = Format::from(Serde::Json).with_exact_numbers();
    if let Ok(value) = format.read(Some(&Bytes::copy_from_slice(body))) {
        assert_eq!(format.read(format.write(&value).unwrap().as_ref()).unwrap(), value);
    }
}
