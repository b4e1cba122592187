/// Returns the name most similar to `key`, if any is close.
pub(super) fn nearest<'a>(key: &str, names: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    // A longer key cannot be a typo, and would be expensive to compare.
    const MAX_KEY_LEN: usize = 100;
    if key.len() > MAX_KEY_LEN {
        return None;
    }
    let max_distance = (key.len() / 3).max(1);
    names
        .map(|name| (distance(key, name), name))
        .filter(|(d, _)| *d <= max_distance)
        .min()
        .map(|(_, n)| n)
}

/// Returns the Levenshtein distance.
fn distance(a: &str, b: &str) -> usize {
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for (i, x) in a.bytes().enumerate() {
        let mut diagonal = i;
        row[0] = i + 1;
        for (j, y) in b.bytes().enumerate() {
            let change = diagonal + usize::from(x != y);
            diagonal = row[j + 1];
            row[j + 1] = change.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_name() {
        let names = ["log.retention.ms", "log.retention.bytes", "num.partitions"];
        let suggest = |key| nearest(key, names.into_iter());
        assert_eq!(suggest("log.retentoin.ms"), Some("log.retention.ms"));
        assert_eq!(suggest("num.partition"), Some("num.partitions"));
        assert_eq!(suggest("zzz"), None);
        assert_eq!(suggest(&"log.retention.ms".repeat(50)), None);
    }
}
