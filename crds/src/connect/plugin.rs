//! Java plugins of Apache Kafka's workers.

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

const NAME_PATTERN: &str = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$";
/// Excludes user information, because everyone who can read the pods sees the URL.
const URL_PATTERN: &str = r"^https?://[^\s/@]+(/\S*)?$";
const MAVEN_PATTERN: &str = r"^\w[\w.-]*(:\w[\w.+-]*){2,4}$";

/// A file or image that contains a Java plugin, or a part of one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
#[x_kube(validation = Rule::new("(has(self.url) ? 1 : 0) + (has(self.maven) ? 1 : 0) + (has(self.image) ? 1 : 0) == 1").message("a plugin needs exactly one of url, maven and image; for several files, repeat the entry with the same name"))]
#[x_kube(validation = Rule::new("has(self.image) || has(self.sha256) != has(self.sha512)").message("url and maven need one checksum of the file: set sha256 or sha512"))]
#[x_kube(validation = Rule::new("!has(self.image) || !has(self.sha256) && !has(self.sha512)").message("an image takes no checksum: pin it with a digest, as in NAME@sha256:DIGEST"))]
#[x_kube(validation = Rule::new("has(self.maven) == has(self.repository)").message("maven and repository must be set together"))]
#[non_exhaustive]
pub struct Plugin {
    /// Name of the plugin. Entries with the same name share a directory and a class loader, such as
    /// a connector and its JDBC driver.
    #[schemars(length(max = 63), regex(pattern = NAME_PATTERN))]
    pub name: String,
    /// HTTP or HTTPS address of a JAR file, or of a `.zip`, `.tar.gz` or `.tgz` archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 1024), regex(pattern = URL_PATTERN))]
    pub url: Option<String>,
    /// Maven coordinate of one file: `GROUP:ARTIFACT:VERSION[:TYPE[:CLASSIFIER]]`. The default type
    /// is `jar`. Dependencies are not resolved.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256), regex(pattern = MAVEN_PATTERN))]
    pub maven: Option<String>,
    /// Address of the Maven repository. Required with `maven`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 512), regex(pattern = URL_PATTERN))]
    pub repository: Option<String>,
    /// OCI image that contains only the plugin's files. Requires Kubernetes' image volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512))]
    pub image: Option<String>,
    /// SHA-256 checksum of the file, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[0-9a-fA-F]{64}$"))]
    pub sha256: Option<String>,
    /// SHA-512 checksum of the file, in hexadecimal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[0-9a-fA-F]{128}$"))]
    pub sha512: Option<String>,
}
