//! [`Guarded`]: an object as watches deliver it and caches keep it.

use std::borrow::Cow;

use kube::Resource;
use kube::core::error_boundary::InvalidObject;
use kube::core::{DeserializeGuard, ObjectMeta};
use serde::{Deserialize, Deserializer};

/// The copy of the whole object that `kubectl apply` keeps.
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// An object or its deserialization error. Managed fields and the last-applied annotation are
/// stripped to save memory, so it must not be written back whole.
#[derive(Clone, Debug)]
pub(crate) struct Guarded<K>(pub(crate) Result<K, InvalidObject>);

impl<'de, K: Deserialize<'de> + Resource> Deserialize<'de> for Guarded<K> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut object = Self(DeserializeGuard::<K>::deserialize(deserializer)?.0);
        let metadata = object.meta_mut();
        metadata.managed_fields = None;
        metadata.annotations.take_if(|annotations| {
            annotations.remove(LAST_APPLIED);
            annotations.is_empty()
        });
        Ok(object)
    }
}

impl<K: Resource> Resource for Guarded<K> {
    type DynamicType = K::DynamicType;
    type Scope = K::Scope;

    fn kind(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::kind(dynamic)
    }

    fn group(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::group(dynamic)
    }

    fn version(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::version(dynamic)
    }

    fn plural(dynamic: &Self::DynamicType) -> Cow<'_, str> {
        K::plural(dynamic)
    }

    fn meta(&self) -> &ObjectMeta {
        self.0.as_ref().map_or_else(|invalid| &invalid.metadata, K::meta)
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        self.0.as_mut().map_or_else(|invalid| &mut invalid.metadata, K::meta_mut)
    }
}

#[cfg(test)]
mod tests {
    use kube::ResourceExt as _;
    use serde_json::json;

    use super::*;

    #[test]
    fn strips_unused_metadata() {
        let metadata = json!({"name": "t", "annotations": {LAST_APPLIED: "{}", "a": "b"}, "managedFields": [{"manager": "kubectl"}]});
        let object = json!({"apiVersion": crds::API_VERSION, "kind": "Topic", "metadata": metadata, "spec": {"clusterRef": {"name": "c"}}});
        let topic: Guarded<crds::Topic> = serde_json::from_value(object).unwrap();
        assert!(topic.0.is_ok() && topic.meta().managed_fields.is_none());
        assert_eq!(Vec::from_iter(topic.annotations().keys()), ["a"]);
    }
}
