//! A file system namespace with HDFS semantics.

use std::collections::{BTreeMap, BTreeSet};

use super::Bug;
use crate::protocol::{Request, Response};

pub(super) const TOPIC: &str = "/t";
pub(super) const COMMITS: &str = "/t/.commits/0";
const STATE: &str = "/t/.commits/0/state";

/// Topic generation and offset.
pub(super) type Record = (u64, i64);

#[derive(Default)]
pub(super) struct NameNode {
    /// Directories have no records.
    paths: BTreeMap<String, Vec<Record>>,
    pub(super) bug: Option<Bug>,
}

impl NameNode {
    pub(super) fn create(&mut self, path: &str, records: Vec<Record>) {
        for (end, _) in path.match_indices('/') {
            self.paths.entry(path[..end].to_owned()).or_default();
        }
        self.paths.insert(path.to_owned(), records);
    }

    fn descendants(&self, dir: &str) -> impl Iterator<Item = (&str, &Vec<Record>)> {
        let start = dir.len() + 1;
        let paths = self.paths.range(format!("{dir}/")..format!("{dir}0"));
        paths.map(move |(path, records)| (&path[start..], records))
    }

    pub(super) fn names(&self, dir: &str) -> Vec<String> {
        let paths = self.descendants(dir).map(|(path, _)| path);
        paths.filter(|path| !path.contains('/')).map(str::to_owned).collect()
    }

    /// Returns the records visible to readers.
    pub(super) fn published(&self) -> Vec<Record> {
        let files = self.descendants(TOPIC).filter(|(path, _)| !path.starts_with('.'));
        files.flat_map(|(_, records)| records.clone()).collect()
    }

    /// The files have no record twice, and all of this topic before `end`.
    pub(super) fn check_files(&self, topic: u64, end: i64) -> Result<(), String> {
        let records = self.published();
        let distinct: BTreeSet<_> = records.iter().collect();
        match (0..end).find(|offset| !distinct.contains(&(topic, *offset))) {
            Some(offset) => Err(format!("{end} may be committed, and {offset} is in no file")),
            None if distinct.len() < records.len() => Err("a record is there twice".into()),
            None => Ok(()),
        }
    }

    fn take(&mut self, path: &str) -> Vec<(String, Vec<Record>)> {
        let mut paths: Vec<_> =
            self.descendants(path).map(|(rest, _)| format!("{path}/{rest}")).collect();
        paths.push(path.to_owned());
        paths.iter().filter_map(|path| self.paths.remove_entry(path)).collect()
    }

    fn rename(&mut self, from: &str, to: &str) -> Response {
        let has_dir = self.paths.contains_key(to.rsplit_once('/').unwrap().0);
        if !self.paths.contains_key(from) || !has_dir {
            return Response::NotFound;
        }
        if self.paths.contains_key(to) {
            return Response::AlreadyExists;
        }
        for (path, records) in self.take(from) {
            self.paths.insert(path.replacen(from, to, 1), records);
        }
        Response::Done
    }

    pub(super) fn handle(&mut self, request: &Request) -> Response {
        if let Some(response) = self.handle_with_bug(request) {
            return response;
        }
        match request {
            Request::List(dir) => return Response::Names(self.names(dir)),
            Request::ListFiles(dir) => {
                let files = self.descendants(dir).filter(|(_, records)| !records.is_empty());
                return Response::Names(files.map(|(path, _)| path.to_owned()).collect());
            }
            Request::Rename { from, to } => return self.rename(from, to),
            Request::Exists(path) if !self.paths.contains_key(path) => return Response::NotFound,
            Request::Exists(_) => {}
            Request::MakeDir(path) => self.create(path, Vec::new()),
            Request::Remove(path) => drop(self.take(path)),
        }
        Response::Done
    }

    fn handle_with_bug(&mut self, request: &Request) -> Option<Response> {
        match (self.bug?, request) {
            (Bug::NoFence, Request::Rename { from, to }) if from.starts_with(STATE) => {
                self.take(STATE);
                self.create(to, Vec::new());
            }
            (Bug::BatchNotFinished, Request::ListFiles(_)) => {
                return Some(Response::Names(Vec::new()));
            }
            (Bug::LostResponseCountsAsDone, Request::Exists(path)) if path.starts_with(STATE) => {}
            (Bug::RemovesLaterEpochs, Request::Remove(_)) => {
                for name in self.names(COMMITS).iter().filter(|name| *name != "state") {
                    self.take(&format!("{COMMITS}/{name}"));
                }
            }
            (Bug::DuplicateInitialToken, Request::Rename { from, to })
                if to == STATE && self.paths.contains_key(from) =>
            {
                self.take(STATE);
                return None;
            }
            (Bug::KeepsLeftovers, Request::Remove(_)) => {}
            _ => return None,
        }
        Some(Response::Done)
    }
}
