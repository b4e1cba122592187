//! Client history, parsed from driver output.
//!
//! | line | fields, with a tab between them, a time in nanoseconds at the end | by |
//! |---|---|---|
//! | `T` | number, partition: an attempt to write | producers |
//! | `K` | number, partition, offset (negative if unknown): acknowledged | producers |
//! | `F` | number, partition, error: given up after all retries | producers |
//! | `B` | epoch bump; in-flight records are resent | librdkafka's producer |
//! | `A`, `V` | partitions assigned, revoked (`-`: none) | consumers |
//! | `P` | partition, offset, value: read | consumers, the last reader |
//! | `C` | partition, offset: commit acknowledged | consumers |
//! | `N` | error: of a poll, a commit or a transaction; tried again | consumers, copiers |
//! | `L` | partition, first offset, end | the last reader |
//! | `X` | number, transaction outcome, copied offsets | copiers |
//! | `Y` | partition, offset, copy: read from `copies` | readers of copies |
//! | `Z` | offset, key, number of the transaction (`-`: deleted): read from `latest` | readers of copies |
//! | `E` | end of the load, or of reading | all |

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};

use crate::copies::{Copied, Ranges};

pub(crate) type Partition = i32;
pub(crate) type Offset = i64;
/// Nanoseconds of CLOCK_MONOTONIC.
pub(crate) type Time = u64;

/// A record value: its producer and sequence number.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Value {
    pub(crate) producer: String,
    pub(crate) number: u64,
}

impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.producer, self.number)
    }
}

/// One line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Event {
    Attempt { number: u64, partition: Partition },
    Acknowledged { number: u64, partition: Partition, offset: Offset },
    Failed { number: u64, partition: Partition, error: String },
    NewEpoch,
    Assigned(BTreeSet<Partition>),
    Revoked(BTreeSet<Partition>),
    Read { partition: Partition, offset: Offset, value: Value },
    Committed { partition: Partition, offset: Offset },
    Error(String),
    Bounds { partition: Partition, first: Offset, end: Offset },
    Transaction { number: u64, end: TransactionEnd, ranges: Ranges },
    Copied { partition: Partition, offset: Offset, copy: Copied },
    Latest { offset: Offset, key: String, number: Option<u64> },
    End,
}

/// A transaction's outcome as known to its copier. Unreported transactions must not commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TransactionEnd {
    /// The commit was requested.
    Requested,
    Committed,
    Aborted,
}

/// All lines of one client, in the order in which it wrote them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Client {
    pub(crate) name: String,
    pub(crate) events: Vec<(Time, Event)>,
}

impl Client {
    /// Parses a driver's output, ignoring the incomplete last line of a killed driver.
    pub(crate) fn parse(name: &str, text: &str) -> Result<Self> {
        let whole = text.rfind('\n').map_or("", |end| &text[..end]);
        let events = whole
            .lines()
            .map(|line| event(line).with_context(|| format!("{name} wrote the line {line:?}")))
            .collect::<Result<_>>()?;
        Ok(Self { name: name.to_owned(), events })
    }
}

/// Everything about one run.
#[derive(Debug, Clone, Default)]
pub(crate) struct History {
    pub(crate) producers: Vec<Client>,
    pub(crate) consumers: Vec<Client>,
    /// The final log, read by a separate consumer.
    pub(crate) last_read: Client,
    /// The group's final committed offsets, or empty if not fetched.
    pub(crate) group_offsets: BTreeMap<Partition, Offset>,
    /// Empty in runs without transactions.
    pub(crate) copiers: Vec<Client>,
    /// Non-transactional writers of `latest`. Each `X` line is one round of writes.
    pub(crate) overwriters: Vec<Client>,
    /// Concurrent readers of the copiers' output.
    pub(crate) followers: Vec<Client>,
    /// The copiers' final output and group offsets.
    pub(crate) last_copies: Client,
}

fn event(line: &str) -> Result<(Time, Event)> {
    let fields: Vec<&str> = line.split('\t').collect();
    let (time, fields) = fields.split_last().context("no time")?;
    let event = match *fields {
        ["T", number, partition] => {
            Event::Attempt { number: number.parse()?, partition: partition.parse()? }
        }
        ["K", number, partition, offset] => Event::Acknowledged {
            number: number.parse()?,
            partition: partition.parse()?,
            offset: offset.parse()?,
        },
        ["F", number, partition, error] => Event::Failed {
            number: number.parse()?,
            partition: partition.parse()?,
            error: error.to_owned(),
        },
        ["B"] => Event::NewEpoch,
        ["A", list] => Event::Assigned(partitions(list)?),
        ["V", list] => Event::Revoked(partitions(list)?),
        ["P", partition, offset, text] => Event::Read {
            partition: partition.parse()?,
            offset: offset.parse()?,
            value: value(text)?,
        },
        ["C", partition, offset] => {
            Event::Committed { partition: partition.parse()?, offset: offset.parse()? }
        }
        ["N", error] => Event::Error(error.to_owned()),
        ["L", partition, first, end] => Event::Bounds {
            partition: partition.parse()?,
            first: first.parse()?,
            end: end.parse()?,
        },
        ["X", number, end, ranges] => Event::Transaction {
            number: number.parse()?,
            end: match end {
                "asked" => TransactionEnd::Requested,
                "committed" => TransactionEnd::Committed,
                "aborted" => TransactionEnd::Aborted,
                _ => bail!("no transaction ends so"),
            },
            ranges: ranges.parse()?,
        },
        ["Y", partition, offset, copy] => Event::Copied {
            partition: partition.parse()?,
            offset: offset.parse()?,
            copy: copy.parse()?,
        },
        ["Z", offset, key, number] => Event::Latest {
            offset: offset.parse()?,
            key: key.to_owned(),
            number: if number == "-" { None } else { Some(number.parse()?) },
        },
        ["E"] => Event::End,
        _ => bail!("no line of this form is known"),
    };
    Ok((time.parse().context("no time at the end")?, event))
}

fn partitions(list: &str) -> Result<BTreeSet<Partition>> {
    if list == "-" {
        return Ok(BTreeSet::new());
    }
    list.split(',').map(|partition| Ok(partition.parse()?)).collect()
}

fn value(text: &str) -> Result<Value> {
    let (producer, number) = text.split_once(':').context("no value of a producer here")?;
    Ok(Value { producer: producer.to_owned(), number: number.parse()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_lines_and_skips_incomplete_one() {
        let text = "T\t1\t0\t10\nK\t1\t0\t5\t20\nP\t0\t5\tp:1\t30\nA\t0,2\t40\nV\t-\t41\nE\t5";
        let client = Client::parse("p", text).unwrap();
        let value = Value { producer: "p".into(), number: 1 };
        let expected = vec![
            (10, Event::Attempt { number: 1, partition: 0 }),
            (20, Event::Acknowledged { number: 1, partition: 0, offset: 5 }),
            (30, Event::Read { partition: 0, offset: 5, value }),
            (40, Event::Assigned([0, 2].into())),
            (41, Event::Revoked(BTreeSet::new())),
        ];
        assert_eq!(client.events, expected);
    }

    #[test]
    fn reports_unknown_line() {
        let error = Client::parse("p", "X\t1\t2\n").unwrap_err();
        assert!(format!("{error:#}").contains("p wrote the line \"X"), "{error:#}");
    }
}
