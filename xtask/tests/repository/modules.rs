//! The modules of each large crate depend on each other in one direction.
//!
//! A dependency is a path that starts with `crate::` or `super::`, in an import or in code.
//! A name that `lib.rs` re-exports counts as the module that it comes from.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs;
use std::path::Path;

/// For each module, the modules that it uses, each with one example of such a use.
type Graph = BTreeMap<String, BTreeMap<String, String>>;

/// Whether the dependencies of items under `#[cfg(test)]` count.
#[derive(Clone, Copy, PartialEq)]
enum UnitTests {
    Checked,
    Exempt,
}

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Returns the length of the comment or literal at the start of `text`, if there is one.
fn comment_or_literal(text: &str) -> Option<usize> {
    let through = |start: usize, end: &str| Some(start + text[start..].find(end)? + end.len());
    if text.starts_with("//") {
        return through(2, "\n");
    }
    if text.starts_with("/*") {
        return through(2, "*/");
    }
    if let Some(raw) = text.trim_start_matches(['b', 'c']).strip_prefix('r') {
        let body = raw.trim_start_matches('#');
        let end = format!("\"{}", &raw[..raw.len() - body.len()]);
        return through(text.len() - body.strip_prefix('"')?.len(), &end);
    }
    let mut characters = text.char_indices();
    let (_, quote) = characters.next()?;
    let is_character =
        quote == '\'' && (text[1..].starts_with('\\') || text.chars().nth(2) == Some('\''));
    if quote == '"' || is_character {
        while let Some((at, character)) = characters.next() {
            if character == quote {
                return Some(at + 1);
            } else if character == '\\' {
                characters.next();
            }
        }
    }
    None
}

/// Splits source code into words, `::` and single punctuation marks.
fn tokenize(mut text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while let Some(first) = text.chars().next() {
        if let Some(length) = comment_or_literal(text) {
            text = &text[length..];
            continue;
        }
        let length = match text.find(|character| !is_word(character)).unwrap_or(text.len()) {
            0 if text.starts_with("::") => 2,
            0 => first.len_utf8(),
            word => word,
        };
        tokens.extend((!first.is_whitespace()).then_some(&text[..length]));
        text = &text[length..];
    }
    tokens
}

/// Returns the number of tokens up to the end of the item or field that starts `tokens`.
fn item_length(tokens: &[&str]) -> usize {
    let mut depth = 0;
    for (at, token) in tokens.iter().enumerate() {
        match (*token, depth) {
            ("}" | ")", 0) => return at,
            (";", 0) | ("}", 1) => return at + 1,
            ("{" | "(" | "[", _) => depth += 1,
            ("}" | ")" | "]", _) => depth -= 1,
            _ => {}
        }
    }
    tokens.len()
}

/// Consumes a path or a group of imports, and returns each full path with the name that it binds.
fn parse_paths<'a>(tokens: &mut &[&'a str], mut path: Vec<&'a str>) -> Vec<(String, String)> {
    while let [token, rest @ ..] = *tokens {
        *tokens = rest;
        match *token {
            "{" => {
                let mut paths = Vec::new();
                while tokens[0] != "}" {
                    paths.extend(parse_paths(tokens, path.clone()));
                    *tokens = tokens.strip_prefix(&[","]).unwrap_or(tokens);
                }
                *tokens = &tokens[1..];
                return paths;
            }
            "crate" => path.clear(),
            "super" => drop(path.pop()),
            "self" => {}
            segment => path.push(segment),
        }
        let Some(rest) = tokens.strip_prefix(&["::"]) else { break };
        *tokens = rest;
    }
    let mut name = path.last().copied().unwrap_or_default();
    if let ["as", alias, rest @ ..] = *tokens {
        name = alias;
        *tokens = rest;
    }
    vec![(path.join("::"), name.to_owned())]
}

/// The modules of a crate and the paths that they use.
struct Crate<'a> {
    /// Returns the source code of a module.
    read: &'a dyn Fn(&[&str]) -> String,
    unit_tests: UnitTests,
    uses: BTreeMap<String, BTreeSet<String>>,
    /// The path behind each name that `lib.rs` imports.
    reexports: BTreeMap<String, String>,
}

impl<'a> Crate<'a> {
    fn parse(read: &'a dyn Fn(&[&str]) -> String, unit_tests: UnitTests) -> Self {
        let mut parsed =
            Self { read, unit_tests, uses: BTreeMap::new(), reexports: BTreeMap::new() };
        parsed.scan(&[], &tokenize(&read(&[])));
        parsed
    }

