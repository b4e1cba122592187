//! The manual's links resolve, and its indexes are complete.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use e2e::kubectl::repository;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

fn pages(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(pages(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
    Ok(found)
}

fn relative_links(page: &Path) -> Result<Vec<String>> {
    let text = fs::read_to_string(page)?;
    let links = Parser::new_ext(&text, Options::ENABLE_TABLES).filter_map(|event| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
            Some(dest_url.to_string())
        }
        _ => None,
    });
    Ok(links.filter(|link| !link.contains("://")).collect())
}

/// Returns the anchors of a page's headings, as GitHub and mdBook derive them.
fn anchors(page: &Path) -> Result<Vec<String>> {
    let (mut anchors, mut heading) = (Vec::new(), String::new());
    for event in Parser::new(&fs::read_to_string(page)?) {
        match event {
            Event::Start(Tag::Heading { .. }) => heading.clear(),
            Event::Text(text) | Event::Code(text) => heading.push_str(&text),
            Event::End(TagEnd::Heading(_)) => {
                heading.retain(|c| c.is_alphanumeric() || " -_".contains(c));
                anchors.push(heading.to_lowercase().replace(' ', "-"));
            }
            _ => {}
        }
    }
    Ok(anchors)
}

#[test]
fn links_resolve() -> Result<()> {
    let others =
        ["ARCHITECTURE", "CHANGELOG", "CONTRIBUTING", "README", "SECURITY", "charts/vltava/README"];
    let others = others.map(|name| repository(&format!("{name}.md")));
    let mut broken = Vec::new();
    for page in pages(&repository("docs"))?.into_iter().chain(others) {
        for link in relative_links(&page)? {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            if !target.exists()
                || !anchor.is_empty() && !anchors(&target)?.iter().any(|found| found == anchor)
            {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    ensure!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    Ok(())
}

#[test]
fn summary_lists_every_page() -> Result<()> {
    let (docs, summary) = (repository("docs"), repository("docs/SUMMARY.md"));
    let listed = relative_links(&summary)?;
    let mut missing = pages(&docs)?;
    missing.retain(|page| *page != summary && listed.iter().all(|link| docs.join(link) != *page));
    ensure!(missing.is_empty(), "docs/SUMMARY.md lacks {missing:?}");
    Ok(())
}

#[test]
fn troubleshooting_covers_every_condition_reason() -> Result<()> {
    let page = fs::read_to_string(repository("docs/troubleshooting.md"))?;
    for reason in crds::Reason::ALL {
        ensure!(page.contains(&format!("`{}`", reason.as_str())), "no entry for {reason:?}");
    }
    Ok(())
}
