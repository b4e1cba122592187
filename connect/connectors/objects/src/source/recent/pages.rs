//! Overflow pages for a stream's offset, each stored under a separate source partition.
//!
//! Tasks cannot delete offsets, so a page is reused once all its entries are forgotten.

use connect_api::OffsetMap;

use super::entry::{self, Entry};

const FILES: &str = "files";

const MAX_ENTRIES: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Pages {
    /// The time of the newest entry of each page.
    newest_ms: Vec<i64>,
    open: Option<(usize, Vec<Entry>)>,
}

impl Pages {
    /// Calls `on_entry` with each entry. The files of a page that is lost or damaged are read
    /// again.
    pub(super) fn load(
        page: impl Fn(usize) -> Option<OffsetMap>,
        mut on_entry: impl FnMut(Entry),
    ) -> Pages {
        let mut pages = Pages::default();
        for offset in (0..).map_while(page) {
            let entries = parse(&offset).unwrap_or_default();
            pages.newest_ms.push(newest_ms(&entries));
            entries.into_iter().for_each(&mut on_entry);
        }
        pages
    }

    /// Returns the number and the new offset of the page that takes the entries. Those before
    /// `since_ms` are forgotten.
    pub(super) fn append(&mut self, new_entries: Vec<Entry>, since_ms: i64) -> (usize, OffsetMap) {
        let (number, mut entries) = self.open.take().unwrap_or_else(|| {
            let unused = self.newest_ms.iter().position(|newest_ms| *newest_ms < since_ms);
            (unused.unwrap_or(self.newest_ms.len()), Vec::new())
        });
        entries.extend(new_entries);
        self.newest_ms.resize(self.newest_ms.len().max(number + 1), i64::MIN);
        self.newest_ms[number] = newest_ms(&entries);
        let offset = OffsetMap::from_iter([(FILES.to_owned(), entry::write(&entries).into())]);
        self.open = (entries.len() < MAX_ENTRIES).then_some((number, entries));
        (number, offset)
    }
}

pub(in crate::source) fn is_page(offset: &OffsetMap) -> bool {
    parse(offset).is_some()
}

fn parse(offset: &OffsetMap) -> Option<Vec<Entry>> {
    entry::parse(offset.get(FILES)?.as_str()?)
}

fn newest_ms(entries: &[Entry]) -> i64 {
    entries.iter().map(|entry| entry.modified_ms).max().unwrap_or(i64::MIN)
}
