//! What the members' regular expressions match.

use std::collections::BTreeSet;

use protocol::Str;

use super::change::Change;
use super::edit::Edit;
use super::group::Matches;

/// How long after an answer the next question is put at the earliest: each costs a look at all topics.
const MIN_INTERVAL_MS: i64 = 10_000;

impl Edit<'_> {
    /// Asks what the group's expressions match, when that is not known or may have changed.
    pub(super) fn look_for_matches(&mut self) {
        let regexes = &self.group.counts.regexes;
        if regexes.is_empty() || self.memory.is_matching {
            return;
        }
        // All are looked up at once, so the first speaks for the others.
        let matches = &self.group.matches;
        let known = regexes.keys().find_map(|regex| matches.get(regex));
        let age_ms = known.map_or(i64::MAX, |known| self.world.now.wall_ms - known.looked_ms);
        if (0..=MIN_INTERVAL_MS).contains(&age_ms) {
            return;
        }
        let is_old = regexes.keys().any(|regex| !matches.contains_key(regex))
            || known.is_some_and(|known| known.version < self.world.topics.last_created())
            || !(0..=self.world.configs.all.regex_refresh_interval_ms).contains(&age_ms);
        if is_old {
            self.question = Some(regexes.keys().cloned().collect());
        }
    }

    /// Takes the answer: each expression with the topics that it matches at this offset of the metadata log.
    pub(crate) fn matched(&mut self, found: Vec<(Str, BTreeSet<Str>)>, version: i64) {
        let mut has_changed = false;
        for (regex, topics) in found {
            if !self.group.counts.regexes.contains_key(&regex) {
                continue;
            }
            let known = self.group.matches.get(&regex);
            // Who has changed to an expression that was not known has given up what it read, which the target still gives it.
            has_changed |= known.is_none_or(|known| known.topics != topics);
            let matches = Matches { topics, version, looked_ms: self.world.now.wall_ms };
            self.make(Change::Matches(regex, Some(matches)));
        }
        if has_changed || self.has_new_topics() {
            self.begin_epoch();
        }
    }
}
