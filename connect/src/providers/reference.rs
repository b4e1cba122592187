//! References to config providers: `${provider:key}` and `${provider:path:key}`.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Reference<'a> {
    /// The full reference, including `${` and `}`.
    pub text: &'a str,
    pub provider: &'a str,
    pub path: &'a str,
    pub key: &'a str,
}

/// Returns the references in `text` with their byte offsets. `${topic}` is not a reference.
pub(super) fn references(text: &str) -> impl Iterator<Item = (usize, Reference<'_>)> {
    let mut end = 0;
    text.split_inclusive('}').filter_map(move |piece| {
        end += piece.len();
        let text = &piece[piece.rfind("${")?..];
        let (provider, rest) = text[2..].strip_suffix('}')?.split_once(':')?;
        let (path, key) = rest.split_once(':').unwrap_or(("", rest));
        let is_name = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        let is_reference = !provider.is_empty() && provider.chars().all(is_name);
        is_reference.then_some((end - text.len(), Reference { text, provider, path, key }))
    })
}

pub(crate) fn has_reference(text: &str) -> bool {
    references(text).next().is_some()
}
