//! Name constraints of a CA (RFC 5280, section 4.2.1.10).

use std::mem::discriminant;

use x509_parser::asn1_rs::{Any, FromDer};
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::{GeneralName, GeneralSubtree, NameConstraints};
use x509_parser::oid_registry::OID_X509_EXT_NAME_CONSTRAINTS;
use x509_parser::x509::X509Name;

use super::subject;

/// Maximum comparisons for one certificate. Both lists may come from an untrusted peer.
const MAX_COMPARISONS: usize = 1024;

/// Returns whether the constraints of `issuer`, if any, permit every name of `certificate`.
pub(super) fn permit(issuer: &X509Certificate<'_>, certificate: &X509Certificate<'_>) -> bool {
    let Ok(alternatives) = certificate.subject_alternative_name() else { return false };
    let mut names = alternatives.map_or_default(|names| names.value.general_names.clone());
    names.push(GeneralName::DirectoryName(certificate.subject().clone()));
    // A CN that looks like a domain can serve as the host name.
    let host = subject::fallback_host(certificate).filter(|name| name.contains('.'));
    names.extend(host.as_deref().map(GeneralName::DNSName));
    permit_names(issuer, &names)
}

/// Returns whether the constraints of `issuer`, if any, are well-formed and permit all `names`.
pub(super) fn permit_names(issuer: &X509Certificate<'_>, names: &[GeneralName<'_>]) -> bool {
    let constraints = match issuer.name_constraints() {
        Ok(None) => return true,
        Ok(Some(constraints)) if is_fully_parsed(issuer, constraints.value) => constraints.value,
        _ => return false,
    };
    let permitted = constraints.permitted_subtrees.as_deref().unwrap_or_default();
    let excluded = constraints.excluded_subtrees.as_deref().unwrap_or_default();
    names.len() * (permitted.len() + excluded.len()) <= MAX_COMPARISONS
        && names.iter().all(|name| {
            let matches = |subtrees: &[GeneralSubtree<'_>]| -> Option<Vec<bool>> {
                let bases = subtrees.iter().map(|subtree| &subtree.base);
                let bases = bases.filter(|base| discriminant(*base) == discriminant(name));
                bases.map(|base| is_within(name, base)).collect()
            };
            !matches!(name, GeneralName::Invalid(..))
                && matches(permitted)
                    .is_some_and(|results| results.is_empty() || results.contains(&true))
                && matches(excluded).is_some_and(|results| !results.contains(&true))
        })
}

/// The parser reports no error for a malformed name. It also drops an empty or malformed list, and
/// everything after it.
fn is_fully_parsed(issuer: &X509Certificate<'_>, parsed: &NameConstraints<'_>) -> bool {
    let Ok(Some(extension)) = issuer.get_extension_unique(&OID_X509_EXT_NAME_CONSTRAINTS) else {
        return false;
    };
    let Ok((_, sequence)) = Any::from_der(extension.value) else { return false };
    let mut unread = sequence.data;
    for list in parsed.permitted_subtrees.iter().chain(&parsed.excluded_subtrees) {
        let Ok((rest, _)) = Any::from_der(unread) else { return false };
        if list.iter().any(|subtree| matches!(subtree.base, GeneralName::Invalid(..))) {
            return false;
        }
        unread = rest;
    }
    unread.is_empty()
}

/// Returns `None` if the answer is unknown.
fn is_within(name: &GeneralName<'_>, base: &GeneralName<'_>) -> Option<bool> {
    match (name, base) {
        (GeneralName::DirectoryName(name), GeneralName::DirectoryName(base)) => {
            Some(canonical(name)?.starts_with(&canonical(base)?))
        }
        (GeneralName::DNSName(name), GeneralName::DNSName(base)) => {
            let [name, base] =
                [*name, *base].map(|text| text.trim_end_matches('.').to_ascii_lowercase());
            let domain = format!(".{}", base.trim_start_matches('.'));
            let is_inside = base.is_empty() || name == base || name.ends_with(&domain);
            let overlaps = name.strip_prefix('*').is_some_and(|parent| base.ends_with(parent));
            (is_inside || !overlaps).then_some(is_inside)
        }
        (GeneralName::IPAddress(address), GeneralName::IPAddress(base)) => {
            let (network, mask) = base.split_at(base.len() / 2);
            let mut bytes = address.iter().zip(network).zip(mask);
            Some(address.len() == mask.len() && bytes.all(|((a, b), mask)| (a ^ b) & mask == 0))
        }
        _ => None,
    }
}

/// Returns the attributes of each relative name, ignoring string type, case, spacing and order.
fn canonical(name: &X509Name<'_>) -> Option<Vec<Vec<(String, String)>>> {
    let parts = name.iter().map(|part| {
        let mut attributes = Vec::new();
        for attribute in part.iter() {
            let text = subject::text(attribute.attr_value())?.to_lowercase();
            let words: Vec<_> = text.split_whitespace().collect();
            attributes.push((attribute.attr_type().to_id_string(), words.join(" ")));
        }
        attributes.sort();
        Some(attributes)
    });
    parts.collect()
}
