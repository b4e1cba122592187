//! Numbers as text, as Java's `toString` writes them.

use super::logical::decimal_to_string;

/// `Float.toString`.
pub fn float32(number: f32) -> String {
    float(f64::from(number), (number.to_string(), format!("{number:E}")))
}

/// `Double.toString`.
pub fn float64(number: f64) -> String {
    float(number, (number.to_string(), format!("{number:E}")))
}

/// Uses plain notation from 0.001 up to 10 million, else scientific, always with a fraction.
/// `plain` and `scientific` are the shortest round-trip forms.
fn float(number: f64, (plain, scientific): (String, String)) -> String {
    let magnitude = number.abs();
    if number.is_nan() {
        return "NaN".to_owned();
    }
    if number.is_infinite() {
        return if number > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if magnitude == 0.0 || (1e-3..1e7).contains(&magnitude) {
        return if plain.contains('.') { plain } else { format!("{plain}.0") };
    }
    match scientific.split_once('E') {
        Some((mantissa, exponent)) if !mantissa.contains('.') => format!("{mantissa}.0E{exponent}"),
        _ => scientific,
    }
}

/// `BigDecimal.toString`: with an exponent where there would be many zeros. `None` as for
/// [`decimal_to_string`].
pub fn decimal(unscaled: &[u8], scale: i32) -> Option<String> {
    let digits = decimal_to_string(unscaled, 0)?;
    let (sign, digits) = match digits.strip_prefix('-') {
        Some(digits) => ("-", digits),
        None => ("", digits.as_str()),
    };
    let exponent = i32::try_from(digits.len()).ok()? - 1 - scale;
    if scale >= 0 && exponent >= -6 {
        return decimal_to_string(unscaled, scale);
    }
    let (first, rest) = digits.split_at(1);
    let point = if rest.is_empty() { "" } else { "." };
    Some(format!("{sign}{first}{point}{rest}E{exponent:+}"))
}
