//! The observed state of a node's volumes, which the plan treats as one.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Volume {
    /// The claims' UIDs, which distinguish claims with the same name.
    pub(crate) uid: String,
    /// An existing claim to name in messages: a terminating or lost one, if there is any.
    pub(crate) claim: String,
    /// A claim whose data no longer exists, because its phase is `Lost`
    /// (<https://kubernetes.io/docs/reference/kubernetes-api/config-and-storage-resources/persistent-volume-claim-v1/>)
    /// or because it is missing while the node's other claims exist.
    pub(crate) lost: Option<String>,
    pub(crate) deleted: bool,
    /// The user's replacement request, if any.
    pub(crate) request: Option<Request>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Request {
    /// Only if all its data is in sync elsewhere.
    Safe,
    /// Even if data is lost.
    Force,
}

impl Request {
    /// Parses the annotation. Unknown values are ignored.
    pub(crate) fn parse(value: &str) -> Option<Self> {
        match value {
            "true" => Some(Self::Safe),
            "force" => Some(Self::Force),
            _ => None,
        }
    }
}
