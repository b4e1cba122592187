//! Generates the reference pages from the code.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::{
    CustomResourceDefinition, JSONSchemaProps, JSONSchemaPropsOrArray,
};

use crate::binary::Build;
use crate::crds::write_or_check;
use crate::process::{cargo, command, output};
use crate::workspace;

/// Writes `docs/reference/*.md` or, with `check`, verifies that the pages are up to date.
///
/// # Errors
/// If a page cannot be generated or written, or, with `check`, is stale.
pub(crate) fn run(check: bool) -> Result<()> {
    let dir = workspace::root().join("docs/reference");
    let vltava = Build::Core.binary()?;
    let mut cli = String::from("# Command line\n\nGenerated from `vltava --help`.\n");
    help(&mut cli, &vltava, &[])?;
    write_or_check(&dir.join("cli.md"), &cli, check, "generate")?;
    let functions = output(command(&vltava).args(["app", "sql-functions"]))? + "\n";
    write_or_check(&dir.join("sql-functions.md"), &functions, check, "generate")?;
    write_or_check(&dir.join("crds.md"), &crds_page(), check, "generate")?;
    write_or_check(&dir.join("reasons.md"), &reasons_page(), check, "generate")?;
    write_or_check(&dir.join("config.md"), &run_example("config-reference")?, check, "generate")?;
    write_or_check(&dir.join("streams.md"), &run_example("streams_reference")?, check, "generate")
}

/// Runs an example that prints a page, so that `xtask` need not depend on its package.
fn run_example(example: &str) -> Result<String> {
    let run = ["run", "--locked", "--quiet", "--example", example];
    let page = output(cargo().args(run)).with_context(|| format!("failed to run {example}"))?;
    Ok(format!("{page}\n"))
}

/// Appends the help of a command and of its subcommands.
fn help(page: &mut String, vltava: &Path, words: &[&str]) -> Result<()> {
    // Help shows the values of environment variables, and wraps at `COLUMNS`.
    let text = output(command(vltava).args(words).arg("--help").env_clear())?;
    write!(page, "\n## {}\n\n```text\n{text}\n```\n", [&["vltava"], words].concat().join(" "))?;
    // The top-level help shows Kafka's tools as one line.
    let text = match words {
        [] => output(command(vltava).args(["help", "--all"]).env_clear())?,
        _ => text,
    };
    let listed = text.lines().skip_while(|line| *line != "Commands:").skip(1);
    let names = listed.map_while(|line| line.strip_prefix("  ")?.split(' ').next());
    for name in names.filter(|name| !["", "help"].contains(name)) {
        help(page, vltava, &[words, &[name]].concat())?;
    }
    Ok(())
}

fn reasons_page() -> String {
    let mut page = String::from(
        "# Condition reasons\n\nEvery resource has the conditions `Ready`, `Reconciling` (the operator is making \
         progress or waiting) and `Stalled` (you must change something). \
         [Troubleshooting](../troubleshooting.md) gives the next step for each reason.\n\n| Reason | Meaning |\n|---|---|\n",
    );
    for reason in ::crds::Reason::ALL {
        // Writing to a String cannot fail.
        let _ = writeln!(page, "| `{}` | {} |", reason.as_str(), reason.explanation());
    }
    page + include_str!("cluster_conditions.md")
}

fn crds_page() -> String {
    let mut page = String::from(
        "# Custom resources\n\nGroup `vltava.dev`, version `v1alpha1`. Generated from the definitions; \
         `kubectl explain` with a kind's short name, such as `vcl.spec`, shows the same. Types follow OpenAPI.\n",
    );
    for definition in ::crds::all() {
        kind(&mut page, &definition);
    }
    page
}

fn kind(page: &mut String, definition: &CustomResourceDefinition) {
    let names = &definition.spec.names;
    let short = names.short_names.iter().flatten().map(|name| format!("`{name}`"));
    // Writing to a String cannot fail.
    let _ = writeln!(
        page,
        "\n## {}\n\n`kubectl get {}.vltava.dev`, short {}\n",
        names.kind,
        names.plural,
        short.collect::<Vec<_>>().join(", "),
    );
    let schema = definition.spec.versions.first().and_then(|version| version.schema.as_ref());
    let Some(schema) = schema.and_then(|schema| schema.open_api_v3_schema.as_ref()) else { return };
    if let Some(text) = &schema.description {
        let _ = writeln!(page, "{text}\n");
    }
    let _ = writeln!(page, "| field | type | meaning |\n|---|---|---|");
    for part in ["spec", "status"] {
        if let Some(schema) = schema.properties.as_ref().and_then(|all| all.get(part)) {
            fields(page, part, schema);
        }
    }
}

/// Appends a row for each field under `path`, sorted by name.
fn fields(page: &mut String, path: &str, schema: &JSONSchemaProps) {
    for (name, field) in schema.properties.iter().flatten() {
        let path = format!("{path}.{name}");
        let required = schema.required.as_ref().is_some_and(|required| required.contains(name));
        let text =
            field.description.as_deref().unwrap_or("").replace('\n', " ").replace('|', "\\|");
        let _ = writeln!(
            page,
            "| `{path}`{} | {} | {text}{} |",
            if required { " (required)" } else { "" },
            type_name(field),
            default_text(field),
        );
        fields(page, &path, field);
        if let Some(JSONSchemaPropsOrArray::Schema(items)) = &field.items {
            fields(page, &format!("{path}[]"), items);
        }
    }
}

fn type_name(field: &JSONSchemaProps) -> String {
    if let Some(values) = &field.enum_ {
        let values = values.iter().map(|value| format!("`{}`", value.0));
        return values.collect::<Vec<_>>().join(", ");
    }
    let name = field.type_.clone().unwrap_or_else(|| "any".to_owned());
    match (&field.items, &field.additional_properties) {
        (Some(JSONSchemaPropsOrArray::Schema(items)), _) => {
            format!("array of {}", type_name(items))
        }
        (_, Some(_)) => "map".to_owned(),
        _ => name,
    }
}

fn default_text(field: &JSONSchemaProps) -> String {
    field.default.as_ref().map_or_default(|value| format!(" Default: `{}`.", value.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crds_page_lists_every_kind_and_its_fields() {
        let page = crds_page();
        for kind in
            ["Cluster", "Topic", "User", "Connect", "Connector", "StreamsApp", "SchemaRegistry"]
        {
            assert!(page.contains(&format!("\n## {kind}\n")), "{kind}");
        }
        assert!(page.contains("| `spec.partitions`"), "{page}");
        assert!(page.contains("status.conditions"), "{page}");
    }
}
