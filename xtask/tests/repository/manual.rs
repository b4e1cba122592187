//! The manual's links resolve, and its indexes are complete.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use e2e::kubectl::repository;
use e2e::transcript::pages;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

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
    let mut anchors = Vec::new();
    let mut heading = String::new();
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

/// Flux removes what kubectl's default field managers set. It does not manage pods or claims.
#[test]
fn annotate_commands_survive_flux() -> Result<()> {
    for page in pages(&repository("docs"))? {
        for line in fs::read_to_string(&page)?.lines().map(str::trim) {
            let Some(arguments) = line.strip_prefix("kubectl annotate ") else { continue };
            let is_generated = arguments.split(' ').any(|word| ["pod", "pvc"].contains(&word));
            ensure!(
                is_generated || arguments.contains("--field-manager=vltava"),
                "{}: add --field-manager=vltava to `{line}`",
                page.display()
            );
        }
    }
    Ok(())
}

/// Metrics with labels are missing from a scrape until they have a sample, so this reads the
/// source.
#[test]
fn reference_lists_every_metric() -> Result<()> {
    let page = fs::read_to_string(repository("docs/reference/metrics.md"))?;
    for (prefix, file) in [
        ("vltava_broker_", "broker/src/archiving/report.rs"),
        ("vltava_standby_", "broker/src/archiving/report/standby.rs"),
        ("vltava_broker_", "broker/src/lag/report.rs"),
        ("vltava_broker_", "broker/src/metrics.rs"),
        ("vltava_broker_", "broker/src/metrics/connection.rs"),
        ("vltava_broker_", "broker/src/metrics/integrity.rs"),
        ("vltava_broker_", "broker/src/metrics/leadership.rs"),
        ("vltava_broker_", "broker/src/metrics/quotas.rs"),
        ("vltava_broker_", "broker/src/metrics/state.rs"),
        ("vltava_broker_", "broker/src/monitor/export.rs"),
        ("vltava_broker_", "broker/src/share/metrics.rs"),
        ("vltava_broker_", "broker/src/telemetry/store.rs"),
        ("vltava_connect_", "connect/src/metrics.rs"),
        ("vltava_connect_", "connect/src/tasks/metrics.rs"),
        ("vltava_connect_", "connect/connectors/mirror/src/source/partition/status.rs"),
        ("", "streams/src/runtime/metrics.rs"),
        ("vltava_canary_", "services/canary/src/metrics.rs"),
        ("vltava_sql_", "services/sql/src/metrics.rs"),
        ("vltava_migrate_", "cli/src/commands/migrate/metrics.rs"),
        ("vltava_operator_", "operator/src/metrics.rs"),
        ("schema_registry_", "services/registry/src/rest/health.rs"),
        ("kafka_rest_", "services/rest-proxy/src/metrics.rs"),
    ] {
        let names = metric_names(&fs::read_to_string(repository(file))?);
        ensure!(!names.is_empty(), "{file} registers no metrics");
        for name in names {
            let is_listed = |suffix| page.contains(&format!("`{prefix}{name}{suffix}`"));
            ensure!(
                ["", "_bytes", "_info", "_total"].into_iter().any(is_listed),
                "docs/reference/metrics.md lacks {prefix}{name}"
            );
        }
    }
    Ok(())
}

/// Returns the string literals that look like a name and precede a description.
fn metric_names(source: &str) -> Vec<String> {
    let code = source.split("#[cfg(test)]").next().unwrap_or_default().replace("\\\"", "");
    let parts: Vec<_> = code.split('"').collect();
    let literals = parts.as_chunks::<2>().0.iter().filter(|pair| !pair[0].ends_with("label("));
    let literals = literals.map(|pair| pair[1]);
    let literals: Vec<_> =
        literals.filter(|text| !["", "counter", "gauge"].contains(text)).collect();
    let is_name = |text: &str| text.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let is_description = |text: &str| {
        text.starts_with(|c: char| c.is_uppercase() || c == '1') && !is_name(&text.to_lowercase())
    };
    let metrics = literals.windows(2).filter(|pair| is_name(pair[0]) && is_description(pair[1]));
    metrics.map(|pair| pair[0].to_owned()).collect()
}
