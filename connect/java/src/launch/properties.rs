//! Writes Java's `.properties` files.

use connect::config::Config;

/// Returns a file in ASCII, because Kafka reads it as ISO 8859-1.
pub(super) fn text(properties: &Config) -> String {
    let line = |(key, value): (&String, &String)| format!("{}={}\n", escape(key), escape(value));
    properties.iter().map(line).collect()
}

fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for unit in text.encode_utf16() {
        match u8::try_from(unit).map(char::from) {
            Ok(special @ (' ' | '!' | '#' | ':' | '=' | '\\')) => escaped.extend(['\\', special]),
            Ok(plain) if plain.is_ascii_graphic() => escaped.push(plain),
            _ => escaped.push_str(&format!("\\u{unit:04x}")),
        }
    }
    escaped
}
