//! The options of a topic that the planner leaves to the codecs.

use sql::relation::TopicOption;
use sql_types::{Error, Result, SqlState, text};

/// Tracks the options that a topic's formats ask for, so that all others can be rejected.
#[derive(Debug)]
pub(super) struct Options<'a> {
    given: &'a [TopicOption],
    known: Vec<&'static str>,
}

impl<'a> Options<'a> {
    /// `interpreted` are the options that the planner has taken. They are only suggested.
    pub(super) fn new(given: &'a [TopicOption], interpreted: &[&'static str]) -> Self {
        Self { given, known: interpreted.to_vec() }
    }

    pub(super) fn get(&mut self, name: &'static str) -> Option<&'a TopicOption> {
        if !self.known.contains(&name) {
            self.known.push(name);
        }
        self.given.iter().find(|option| option.name == name)
    }

    /// Returns a Boolean option, whose default is false.
    pub(super) fn flag(&mut self, name: &'static str) -> Result<bool> {
        let Some(option) = self.get(name) else { return Ok(false) };
        text::parse_bool(&option.value).map_err(|_| invalid_value(option, "use true or false"))
    }

    pub(super) fn choice<T: Copy>(
        &mut self,
        name: &'static str,
        choices: &[(&str, T)],
    ) -> Result<Option<T>> {
        let Some(option) = self.get(name) else { return Ok(None) };
        match choices.iter().find(|(text, _)| text.eq_ignore_ascii_case(&option.value)) {
            Some((_, choice)) => Ok(Some(*choice)),
            None => {
                let names: Vec<_> = choices.iter().map(|(text, _)| *text).collect();
                Err(invalid_value(option, format!("use one of {}", names.join(", "))))
            }
        }
    }

    /// Rejects an option that no format has asked for.
    pub(super) fn finish(self) -> Result<()> {
        let is_unknown = |option: &&TopicOption| !self.known.contains(&option.name.as_str());
        let Some(TopicOption { name, location, .. }) = self.given.iter().find(is_unknown) else {
            return Ok(());
        };
        let hint = match protocol::suggest::nearest(name, self.known.iter().copied()) {
            Some(nearest) => format!("did you mean \"{nearest}\"?"),
            None => format!("the options for this topic's format are {}", self.known.join(", ")),
        };
        let error =
            Error::new(SqlState::InvalidParameterValue, format!("unknown option \"{name}\""));
        Err(error.with_hint(hint).at(*location))
    }
}

pub(super) fn invalid_value(option: &TopicOption, hint: impl Into<String>) -> Error {
    let message = format!("invalid value for option \"{}\"", option.name);
    Error::new(SqlState::InvalidParameterValue, message).with_hint(hint).at(option.location)
}
