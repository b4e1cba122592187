//! Suggestions for misspelt names.

/// Maximum edit distance of a typo.
const MAX_EDITS: usize = 2;

/// Returns the candidate closest to `word`, if it is a plausible typo.
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_within(MAX_EDITS.min(word.chars().count() / 2), word, candidates)
}

/// Like [`nearest`], for config keys. They are long, and a mistake can be a whole part, such as a
/// missing `log.`.
pub fn nearest_key<'a>(key: &str, keys: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    nearest_within((key.chars().count() / 3).max(1), key, keys)
}

fn nearest_within<'a>(
    allowed: usize,
    word: &str,
    candidates: impl IntoIterator<Item = &'a str>,
) -> Option<&'a str> {
    let length = word.chars().count();
    candidates
        .into_iter()
        // This also bounds the cost of a very long word.
        .filter(|candidate| candidate.chars().count().abs_diff(length) <= allowed)
        .map(|candidate| {
            (edit_distance(&word.to_lowercase(), &candidate.to_lowercase()), candidate)
        })
        .filter(|(count, _)| *count <= allowed)
        .min_by_key(|(count, _)| *count)
        .map(|(_, candidate)| candidate)
}

/// Returns the Levenshtein distance in characters.
fn edit_distance(a: &str, b: &str) -> usize {
    let b: Vec<char> = b.chars().collect();
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, from) in a.chars().enumerate() {
        let mut diagonal = row[0];
        row[0] = i + 1;
        for (j, to) in b.iter().enumerate() {
            let replace = diagonal + usize::from(from != *to);
            diagonal = row[j + 1];
            row[j + 1] = replace.min(diagonal + 1).min(row[j] + 1);
        }
    }
    row[b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggests_only_for_typos() {
        let fields = ["partitions", "replicas", "config"];
        assert_eq!(nearest("partitons", fields), Some("partitions"));
        assert_eq!(nearest("Replicas", fields), Some("replicas"));
        assert_eq!(nearest("retention", fields), None);
        assert_eq!(nearest("x", ["y"]), None);
    }

    #[test]
    fn allows_more_edits_in_config_keys() {
        let keys = ["log.retention.ms", "log.retention.bytes", "num.partitions"];
        assert_eq!(nearest_key("log.retentoin.ms", keys), Some("log.retention.ms"));
        assert_eq!(nearest_key("retention.ms", keys), Some("log.retention.ms"));
        assert_eq!(nearest_key("zzz", keys), None);
        assert_eq!(nearest_key(&"log.retention.ms".repeat(50), keys), None);
    }
}
