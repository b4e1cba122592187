//! Preserves numbers that have more digits than a double.

use super::node::{Entry, Node, Position, Value};

/// A double preserves every number with this many digits.
const DOUBLE_DIGITS: usize = 15;
const TESTS: [&str; 2] = ["spec", "tests"];
const RADIX_PREFIXES: [&str; 3] = ["0x", "0o", "0b"];

/// Replaces such numbers in a StreamsApp's tests with the literal `{"@number": "DIGITS"}`, and those
/// that are not decimal with their text. `root` was parsed from `text`.
pub(super) fn preserve(root: &mut Node, text: &str) {
    let lines: Vec<_> = text.lines().collect();
    restore_text(root, &lines);
    if root.get("kind").and_then(Node::as_str) == Some("StreamsApp") {
        visit(root, &TESTS, &lines);
    }
}

/// A hexadecimal number beyond 64 bits is usually an identifier or a key.
fn restore_text(node: &mut Node, lines: &[&str]) {
    match &mut node.value {
        Value::List(items) => items.iter_mut().for_each(|item| restore_text(item, lines)),
        Value::Map(entries) => {
            entries.iter_mut().for_each(|entry| restore_text(&mut entry.node, lines));
        }
        Value::Float(_) => {
            let text = text_at(node.at, lines).unwrap_or_default();
            let digits = text.trim_start_matches(['+', '-']).to_ascii_lowercase();
            if RADIX_PREFIXES.iter().any(|prefix| digits.starts_with(prefix)) {
                node.value = Value::String(text);
            }
        }
        _ => {}
    }
}

fn text_at(at: Position, lines: &[&str]) -> Option<String> {
    let rest = lines.get(at.line as usize - 1)?.chars().skip(at.column as usize - 1);
    Some(rest.take_while(|c| c.is_ascii_alphanumeric() || "+-._".contains(*c)).collect())
}

fn visit(node: &mut Node, path: &[&str], lines: &[&str]) {
    let at = node.at;
    match &mut node.value {
        Value::List(items) => items.iter_mut().for_each(|item| visit(item, path, lines)),
        Value::Map(entries) => {
            for entry in
                entries.iter_mut().filter(|entry| path.first().is_none_or(|key| entry.key == *key))
            {
                visit(&mut entry.node, path.get(1..).unwrap_or_default(), lines);
            }
        }
        Value::Float(double) => {
            if let Some(digits) = long_number(*double, at, lines) {
                let digits = Node { at, value: Value::String(digits) };
                node.value =
                    Value::Map(vec![Entry { key: "@number".to_owned(), key_at: at, node: digits }]);
            }
        }
        _ => {}
    }
}

/// Returns the text of `double` if it is a long JSON number.
fn long_number(double: f64, at: Position, lines: &[&str]) -> Option<String> {
    let text = text_at(at, lines)?;
    let is_long = text.len() > DOUBLE_DIGITS && text != format!("{double:?}");
    (is_long && serde_json::from_str::<f64>(&text).ok() == Some(double)).then_some(text)
}

#[cfg(test)]
mod tests {
    use crate::yaml::{Node, documents};

    #[test]
    fn preserves_only_long_numbers_in_tests() {
        let long = "-9876543210987654.32";
        let text =
            format!("---\nkind: StreamsApp\nspec: {{ž: {long}, tests: {{a: {long}, b: 1.50}}}}");
        let root = documents(&text).remove(0).unwrap().root;
        let digits = |path: &[&str]| {
            path.iter().try_fold(&root, |node, key| node.get(key)).and_then(Node::as_str)
        };
        assert_eq!(digits(&["spec", "tests", "a", "@number"]), Some(long));
        assert_eq!(digits(&["spec", "tests", "b", "@number"]), None);
        assert_eq!(digits(&["spec", "ž", "@number"]), None);
    }

    #[test]
    fn preserves_integers_beyond_64_bits() {
        let decimal = "123456789012345678901234";
        let hex = "0x52908400098527886E0F7030";
        let text = format!(
            "kind: StreamsApp\nid: &id {hex}\ncopy: *id\nspec: {{tests: {{a: {decimal}, b: -{decimal}}}}}"
        );
        let root = documents(&text).remove(0).unwrap().root;
        let text_of = |path: &[&str]| {
            path.iter().try_fold(&root, |node, key| node.get(key)).and_then(Node::as_str)
        };
        assert_eq!(text_of(&["id"]), Some(hex));
        assert_eq!(text_of(&["copy"]), Some(hex));
        assert_eq!(text_of(&["spec", "tests", "a", "@number"]), Some(decimal));
        assert_eq!(text_of(&["spec", "tests", "b", "@number"]), Some(&*format!("-{decimal}")));
    }
}
