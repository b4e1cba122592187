//! Preserves the numbers in a StreamsApp's tests that have more digits than a double.

use super::node::{Entry, Node, Position, Value};

/// A double preserves every number with this many digits.
const DOUBLE_DIGITS: usize = 15;
const TESTS: [&str; 2] = ["spec", "tests"];

/// Replaces such numbers with the literal `{"@number": "DIGITS"}`. `root` was parsed from `text`.
pub(super) fn preserve(root: &mut Node, text: &str) {
    if root.get("kind").and_then(Node::as_str) == Some("StreamsApp") {
        visit(root, &TESTS, &text.lines().collect::<Vec<_>>());
    }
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
    let rest = lines.get(at.line as usize - 1)?.chars().skip(at.column as usize - 1);
    let text: String = rest.take_while(|c| c.is_ascii_digit() || "+-.eE".contains(*c)).collect();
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
}
