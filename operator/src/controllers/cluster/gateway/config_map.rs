//! The content of a gateway's ConfigMap. No I/O.

use std::fmt::Write as _;

use serde_json::Value;

/// A ConfigMap holds at most 1 MiB.
const MAX_BYTES: usize = 900 << 10;

/// The documents of one namespace that compete for space. Keeps no more than could fit.
#[derive(Default)]
pub(super) struct Candidates {
    documents: Vec<String>,
    bytes: usize,
    omitted: usize,
}

impl Candidates {
    pub(super) fn push(&mut self, document: String) {
        if self.bytes + document.len() <= MAX_BYTES {
            self.bytes += document.len();
            self.documents.push(document);
        } else {
            self.omitted += 1;
        }
    }
}

/// A YAML stream of resources.
#[derive(Default)]
pub(crate) struct Documents {
    text: String,
    omitted: usize,
}

impl Documents {
    /// Appends a resource's documents if they fit.
    pub(crate) fn push(&mut self, documents: &str) {
        self.push_within(documents, self.free_bytes());
    }

    /// Appends each tenant's documents. The tenants share the free space equally, so that one
    /// cannot displace the resources of another.
    pub(super) fn push_shared(&mut self, tenants: &[Candidates]) {
        let mut tenants: Vec<_> = tenants.iter().collect();
        // Space that a small tenant leaves goes to the larger ones.
        tenants.sort_by_key(|tenant| tenant.bytes);
        for (index, tenant) in tenants.iter().enumerate() {
            let end = self.text.len() + self.free_bytes() / (tenants.len() - index);
            for document in &tenant.documents {
                self.push_within(document, end - self.text.len());
            }
            self.omitted += tenant.omitted;
        }
    }

    /// Appends the documents of one kind from an earlier stream.
    pub(super) fn push_of_kind(&mut self, stream: &str, kind: &str) {
        let manifests = stream.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
        for manifest in manifests.filter(|manifest| manifest["kind"] == kind) {
            self.push(&document(&manifest));
        }
    }

    fn free_bytes(&self) -> usize {
        MAX_BYTES - self.text.len()
    }

    fn push_within(&mut self, documents: &str, max_bytes: usize) {
        if documents.len() <= max_bytes {
            self.text.push_str(documents);
        } else {
            self.omitted += 1;
        }
    }

    /// Returns the number of resources that did not fit.
    pub(crate) fn omitted(&self) -> usize {
        self.omitted
    }

    pub(super) fn into_text(self) -> String {
        self.text
    }
}

/// Formats a YAML document, escaping the unprintable characters that only JSON allows.
pub(crate) fn document(manifest: &Value) -> String {
    let mut text = String::from("---\n");
    for c in manifest.to_string().chars() {
        if c.is_control() || matches!(c, '\u{feff}' | '\u{fffe}' | '\u{ffff}') {
            // Writing to a string cannot fail.
            let _ = write!(text, "\\u{:04x}", u32::from(c));
        } else {
            text.push(c);
        }
    }
    text + "\n"
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn candidates(document: &str, count: usize) -> Candidates {
        let mut candidates = Candidates::default();
        for _ in 0..count {
            candidates.push(document.to_owned());
        }
        candidates
    }

    #[test]
    fn large_tenant_is_bounded_and_does_not_displace_others() {
        let large = candidates(&"a".repeat(MAX_BYTES / 4), 10);
        assert_eq!(large.documents.len(), 4);
        let small = "b".repeat(MAX_BYTES / 3);
        let mut documents = Documents::default();
        documents.push_shared(&[large, candidates(&small, 1)]);
        assert_eq!(documents.omitted(), 8);
        assert!(documents.into_text().contains(&small));
    }

    #[test]
    fn unprintable_characters_are_escaped_without_changing_the_value() {
        let manifest = json!({"sql": "SELECT\n'\u{7f}\u{85}\u{ffff}é'"});
        let text = document(&manifest);
        let line = text.strip_prefix("---\n").unwrap().trim_end();
        assert!(!line.contains(['\n', '\u{7f}', '\u{85}', '\u{ffff}']), "{line:?}");
        assert_eq!(serde_json::from_str::<Value>(line).unwrap(), manifest);
    }
}
