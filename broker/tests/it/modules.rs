//! Dependency direction between the crate's top-level modules, read from `crate::` paths.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use regex::Regex;

type Graph = BTreeMap<String, BTreeSet<String>>;

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path())
}

fn source(path: &Path) -> String {
    if path.is_dir() {
        return entries(path).map(|path| source(&path)).collect();
    }
    fs::read_to_string(path).unwrap_or_default()
}

fn graph() -> Graph {
    let comment_or_path = Regex::new(r"//.*|\bcrate::([a-z_0-9]*)").unwrap();
    let mut graph = Graph::new();
    for path in entries(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src")) {
        let (module, text) = (path.file_stem().unwrap().to_str().unwrap(), source(&path));
        for used in comment_or_path.captures_iter(&text).filter_map(|found| found.get(1)) {
            assert!(!used.is_empty(), "{module}: write imports as `crate::module::Item`");
            if used.as_str() != module {
                graph.entry(module.to_owned()).or_default().insert(used.as_str().to_owned());
            }
        }
    }
    graph
}

/// Searches depth first, and removes each visited module from `graph`.
fn visit(graph: &mut Graph, path: &[&str], module: &str) {
    assert!(!path.contains(&module), "module cycle: {} -> {module}", path.join(" -> "));
    for used in graph.remove(module).unwrap_or_default() {
        visit(graph, &[path, &[module]].concat(), &used);
    }
}

#[test]
fn top_level_modules_have_no_cycle() {
    let mut graph = graph();
    assert!(graph["dispatch"].contains("api"), "the imports were not parsed");
    while let Some(module) = graph.keys().next().cloned() {
        visit(&mut graph, &[], &module);
    }
}
