//! Random mutations of valid input, which reach deeper into a parser than random bytes.

/// Significant bytes: separators, quotes, lengths, DER tags and a UTF-8 lead byte.
const SYMBOLS: &[u8] = b"\0\x01\n ,;=:.\"'\\/$*-{}[]()09e\x0c\x14\x1e\x30\x7f\x80\x84\xc5\xff";

/// Returns `copies` deterministic mutations of `whole`.
pub(crate) fn damaged(whole: &[u8], copies: usize) -> impl Iterator<Item = Vec<u8>> {
    let mut random = fastrand::Rng::with_seed(whole.len() as u64);
    (0..copies).map(move |_| {
        let mut bytes = whole.to_vec();
        for _ in 0..random.usize(1..4) {
            damage(&mut bytes, &mut random);
        }
        bytes
    })
}

fn damage(bytes: &mut Vec<u8>, random: &mut fastrand::Rng) {
    let at = random.usize(..=bytes.len());
    let end = (at + random.usize(1..20)).min(bytes.len());
    let sign = if random.bool() { SYMBOLS[random.usize(..SYMBOLS.len())] } else { random.u8(..) };
    let (range, new) = match random.u8(..10) {
        0 => (at..bytes.len(), Vec::new()),
        1 => (at..end, Vec::new()),
        2 => (at..at, bytes[at..end].to_vec()),
        3 => (at..at, vec![sign]),
        4 => (at..at, "ž".into()),
        // Most mutations preserve the length, which binary formats encode.
        _ => (at..end.min(at + 1), vec![sign]),
    };
    bytes.splice(range, new);
}