    fn scan<'t>(&mut self, module: &[&'t str], mut tokens: &[&'t str]) {
        let mut used = BTreeSet::new();
        while !tokens.is_empty() {
            match tokens {
                ["#", "[", "cfg", "(", "test", ")", "]", rest @ ..]
                    if self.unit_tests == UnitTests::Exempt =>
                {
                    tokens = &rest[item_length(rest)..];
                }
                ["mod", name, ";", rest @ ..] => {
                    let child = [module, &[name]].concat();
                    self.scan(&child, &tokenize(&(self.read)(&child)));
                    tokens = rest;
                }
                ["mod", name, "{", ..] => {
                    let (item, rest) = tokens.split_at(item_length(tokens));
                    self.scan(&[module, &[name]].concat(), &item[3..]);
                    tokens = rest;
                }
                ["use", rest @ ..] if module.is_empty() => {
                    tokens = rest;
                    for (path, name) in parse_paths(&mut tokens, Vec::new()) {
                        assert_ne!(name, "*", "lib.rs: list the names in {path}");
                        self.reexports.insert(name, path);
                    }
                }
                ["crate" | "super", "::", ..] => {
                    let paths = parse_paths(&mut tokens, module.to_vec());
                    used.extend(paths.into_iter().map(|(path, _)| path));
                }
                _ => tokens = &tokens[1..],
            }
        }
        assert!(!used.contains("*"), "{}: import names from their modules", module.join("::"));
        self.uses.insert(module.join("::"), used);
    }

    /// Returns the dependencies between the modules whose paths are `prefix` and one more segment.
    fn graph(&self, prefix: &str) -> Graph {
        let child = |path: &str| {
            let name = path.strip_prefix(prefix)?.split("::").next()?;
            self.uses.contains_key(&format!("{prefix}{name}")).then(|| name.to_owned())
        };
        let mut graph = Graph::new();
        for (module, used) in &self.uses {
            for path in used {
                let reexport = || self.reexports.get(path.split("::").next()?);
                if let Some(from) = child(module)
                    && let Some(to) = child(path).or_else(|| child(reexport()?))
                    && from != to
                {
                    graph.entry(from).or_default().insert(to, format!("{module} uses {path}"));
                }
            }
        }
        graph
    }
}

/// Returns the uses that form the shortest cycle through `start`.
fn shortest_cycle<'a>(graph: &'a Graph, start: &'a str) -> Option<Vec<&'a str>> {
    let mut visited = BTreeSet::new();
    let mut queue = VecDeque::from([(start, Vec::new())]);
    while let Some((module, uses)) = queue.pop_front() {
        for (next, example) in graph.get(module).into_iter().flatten() {
            let uses = [&uses[..], &[example.as_str()]].concat();
            if next == start {
                return Some(uses);
            } else if visited.insert(next) {
                queue.push_back((next, uses));
            }
        }
    }
    None
}

fn cycles(graph: &Graph) -> BTreeSet<String> {
    let cycles = graph.keys().filter_map(|start| shortest_cycle(graph, start));
    cycles.map(|uses| Vec::from_iter(BTreeSet::from_iter(uses)).join(", ")).collect()
}

/// Checks the modules directly under each of `prefixes`, where `""` is the crate root.
fn assert_acyclic(directory: &str, prefixes: &[&str], unit_tests: UnitTests) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(directory).join("src");
    let read = |module: &[&str]| {
        let path = source.join(if module.is_empty() { "lib".into() } else { module.join("/") });
        fs::read_to_string(path.with_extension("rs"))
            .or_else(|_| fs::read_to_string(path.join("mod.rs")))
            .unwrap_or_else(|error| panic!("cannot read module {}: {error}", path.display()))
    };
    let parsed = Crate::parse(&read, unit_tests);
    for prefix in prefixes {
        let graph = parsed.graph(prefix);
        assert!(!graph.is_empty(), "found no imports in {directory}::{prefix}");
        let cycles = Vec::from_iter(cycles(&graph));
        assert!(cycles.is_empty(), "module cycles in {directory}:\n{}", cycles.join("\n"));
    }
}

#[test]
fn broker_modules_are_acyclic() {
    assert_acyclic("broker", &[""], UnitTests::Checked);
}

#[test]
fn connect_modules_are_acyclic() {
    assert_acyclic("connect", &[""], UnitTests::Exempt);
}

#[test]
fn operator_modules_are_acyclic() {
    assert_acyclic("operator", &[""], UnitTests::Exempt);
}

#[test]
fn streams_modules_are_acyclic() {
    assert_acyclic("streams", &[""], UnitTests::Exempt);
}

#[test]
fn detects_cycles_through_each_form_of_path() {
    for (code, expected) in [
        ("use crate::a::A;", 1),
        ("use crate::{b::{self, B}, a::{A as C}};", 1),
        ("fn f<'a>(_: &'a str) { g('\"', super::a::A) }", 1),
        ("mod inner { use super::super::a; }", 1),
        ("use crate::Renamed;", 1),
        ("#[cfg(test)] mod tests; use crate::a;", 1),
        ("mod inner { use super::a; }", 0),
        ("#[cfg(test)] mod tests { use crate::a; }", 0),
        ("// crate::a\nconst C: [&str; 2] = [\"\\\" crate::a\", r#\"\" crate::a\"#];", 0),
    ] {
        let read = |module: &[&str]| match module {
            [] => "mod a; mod b; pub use a::{A as Renamed};".to_owned(),
            ["a"] => "use crate::b::B;".to_owned(),
            _ => code.to_owned(),
        };
        let graph = Crate::parse(&read, UnitTests::Exempt).graph("");
        assert_eq!(cycles(&graph).len(), expected, "{code}");
    }
}
