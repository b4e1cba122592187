//! [`Name`]: the name of a Kerberos principal.

use std::fmt;

use crate::KerberosError;
use crate::encoding::{Value, fields, integer, sequence, text};

/// Maximum length of a component or realm.
const MAX_BYTES: usize = 256;

/// Components and a realm, written as `kafka/host@REALM`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Name {
    /// The slash-separated components.
    pub components: Vec<String>,
    /// The realm after the `@`.
    pub realm: String,
}

impl Name {
    /// Parses a name. Returns `None` if neither the text nor the default has a realm.
    pub fn parse(text: &str, default_realm: Option<&str>) -> Option<Self> {
        let (name, realm) = text.rsplit_once('@').or_else(|| Some((text, default_realm?)))?;
        let components = name.split('/').map(str::to_owned).collect();
        Some(Self { components, realm: realm.to_owned() })
    }

    /// Reads a name from the field `realm` of a sequence and the next field.
    pub(crate) fn read(sequence: Value<'_>, realm: u8) -> Result<Self, KerberosError> {
        let part = |value: Value<'_>| match value.text()? {
            part if part.len() <= MAX_BYTES => Ok(part.to_owned()),
            _ => Err(KerberosError::Malformed("a name is too long")),
        };
        let components = sequence.field(realm + 1)?.field(1)?.items()?.into_iter().map(part);
        Ok(Self {
            components: components.collect::<Result<_, _>>()?,
            realm: part(sequence.field(realm)?)?,
        })
    }

    /// Encodes the name without the realm.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let is_krbtgt = self.components.first().is_some_and(|first| first == "krbtgt");
        let components = sequence(self.components.iter().map(|component| text(component)));
        fields(&[(0, integer(if is_krbtgt { 2 } else { 1 })), (1, components)])
    }

    /// Compares case-insensitively, because Active Directory echoes the case of the request.
    pub(crate) fn eq_ignore_case(&self, other: &Self) -> bool {
        self.to_string().eq_ignore_ascii_case(&other.to_string())
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.components.join("/"), self.realm)
    }
}
