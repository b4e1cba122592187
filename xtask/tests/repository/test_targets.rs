//! `test = false`, `doctest = false` and `debug-assertions = false` save build time, but must not
//! hide a test or an assertion.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use e2e::kubectl::repository;
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};

use crate::workspace::metadata;

/// Returns whether rustdoc treats a code block with this info string as Rust.
fn is_rust(info: &str) -> bool {
    let attributes = ["compile_fail", "edition", "ignore", "no_run", "rust", "should_panic"];
    let first = info.split([',', ' ']).next().unwrap_or_default();
    first.is_empty() || attributes.iter().any(|attribute| first.starts_with(attribute))
}

fn has_doctest(source: &str) -> bool {
    let mut markdown = String::new();
    for line in source.lines().map(str::trim_start) {
        if let Some(text) = line.strip_prefix("///").or_else(|| line.strip_prefix("//!")) {
            markdown += text.strip_prefix(' ').unwrap_or(text);
        } else if line.starts_with("/**") || line.contains("[doc = include_str!") {
            // These are not parsed, so assume that they have one.
            return true;
        }
        markdown.push('\n');
    }
    Parser::new(&markdown).any(|event| match event {
        Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) => is_rust(&info),
        Event::Start(Tag::CodeBlock(CodeBlockKind::Indented)) => true,
        _ => false,
    })
}

fn has_unit_test(source: &str) -> bool {
    source.contains("#[test]") || source.contains("#[tokio::test")
}

fn find_sources(path: &Path, matches: fn(&str) -> bool, found: &mut Vec<PathBuf>) -> Result<()> {
    if path.is_dir() {
        for entry in fs::read_dir(path)? {
            find_sources(&entry?.path(), matches, found)?;
        }
    } else if path.extension() == Some("rs".as_ref()) && matches(&fs::read_to_string(path)?) {
        found.push(path.to_owned());
    }
    Ok(())
}

/// Fails if a library has a test although its manifest disables `setting`.
fn check_libraries(setting: &str, has_test: fn(&str) -> bool) -> Result<()> {
    let mut skipped = Vec::new();
    for package in metadata()?["packages"].as_array().context("no packages")? {
        for target in package["targets"].as_array().context("no targets")? {
            if target["kind"][0] == "lib" && target[setting] == false {
                let root = Path::new(target["src_path"].as_str().context("no source")?);
                find_sources(root.parent().context("no directory")?, has_test, &mut skipped)?;
            }
        }
    }
    ensure!(skipped.is_empty(), "remove `{setting} = false` from the crates of {skipped:#?}");
    Ok(())
}

#[test]
fn recognizes_doctests() {
    for source in
        ["/// ```\n/// f();\n/// ```", "  //! ```no_run\n  //! ```", "/// A\n///\n///     f();"]
    {
        assert!(has_doctest(source), "{source}");
    }
    for source in ["/// ```text\n///     a\n/// ```\nfn f() {}\n/// B", "// ```\n// ```"] {
        assert!(!has_doctest(source), "{source}");
    }
}

#[test]
fn libraries_with_doctests_run_them() -> Result<()> {
    check_libraries("doctest", has_doctest)
}

#[test]
fn libraries_with_unit_tests_run_them() -> Result<()> {
    check_libraries("test", has_unit_test)
}

#[test]
fn packages_with_debug_assertions_enable_them() -> Result<()> {
    fn has_assertion(source: &str) -> bool {
        ["debug_assert!", "debug_assert_eq!", "debug_assert_ne!", "debug_assertions"]
            .iter()
            .any(|name| source.contains(name))
    }
    let manifest = fs::read_to_string(repository("Cargo.toml"))?;
    let mut ignored = Vec::new();
    for package in metadata()?["packages"].as_array().context("no packages")? {
        let name = package["name"].as_str().context("no name")?;
        if !manifest.contains(&format!("\n{name}.debug-assertions = true")) {
            let path = Path::new(package["manifest_path"].as_str().context("no manifest")?);
            find_sources(&path.with_file_name("src"), has_assertion, &mut ignored)?;
        }
    }
    ensure!(ignored.is_empty(), "enable debug assertions in Cargo.toml for {ignored:#?}");
    Ok(())
}
