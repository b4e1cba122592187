//! Settings inherited from an existing StatefulSet: the image and volume claim templates.
//!
//! Without an image in the spec, pods keep their original default so that an operator upgrade
//! restarts nothing. An explicit image is dropped once it is removed from the spec. An annotation
//! on the StatefulSet distinguishes the two cases.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use kube::ResourceExt as _;

/// StatefulSet annotation with the image's source, `spec` or `default`. Older releases omit it.
pub(crate) const IMAGE_SOURCE: &str = "vltava.dev/image-from";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Image {
    pub(crate) name: String,
    /// Whether the image is set in the spec.
    pub(crate) is_explicit: bool,
}

impl Image {
    /// Chooses the spec's image, then the first default among these StatefulSets, then the
    /// operator's.
    pub(crate) fn choose<'a>(
        spec: Option<&str>,
        live: impl IntoIterator<Item = &'a StatefulSet>,
        default: &str,
    ) -> Self {
        if let Some(name) = spec {
            return Self { name: name.to_owned(), is_explicit: true };
        }
        let kept = live.into_iter().filter(|set| !has_explicit_image(set)).find_map(running);
        Self { name: kept.unwrap_or(default).to_owned(), is_explicit: false }
    }

    /// Returns the annotation that records the image's source.
    pub(crate) fn annotation(&self) -> BTreeMap<String, String> {
        BTreeMap::from([(IMAGE_SOURCE.to_owned(), self.source().to_owned())])
    }

    pub(crate) fn source(&self) -> &'static str {
        if self.is_explicit { "spec" } else { "default" }
    }

    /// Returns whether the StatefulSet has this image but a different source annotation.
    pub(crate) fn has_stale_annotation(&self, set: &StatefulSet) -> bool {
        running(set) == Some(&self.name) && has_explicit_image(set) != self.is_explicit
    }
}

/// Whether the image of a StatefulSet was named in the spec.
fn has_explicit_image(set: &StatefulSet) -> bool {
    set.annotations().get(IMAGE_SOURCE).is_some_and(|from| from == "spec")
}

fn running(set: &StatefulSet) -> Option<&str> {
    set.spec.as_ref()?.template.spec.as_ref()?.containers.first()?.image.as_deref()
}

/// Returns a StatefulSet's immutable claim templates, without server-populated fields.
pub(crate) fn live_claims(live: Option<&StatefulSet>) -> Option<Vec<PersistentVolumeClaim>> {
    let claims = live?.spec.as_ref()?.volume_claim_templates.clone()?;
    let bare = |claim: PersistentVolumeClaim| PersistentVolumeClaim { status: None, ..claim };
    Some(claims.into_iter().map(bare).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn set(image: &str, from: Option<&str>) -> StatefulSet {
        let annotations = from.map(|from| json!({"vltava.dev/image-from": from}));
        let pod = json!({"spec": {"containers": [{"name": "c", "image": image}]}});
        serde_json::from_value(json!({
            "metadata": {"name": "s", "annotations": annotations},
            "spec": {"selector": {}, "serviceName": "s", "template": pod}}))
        .unwrap()
    }

    fn chosen(spec: Option<&str>, live: &[StatefulSet]) -> String {
        Image::choose(spec, live, "v:2").name
    }

    #[test]
    fn operator_upgrade_keeps_default_image() {
        assert_eq!(chosen(None, &[]), "v:2");
        assert_eq!(chosen(None, &[set("v:1", None)]), "v:1");
        assert_eq!(chosen(None, &[set("v:1", Some("default"))]), "v:1");
        assert_eq!(chosen(Some("v:3"), &[set("v:1", None)]), "v:3");
    }

    #[test]
    fn drops_image_removed_from_spec() {
        let typo = set("v:typo", Some("spec"));
        assert_eq!(chosen(None, std::slice::from_ref(&typo)), "v:2");
        assert_eq!(chosen(None, &[typo, set("v:1", Some("default"))]), "v:1", "as the others");
    }

    #[test]
    fn annotates_image_source_only_once_running() {
        let has_stale_annotation =
            |spec, set| Image::choose(spec, [&set], "v:2").has_stale_annotation(&set);
        assert!(has_stale_annotation(Some("v:1"), set("v:1", None)));
        assert!(!has_stale_annotation(Some("v:2"), set("v:1", None)));
        assert!(!has_stale_annotation(None, set("v:1", None)));
        assert!(has_stale_annotation(None, set("v:2", Some("spec"))));
        assert!(!has_stale_annotation(Some("v:2"), set("v:2", Some("spec"))));
    }
}
