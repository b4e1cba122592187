//! Third-party software for tests and benchmarks, installed from package registries and cached by
//! version.

pub(crate) mod apicurio;
pub(crate) mod connectors;
pub(crate) mod flink;
pub(crate) mod flink_sql;
pub(crate) mod go;
pub(crate) mod kafka;
pub(crate) mod node;
pub(crate) mod python;

use crate::packages::{self, Tool};

/// An absolute path, because a library cannot be found through `PATH`.
const GSSAPI_PLUGIN: &str = if cfg!(target_arch = "aarch64") {
    "/usr/lib/aarch64-linux-gnu/sasl2/libgssapiv2.so"
} else {
    "/usr/lib/x86_64-linux-gnu/sasl2/libgssapiv2.so"
};

/// Tools for the installers and clients.
pub(crate) const TOOLS: &[Tool] = &[
    Tool::debian("kcat", "kcat", "one of the clients under test"),
    packages::JDK,
    Tool::debian("openssl", "openssl", "certificates for those tests"),
    Tool::debian("krb5kdc", "krb5-kdc", "the Kerberos authentication test"),
    Tool::debian("kadmin.local", "krb5-admin-server", "the principals of that test"),
    Tool::debian("kinit", "krb5-user", "kcat's tickets"),
    Tool::debian(GSSAPI_PLUGIN, "libsasl2-modules-gssapi-mit", "Kerberos authentication in kcat"),
    Tool::debian(
        "/usr/lib/python3/dist-packages/gssapi/__init__.py",
        "python3-gssapi",
        "Kerberos authentication in kafka-python",
    ),
    Tool::debian(
        "/usr/lib/python3/dist-packages/confluent_kafka/__init__.py",
        "python3-confluent-kafka",
        "Kerberos authentication in librdkafka",
    ),
    packages::MAVEN,
    Tool::debian("python3", "python3", "kafka-python"),
];
