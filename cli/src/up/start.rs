//! Starts the platform with the desired settings, falling back to others if they fail.

use super::desired::Desired;
use super::object::Refusal;
use super::platform::{Platform, PlatformError, Site};
use super::settings::{Config, LastSettings, Part, Worked};

/// Explains why the defaults are not used as a fallback.
const UNKNOWN: &str = "the previous settings are unknown, and the defaults could delete records or restart \
     processing from the beginning";

/// Preferred and fallback settings of a component.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    config: Config,
    otherwise: Option<Config>,
}

impl Choice {
    pub(crate) fn new(config: Config, otherwise: Option<Config>) -> Self {
        let otherwise = otherwise.filter(|other| *other != config);
        Self { config, otherwise }
    }
}

/// A component that used its fallback settings, and the original error.
pub(crate) type NotTaken = (Part, PlatformError);

#[derive(Debug, thiserror::Error)]
pub(crate) enum StartError {
    #[error("{0}; {UNKNOWN}")]
    Settings(Refusal),
    #[error(transparent)]
    Platform(#[from] PlatformError),
}

/// Starts each component with its preferred settings or, failing that, its fallback.
///
/// # Errors
/// If a component fails with both.
pub(crate) async fn start(
    site: Site,
    mut broker: Choice,
    mut connect: Choice,
) -> Result<(Platform, Vec<NotTaken>), PlatformError> {
    let (mut not_taken, mut connect_refused) = (Vec::new(), None);
    loop {
        let started = Platform::start(site.clone(), broker.config.clone(), connect.config.clone());
        let error = match started.await {
            Ok(mut platform) => {
                platform.running.connect_refused = connect_refused;
                return Ok((platform, not_taken));
            }
            Err(error) => error,
        };
        let choice = match error.part() {
            Part::Broker => &mut broker,
            Part::Connect => &mut connect,
        };
        let Some(other) = choice.otherwise.take() else { return Err(error) };
        let refused = std::mem::replace(&mut choice.config, other);
        if error.part() == Part::Connect {
            connect_refused = Some(refused);
        }
        not_taken.push((error.part(), error));
    }
}

/// Performs the initial start. The first pass retries and reports settings that failed.
///
/// # Errors
/// If [`start`] fails, or the settings are invalid and no previous settings are stored.
pub(crate) async fn first_start(
    site: Site,
    desired: &Desired,
    last: &LastSettings,
    has_data: bool,
) -> Result<Platform, StartError> {
    let choose = |part| choose(part, desired, last.of(part), has_data);
    let (broker, connect) = (choose(Part::Broker)?, choose(Part::Connect)?);
    match start(site, broker, connect).await {
        Ok((platform, _)) => Ok(platform),
        Err(error) => Err(match desired.blame(&error) {
            Some(refusal) if last.of(error.part()).is_none() => StartError::Settings(refusal),
            _ => error.into(),
        }),
    }
}

/// Chooses a component's startup settings.
pub(super) fn choose(
    part: Part,
    desired: &Desired,
    last: Option<&Worked>,
    has_data: bool,
) -> Result<Choice, StartError> {
    let otherwise = match last {
        Some(last) => Some(last.config.clone()),
        None => (!has_data).then(|| harmless(part)),
    };
    match (desired.settings(part, last), otherwise) {
        // The defaults need no fallback.
        (Some(config), _) if config.is_empty() => Ok(Choice::new(config, None)),
        (Some(config), otherwise) => Ok(Choice::new(config, otherwise)),
        (None, Some(config)) => Ok(Choice::new(config, None)),
        (None, None) => {
            let of_kind = desired.refused.iter().find(|(key, _)| key.kind == part.kind());
            let refusal = of_kind.map(|(_, refusal)| refusal).or(desired.anonymous.first());
            match refusal {
                Some(refusal) => Err(StartError::Settings(refusal.clone())),
                None => Ok(Choice::new(Config::new(), None)),
            }
        }
    }
}

/// Returns interim settings for a new directory, with time-based retention disabled.
fn harmless(part: Part) -> Config {
    match part {
        Part::Broker => [("log.retention.ms".to_owned(), "-1".to_owned())].into(),
        Part::Connect => Config::new(),
    }
}

impl Desired {
    /// Locates the manifest setting that `error` mentions, if any.
    fn blame(&self, error: &PlatformError) -> Option<Refusal> {
        let (origin, config) = self.config(error.part())?;
        let key = named_in(&error.to_string(), config)?;
        Some(Refusal::new(origin.at(&["spec", "config", key]), error.to_string()))
    }
}

/// Returns the key mentioned in `message`. One key may be a substring of another.
pub(crate) fn named_in<'a>(message: &str, config: &'a Config) -> Option<&'a str> {
    let named = config.keys().filter(|key| message.contains(key.as_str()));
    named.max_by_key(|key| key.len()).map(String::as_str)
}
