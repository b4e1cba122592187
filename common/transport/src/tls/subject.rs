//! The names in a certificate, as Java sees them.

use std::net::IpAddr;

use rustls::pki_types::ServerName;
use x509_parser::asn1_rs::{Any, Tag, ToDer};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::parse_x509_certificate;
use x509_parser::x509::AttributeTypeAndValue;

/// Attributes with an RFC 2253 keyword.
const KEYWORDS: [(&str, &str); 9] = [
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];

/// Formats the subject in RFC 2253 form, like `X500Principal.getName()`.
pub(super) fn distinguished_name(certificate: &[u8]) -> Option<String> {
    let (_, certificate) = parse_x509_certificate(certificate).ok()?;
    let mut parts = Vec::new();
    for part in certificate.subject().iter() {
        parts.push(part.iter().map(attribute).collect::<Option<Vec<_>>>()?.join("+"));
    }
    parts.reverse();
    Some(parts.join(","))
}

/// Returns the CN of a certificate without DNS names, which Java accepts as its host name.
pub(super) fn fallback_host(certificate: &X509Certificate<'_>) -> Option<String> {
    let is_dns = |name: &GeneralName<'_>| matches!(name, GeneralName::DNSName(_));
    let alternatives = certificate.subject_alternative_name().ok()?;
    if alternatives.is_some_and(|names| names.value.general_names.iter().any(is_dns)) {
        return None;
    }
    text(certificate.subject().iter_common_name().last()?.attr_value())
}

/// Returns whether an alternative name or the [`fallback_host`] matches `host`.
pub(super) fn matches_host(certificate: &X509Certificate<'_>, host: &ServerName<'_>) -> bool {
    let Ok(alternatives) = certificate.subject_alternative_name() else { return false };
    let fallback = fallback_host(certificate);
    let fallback = fallback.as_deref().map(GeneralName::DNSName);
    let names = alternatives.iter().flat_map(|names| &names.value.general_names);
    names.chain(&fallback).any(|name| match (name, host) {
        (GeneralName::DNSName(name), ServerName::DnsName(host)) => {
            match name.strip_prefix("*.").zip(host.as_ref().split_once('.')) {
                Some((domain, (_, parent))) => domain.eq_ignore_ascii_case(parent),
                None => name.eq_ignore_ascii_case(host.as_ref()),
            }
        }
        (GeneralName::IPAddress(bytes), ServerName::IpAddress(host)) => match IpAddr::from(*host) {
            IpAddr::V4(host) => *bytes == host.octets(),
            IpAddr::V6(host) => *bytes == host.octets(),
        },
        _ => false,
    })
}

fn attribute(attribute: &AttributeTypeAndValue<'_>) -> Option<String> {
    let oid = attribute.attr_type().to_id_string();
    let keyword =
        KEYWORDS.iter().find(|(keyword_oid, _)| *keyword_oid == oid).map(|(_, keyword)| *keyword);
    let value = match keyword.and(text(attribute.attr_value())) {
        Some(text) => escaped(&text),
        None => {
            let der = attribute.attr_value().to_der_vec().ok()?;
            der.iter().fold("#".to_owned(), |hex, byte| hex + &format!("{byte:02x}"))
        }
    };
    Some(format!("{}={value}", keyword.unwrap_or(&oid)))
}

pub(super) fn text(value: &Any<'_>) -> Option<String> {
    match value.tag() {
        Tag::Utf8String | Tag::PrintableString | Tag::Ia5String | Tag::GeneralString => {
            String::from_utf8(value.data.to_vec()).ok()
        }
        Tag::T61String => Some(value.data.iter().copied().map(char::from).collect()),
        Tag::BmpString => {
            let units = value.data.as_chunks().0.iter().copied().map(u16::from_be_bytes);
            char::decode_utf16(units).collect::<Result<_, _>>().ok()
        }
        _ => None,
    }
}

fn escaped(text: &str) -> String {
    const BLANKS: [char; 2] = [' ', '\r'];
    let inner =
        text.len() - text.trim_start_matches(BLANKS).len()..text.trim_end_matches(BLANKS).len();
    let mut escaped = String::new();
    for (at, c) in text.char_indices() {
        if c == '\0' {
            escaped.push_str("\\00");
            continue;
        }
        if ",=+<>#;\"\\".contains(c) || !inner.contains(&at) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}
