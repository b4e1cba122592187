//! The options of `WITH` and `FORMAT` that describe a topic.

use sql_types::{Error, Result, SqlState};

use crate::bind::expr::did_you_mean;
use crate::relation::{Envelope, Format, Topic, TopicOption};
use crate::syntax::{Name, RowFormat};

/// Kafka's limit.
const MAX_TOPIC_NAME_BYTES: usize = 249;

const ENVELOPES: [(&str, Envelope); 2] =
    [("none", Envelope::None), ("debezium", Envelope::Debezium)];

/// The settings of a statement. One that is absent follows the registry, or has its default.
pub(super) struct TopicSettings {
    pub(super) name: String,
    key_format: Option<Format>,
    value_format: Option<Format>,
    envelope: Option<Envelope>,
    /// The options that the planner does not interpret.
    options: Vec<TopicOption>,
}

impl TopicSettings {
    /// Reads the settings of `relation`, whose name is the default for the topic's.
    pub(super) fn new(
        relation: &Name,
        options: &[TopicOption],
        format: Option<(RowFormat, Format)>,
    ) -> Result<Self> {
        let mut settings = Self {
            name: relation.text.clone(),
            key_format: None,
            value_format: format.map(|(_, format)| format),
            envelope: format.map(|(row_format, _)| match row_format {
                RowFormat::Plain | RowFormat::Upsert => Envelope::None,
                RowFormat::Debezium => Envelope::Debezium,
            }),
            options: Vec::new(),
        };
        let mut name_location = relation.location;
        for option in options {
            match option.name.as_str() {
                "topic" => {
                    settings.name.clone_from(&option.value);
                    name_location = option.location;
                }
                "format" | "value.format" => set(&mut settings.value_format, option, &formats())?,
                "key.format" => set(&mut settings.key_format, option, &formats())?,
                "envelope" => set(&mut settings.envelope, option, &ENVELOPES)?,
                "connector" if option.value.eq_ignore_ascii_case("kafka") => {}
                "connector" => {
                    let alternative = "copy the data from or to a topic with a Connect connector";
                    let error = Error::unsupported("a connector other than 'kafka'", alternative);
                    return Err(error.at(option.location));
                }
                _ => settings.options.push(option.clone()),
            }
        }
        check_name(&settings.name).map_err(|error| error.at(name_location))?;
        Ok(settings)
    }

    /// Removes an option that the caller interprets.
    pub(super) fn take(&mut self, name: &str) -> Option<TopicOption> {
        let index = self.options.iter().position(|option| option.name == name)?;
        Some(self.options.remove(index))
    }

    /// Returns the topic. `registered` is the catalog's description, if the statement uses it.
    pub(super) fn into_topic(self, registered: Option<&Topic>) -> Topic {
        let Self { name, key_format, value_format, envelope, options } = self;
        let Some(registered) = registered else {
            let envelope = envelope.unwrap_or(Envelope::None);
            return Topic { name, key_format, value_format, envelope, options };
        };
        let is_inherited = |old: &&TopicOption| options.iter().all(|new| new.name != old.name);
        let inherited: Vec<_> = registered.options.iter().filter(is_inherited).cloned().collect();
        Topic {
            name,
            key_format: key_format.or(registered.key_format),
            value_format: value_format.or(registered.value_format),
            envelope: envelope.unwrap_or(registered.envelope),
            options: [inherited, options].concat(),
        }
    }
}

fn set<T: Copy>(setting: &mut Option<T>, option: &TopicOption, values: &[(&str, T)]) -> Result<()> {
    let TopicOption { name, value, location } = option;
    let invalid = |message| Error::new(SqlState::InvalidParameterValue, message).at(*location);
    if setting.is_some() {
        return Err(invalid(format!("option \"{name}\" repeats an earlier setting")));
    }
    let Some((_, choice)) = values.iter().find(|(text, _)| text.eq_ignore_ascii_case(value)) else {
        let names: Vec<_> = values.iter().map(|(text, _)| *text).collect();
        let error = invalid(format!("invalid value for option \"{name}\""));
        let error = error.with_hint(format!("use one of {}", names.join(", ")));
        return Err(did_you_mean(error, value, names));
    };
    *setting = Some(*choice);
    Ok(())
}

pub(super) fn check_name(name: &str) -> Result<()> {
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let is_reserved = matches!(name, "" | "." | "..");
    if is_reserved || name.len() > MAX_TOPIC_NAME_BYTES || !name.bytes().all(is_legal) {
        let message = format!("\"{name}\" is not a valid topic name");
        let hint = format!(
            "set WITH (topic = '..') to at most {MAX_TOPIC_NAME_BYTES} letters, digits, dots, \
             underscores and hyphens"
        );
        return Err(Error::new(SqlState::InvalidParameterValue, message).with_hint(hint));
    }
    Ok(())
}

fn formats() -> [(&'static str, Format); Format::ALL.len()] {
    Format::ALL.map(|format| (format.name(), format))
}
