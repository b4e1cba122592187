//! The output options that the console consumers have in common.

use std::io::{self, Write};
use std::path::PathBuf;

use clap::Args;
use client::Admin;

use super::formatter::{Formatter, Layout};
use crate::escape;
use crate::tools::settings::Settings;

#[derive(Debug, Args)]
pub(super) struct FormatOptions {
    /// Kafka's DefaultMessageFormatter or NoOpMessageFormatter, or one of Confluent's formatters
    #[arg(long, value_name = "CLASS")]
    formatter: Option<String>,
    /// Output format: print.{timestamp,partition,offset,delivery,headers,key,value},
    /// {key,line,headers}.separator, {key,value,headers}.deserializer or null.literal. With a
    /// registry, also schema.registry.url, print.schema.ids or schema.id.separator
    #[arg(long, visible_alias = "property", value_name = "KEY=VALUE")]
    formatter_property: Vec<String>,
    /// File with formatter properties
    #[arg(long, value_name = "FILE")]
    formatter_config: Option<PathBuf>,
    /// Deserializer of keys, from org.apache.kafka.common.serialization
    #[arg(long, value_name = "CLASS")]
    key_deserializer: Option<String>,
    /// Deserializer of values, from org.apache.kafka.common.serialization
    #[arg(long, value_name = "CLASS")]
    value_deserializer: Option<String>,
}

impl FormatOptions {
    pub(super) fn formatter(&self, default: Layout) -> anyhow::Result<Formatter> {
        let mut settings =
            Settings::load(self.formatter_config.as_deref(), &self.formatter_property)?;
        settings.set("key.deserializer", self.key_deserializer.as_ref());
        settings.set("value.deserializer", self.value_deserializer.as_ref());
        Formatter::new(self.formatter.as_deref().map_or(Ok(default), Layout::of_class)?, settings)
    }
}

/// Writes a formatted record. On a terminal, escapes its control characters.
pub(super) fn write_line(out: &mut impl Write, line: &[u8], is_terminal: bool) -> io::Result<()> {
    if is_terminal {
        write!(out, "{}", escape::record(&String::from_utf8_lossy(line)))
    } else {
        out.write_all(line)
    }
}

/// Returns the topic's timestamp type, which consumed records do not carry. Returns the default if
/// the user may not read it.
pub(super) async fn timestamp_type(admin: &Admin, topic: &str) -> String {
    let configured = async {
        let (_, configs) = admin.describe_topic_configs(&[topic.to_owned()]).await.ok()?.pop()?;
        configs.ok()?.into_iter().find(|config| config.name == "message.timestamp.type")?.value
    };
    configured.await.unwrap_or_else(|| "CreateTime".to_owned())
}
