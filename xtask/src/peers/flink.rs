//! Flink's Avro serializers, whose jar contains Confluent's Java client. Maven Central lacks
//! Confluent's own serializers.

use anyhow::Result;
use test_install as install;

/// Fetches the jars and returns the value of `java -cp`.
pub(crate) fn install() -> Result<String> {
    let jars = install::maven("flink", include_str!("flink.xml"))?;
    Ok(format!("{}/*", jars.display()))
}
