//! Paths of nested fields (KIP-821): `address.city`, and `` `a.b`.c `` where a name holds a dot.

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("a name begins with a backtick and has none at its end")]
pub(crate) struct UnclosedBacktick;

/// The names along a path, from the outermost. There is at least one.
pub(crate) fn steps(path: &str) -> Result<Vec<String>, UnclosedBacktick> {
    let mut steps = Vec::new();
    let mut rest = Some(path);
    while let Some(text) = rest {
        let (step, after) = match (text.strip_prefix('`'), text.split_once('.')) {
            (Some(quoted), _) => unquote(quoted)?,
            (None, Some((step, after))) => (step.to_owned(), Some(after)),
            (None, None) => (text.to_owned(), None),
        };
        steps.push(step);
        rest = after;
    }
    Ok(steps)
}

/// Parses a quoted name and the remaining path. The name ends at an unescaped backtick followed by
/// a dot or the end of the path.
fn unquote(mut text: &str) -> Result<(String, Option<&str>), UnclosedBacktick> {
    let mut name = String::new();
    while let Some((part, after)) = text.split_once("`.") {
        match part.strip_suffix('\\') {
            Some(part) => name = name + part + "`.",
            None => return Ok((name + part, Some(after))),
        }
        text = after;
    }
    let last = text.strip_suffix('`').filter(|last| !last.ends_with('\\'));
    Ok((name + last.ok_or(UnclosedBacktick)?, None))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn backticks_keep_dots_in_a_name() {
        assert_eq!(steps("a.b").unwrap(), ["a", "b"]);
        assert_eq!(steps("`a.b`.c`d.").unwrap(), ["a.b", "c`d", ""]);
        assert_eq!(steps("a.`b.c"), Err(UnclosedBacktick));
    }

    proptest! {
        #![proptest_config(crate::tests::seeded())]

        #[test]
        fn quoted_names_round_trip(names in prop::collection::vec("[aé.`]{0,5}", 1..4)) {
            let quote = |name: &String| format!("`{}`", name.replace("`.", "\\`."));
            let path = names.iter().map(quote).collect::<Vec<_>>().join(".");
            prop_assert_eq!(steps(&path), Ok(names));
        }
    }
}
