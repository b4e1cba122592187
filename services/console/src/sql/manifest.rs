//! Turns a query into the manifest of a StreamsApp.

use axum::response::Response;
use serde::Serialize;
use serde_json::json;

use super::events;
use super::script::Script;
use crate::{Context, Error, Params, Resource, Result};

/// The limit of the StreamsApp CRD.
const MAX_NAME_CHARS: usize = 40;
const UNKNOWN_CLUSTER: &str = "my-cluster";

pub(super) async fn generate(cx: Context, form: Params) -> Result<Response> {
    let name = form.required("name")?.to_owned();
    check_name(&name)?;
    let mut script = Script::new(&cx, &form)?;
    Ok(events::respond(cx, async move |cx, _| {
        let sql = script.app_sql(&name.replace('-', "_")).await?;
        let cluster = cluster_name(&cx);
        let registry = registry_url(&cx);
        let yaml = manifest(&name, cluster.as_deref(), registry.as_deref(), &sql)?;
        let view = json!({ "yaml": yaml, "has_cluster": cluster.is_some() });
        Ok(cx.render_fragment("sql/manifest.html", &view)?)
    }))
}

fn check_name(name: &str) -> Result<()> {
    let is_valid = name.len() <= MAX_NAME_CHARS
        && name.starts_with(|first: char| first.is_ascii_lowercase())
        && !name.ends_with('-')
        && name.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'));
    if is_valid {
        return Ok(());
    }
    Err(Error::invalid(format!("\"{name}\" is not a valid name of an app.")).with_remedy(format!(
        "Use at most {MAX_NAME_CHARS} lowercase letters, digits and hyphens. Start with a letter, \
         and do not end with a hyphen."
    )))
}

/// Returns the name by which the managed resources refer to this cluster.
fn cluster_name(cx: &Context) -> Option<String> {
    let resources = cx.resources().all();
    resources.iter().find_map(|it| it.spec()["clusterRef"]["name"].as_str()).map(str::to_owned)
}

/// Returns the address at which an app reaches the console's registry.
fn registry_url(cx: &Context) -> Option<String> {
    let url = cx.registry()?.url_without_account();
    let is_source = |it: &Resource| it.annotation(Resource::URL) == Some(url.as_str());
    let registries = cx.resources().of_kind("SchemaRegistry");
    let Some(managed) = registries.iter().find(|it| is_source(it)) else { return Some(url) };
    // The address of the Service works on Kubernetes, and under `vltava up` on any port.
    let scheme = if url.starts_with("https:") { "https" } else { "http" };
    Some(format!("{scheme}://{}-registry:8081", managed.name()))
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Manifest<'a> {
    api_version: &'static str,
    kind: &'static str,
    metadata: Named<'a>,
    spec: Spec<'a>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Spec<'a> {
    cluster_ref: Named<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    schema_registry: Option<SchemaRegistry<'a>>,
    sql: &'a str,
}

#[derive(Serialize)]
struct Named<'a> {
    name: &'a str,
}

#[derive(Serialize)]
struct SchemaRegistry<'a> {
    url: &'a str,
}

fn manifest(
    name: &str,
    cluster: Option<&str>,
    registry: Option<&str>,
    sql: &str,
) -> Result<String> {
    let manifest = Manifest {
        api_version: "vltava.dev/v1alpha1",
        kind: "StreamsApp",
        metadata: Named { name },
        spec: Spec {
            cluster_ref: Named { name: cluster.unwrap_or(UNKNOWN_CLUSTER) },
            schema_registry: registry.map(|url| SchemaRegistry { url }),
            sql,
        },
    };
    serde_saphyr::to_string(&manifest).map_err(Error::internal)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn writes_the_sql_as_a_block() {
        let yaml = manifest("sales", Some("shop"), Some("http://r:1"), "SELECT 1\nFROM t;\n");
        let expected = "\
apiVersion: vltava.dev/v1alpha1
kind: StreamsApp
metadata:
  name: sales
spec:
  clusterRef:
    name: shop
  schemaRegistry:
    url: http://r:1
  sql: |
    SELECT 1
    FROM t;
";
        assert_eq!(yaml.unwrap(), expected);
    }

    #[test]
    fn any_text_survives_the_page_and_a_parser() {
        let parts = [
            "SELECT", " ", "  ", "\n", "\n", "\t", "\r", "#", ": ", "---", "...", "'", "\"", "\\",
            "|", "é", "😀", "\0", "\u{1b}", "\u{7f}", "\u{85}", "\u{2028}", "\u{feff}", "\u{ffff}",
        ];
        // YAML forbids these characters, or its version 1.1 or HTML treats them as line breaks.
        let is_unsafe = |it: char| {
            (it.is_control() && !matches!(it, '\n' | '\t'))
                || matches!(it, '\u{2028}' | '\u{feff}' | '\u{ffff}')
        };
        let mut rng = fastrand::Rng::with_seed(1);
        for _ in 0..5000 {
            let sql: String = (0..rng.usize(..12)).filter_map(|_| rng.choice(parts)).collect();
            let yaml = manifest("true", None, None, &sql).unwrap();
            assert!(!yaml.contains(is_unsafe), "{yaml:?}");
            let parsed: Value = serde_saphyr::from_str(&yaml).unwrap();
            assert_eq!(parsed["spec"]["sql"], sql, "{yaml:?}");
            assert_eq!(parsed["metadata"]["name"], "true");
        }
    }

    #[test]
    fn accepts_only_the_names_of_apps() {
        assert!(check_name("sales-2").is_ok());
        for name in ["", "2a", "a-", "Sales", "a_b", "a.b", "é", &"a".repeat(MAX_NAME_CHARS + 1)] {
            assert!(check_name(name).is_err(), "{name}");
        }
    }
}
