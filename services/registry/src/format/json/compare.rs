//! Decomposes `$ref`, `allOf`, `anyOf` and `oneOf` into directly comparable keywords.
//!
//! Paths are JSON pointers into the reader's schema, with references resolved.

use super::node::{Identity, Node};
use super::properties::Patterns;
use super::{Schema, arrays, conditions, objects, scalars};
use crate::format::Incompatibility;

/// A pair is a condition of the reader (its node and keyword), and a node of the writer.
pub(super) type Walk = crate::format::walk::Walk<(Identity, &'static str, Identity), Patterns>;

pub(in crate::format) fn compare(reader: &Schema, writer: &Schema) -> Vec<Incompatibility> {
    let mut walk = Walk::new();
    accepts(&mut walk, Node::root(reader), Node::root(writer), "");
    walk.finish()
}

/// Reports why `reader` may reject a value that `writer` allows.
pub(super) fn accepts(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    walk.visit_once((reader.identity(), "all", writer.identity()), |walk| {
        for (conjunct, path) in reader.conjuncts(path) {
            accepts(walk, conjunct, writer, &path);
        }
        for (keyword, _) in reader.alternatives() {
            check_implied(walk, Condition { reader, keyword, path }, writer);
        }
        check_implied(walk, Condition { reader, keyword: "", path }, writer);
    });
}

/// One `anyOf` or `oneOf` of the reader, or with an empty keyword all its plain keywords.
#[derive(Clone, Copy)]
struct Condition<'a> {
    reader: Node<'a>,
    keyword: &'static str,
    path: &'a str,
}

/// A condition holds if it follows from any one part of the writer's schema. If not, the findings
/// of the last part are reported.
fn check_implied(walk: &mut Walk, condition: Condition<'_>, writer: Node<'_>) {
    walk.visit_once((condition.reader.identity(), condition.keyword, writer.identity()), |walk| {
        let conjuncts = writer.conjuncts("").into_iter().map(|(conjunct, _)| vec![conjunct]);
        let alternatives =
            writer.alternatives().map(|(_, all)| all.iter().map(|v| writer.sibling(v)).collect());
        let parts: Vec<Vec<Node<'_>>> = conjuncts.chain(alternatives).collect();
        let check_branches = |walk: &mut Walk, branches: &[Node<'_>]| {
            branches.iter().for_each(|branch| check_implied(walk, condition, *branch));
        };
        let Some((last, others)) = parts.split_last() else {
            return check_directly(walk, condition, writer);
        };
        if !walk.try_alternative(|walk| check_directly(walk, condition, writer))
            && !others.iter().any(|part| walk.try_alternative(|walk| check_branches(walk, part)))
        {
            check_branches(walk, last);
        }
    });
}

fn check_directly(
    walk: &mut Walk,
    Condition { reader, keyword, path }: Condition<'_>,
    writer: Node<'_>,
) {
    if keyword.is_empty() {
        return keywords(walk, reader, writer, path);
    }
    let branches = || {
        let all = reader.list(keyword).iter().enumerate();
        all.map(|(index, value)| (reader.sibling(value), format!("{path}/{keyword}/{index}")))
    };
    let any_accepts = |walk: &mut Walk, writer| {
        branches()
            .any(|(branch, path)| walk.try_alternative(|walk| accepts(walk, branch, writer, &path)))
    };
    if any_accepts(walk, writer) {
        return;
    }
    // Each writer type may match a different branch.
    for type_ in writer.types() {
        let mut writer = writer;
        writer.type_filter = Some(type_);
        if any_accepts(walk, writer) {
            continue;
        }
        let mut candidates = branches().filter(|(branch, _)| branch.allows(type_));
        match (candidates.next(), candidates.next()) {
            (Some((branch, path)), None) => accepts(walk, branch, writer, &path),
            _ => {
                let message = format!("no branch accepts every {type_} that is written");
                walk.report("SUM_TYPE_NARROWED", &format!("{path}/{keyword}"), message);
            }
        }
    }
}

fn keywords(walk: &mut Walk, reader: Node<'_>, writer: Node<'_>, path: &str) {
    if writer.types().next().is_none() {
        return;
    }
    if !scalars::values(walk, reader, writer, path) {
        return;
    }
    let rejected: Vec<_> = writer.types().filter(|type_| !reader.allows(type_)).collect();
    if !rejected.is_empty() {
        let message = format!("values of the types {rejected:?} are written and not accepted");
        return walk.report("TYPE_NARROWED", path, message);
    }
    if writer.allows("integer") || writer.allows("number") {
        scalars::numbers(walk, reader, writer, path);
    }
    if writer.allows("string") {
        scalars::strings(walk, reader, writer, path);
    }
    if writer.allows("array") {
        arrays::compare(walk, reader, writer, path);
    }
    if writer.allows("object") {
        objects::compare(walk, reader, writer, path);
    }
    conditions::compare(walk, reader, writer, path);
}
