//! The options that select the entity of `kafka-configs`.
//!
//! Names and defaults pair with types by position, which clap's derive macros cannot express.

use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use client::ConfigResourceType;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Resource(ConfigResourceType),
    /// A quota entity type, by its name in the protocol.
    Quota(&'static str),
}

#[derive(Debug)]
pub(super) struct EntityType {
    /// Value of `--entity-type`.
    pub(super) plural: &'static str,
    pub(super) kind: Kind,
    name_option: &'static str,
    default_option: Option<&'static str>,
}

impl EntityType {
    const fn new(plural: &'static str, name_option: &'static str, kind: Kind) -> Self {
        Self { plural, kind, name_option, default_option: None }
    }

    const fn with_default(self, option: &'static str) -> Self {
        Self { default_option: Some(option), ..self }
    }

    pub(super) fn singular(&self) -> &str {
        self.plural.trim_end_matches('s')
    }
}

static TYPES: [EntityType; 8] = [
    EntityType::new("topics", "topic", Kind::Resource(ConfigResourceType::Topic)),
    EntityType::new("clients", "client", Kind::Quota("client-id")).with_default("client-defaults"),
    EntityType::new("users", "user", Kind::Quota("user")).with_default("user-defaults"),
    EntityType::new("brokers", "broker", Kind::Resource(ConfigResourceType::Broker))
        .with_default("broker-defaults"),
    EntityType::new(
        "broker-loggers",
        "broker-logger",
        Kind::Resource(ConfigResourceType::BrokerLogger),
    ),
    EntityType::new("ips", "ip", Kind::Quota("ip")).with_default("ip-defaults"),
    EntityType::new(
        "client-metrics",
        "client-metrics",
        Kind::Resource(ConfigResourceType::ClientMetrics),
    ),
    EntityType::new("groups", "group", Kind::Resource(ConfigResourceType::Group)),
];

/// A type with a name. The empty name selects the default entity, and `None` every entity.
pub(super) type Part = (&'static EntityType, Option<String>);

/// One part, or several quota parts.
#[derive(Debug)]
pub(super) struct EntityOptions(pub(super) Vec<Part>);

const TYPE: &str = "entity-type";
const NAME: &str = "entity-name";
const DEFAULT: &str = "entity-default";

impl Args for EntityOptions {
    fn augment_args(command: Command) -> Command {
        let option = |name: &'static str| Arg::new(name).long(name);
        let name_arg = |name| {
            option(name)
                .value_name("NAME")
                .value_parser(clap::builder::NonEmptyStringValueParser::new())
        };
        let default =
            |name| option(name).action(ArgAction::Append).num_args(0).default_missing_value("");
        let types = TYPES.each_ref().map(|entity_type| entity_type.plural);
        let mut command = command.args([
            option(TYPE)
                .action(ArgAction::Append)
                .value_name("TYPE")
                .value_parser(types)
                .help("Entity type; users and clients can be combined"),
            name_arg(NAME)
                .action(ArgAction::Append)
                .help("Name for the corresponding --entity-type"),
            default(DEFAULT).help("Default entity of the corresponding --entity-type"),
        ]);
        for entity_type in &TYPES {
            let shorthand = |option: Arg, long| {
                option
                    .conflicts_with_all([TYPE, NAME, DEFAULT])
                    .help(format!("Short for --{TYPE} {} --{long}", entity_type.plural))
            };
            command = command
                .arg(shorthand(name_arg(entity_type.name_option), NAME))
                .args(entity_type.default_option.map(|name| shorthand(default(name), DEFAULT)));
        }
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for EntityOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let values = |option| matches.get_many::<String>(option).unwrap_or_default().cloned();
        let indexed_values =
            |option| matches.indices_of(option).unwrap_or_default().zip(values(option));
        let names = std::collections::BTreeMap::from_iter(
            indexed_values(NAME).chain(indexed_values(DEFAULT)),
        );
        let mut names = names.into_values();
        let types = values(TYPE)
            .filter_map(|plural| TYPES.iter().find(|entity_type| entity_type.plural == plural));
        let mut parts: Vec<Part> = types.map(|entity_type| (entity_type, names.next())).collect();
        let short = TYPES.iter().map(|entity_type| (entity_type, entity_type.name_option));
        for (entity_type, option) in short.chain(
            TYPES.iter().filter_map(|entity_type| Some((entity_type, entity_type.default_option?))),
        ) {
            parts.extend(values(option).map(|name| (entity_type, Some(name))));
        }
        let problem = if parts.is_empty() || names.next().is_some() {
            "specify an --entity-type for each entity"
        } else if parts.len() > 1
            && parts.iter().any(|(entity_type, _)| matches!(entity_type.kind, Kind::Resource(_)))
        {
            "only the entity types users and clients can be combined"
        } else if parts.iter().any(|(entity_type, name)| {
            entity_type.default_option.is_none() && name.as_deref() == Some("")
        }) {
            "--entity-default applies only to users, clients, brokers and ips"
        } else {
            return Ok(Self(parts));
        };
        Err(clap::Error::raw(ErrorKind::ArgumentConflict, format!("{problem}\n")))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
