//! The observed state of a broker's volume.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Volume {
    /// The claim's UID, which distinguishes claims with the same name.
    pub(crate) uid: String,
    /// Whether the claim's phase is `Lost`: its PersistentVolume does not exist any more, and
    /// neither does what was on it
    /// (<https://kubernetes.io/docs/reference/kubernetes-api/config-and-storage-resources/persistent-volume-claim-v1/>).
    pub(crate) lost: bool,
    pub(crate) deleted: bool,
    /// The user's replacement request, if any.
    pub(crate) request: Option<Request>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// Only if all its data is in sync elsewhere.
    Safely,
    /// Even if data is lost.
    Anyway,
}

impl Request {
    /// Parses the annotation. Unknown values are ignored.
    pub(crate) fn parse(value: &str) -> Option<Self> {
        match value {
            "true" => Some(Self::Safely),
            "force" => Some(Self::Anyway),
            _ => None,
        }
    }
}
