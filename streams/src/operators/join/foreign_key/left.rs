//! The tasks of the left table: they subscribe each row to its foreign key, and join the responses.

use super::messages::{Instruction, Response, RightRow, Subscriber, Subscription, hash};
use crate::format::KeyEncoding;
use crate::operators::join::{Joiner, Kind};
use crate::processor::{Context, DropReason, Lookup, ProcessError, TableView, ValueFn, with_value};
use crate::record::Record;
use crate::{Format, Serde, Value};
use bytes::Bytes;

/// Store indexes.
const RESULT: usize = 0;
const TABLE: usize = 1;

pub(super) struct Left {
    pub table: TableView,
    pub key: Format,
    pub value: Format,
    pub foreign_key: ValueFn,
    pub right_key: Format,
    pub right_value: Format,
    pub joiner: Joiner,
}

impl Left {
    /// Forwards the subscriptions for a change of a left row.
    pub(super) fn subscribe(
        &self,
        context: &mut Context<'_>,
        change: Record,
    ) -> Result<(), ProcessError> {
        let is_out_of_order = self.table.is_out_of_order(context, TABLE, &change)?;
        let left_key = match self.key.write(&change.key)? {
            Some(key) if !is_out_of_order => key,
            _ => {
                context.count_drop(DropReason::of_change(&change));
                return Ok(());
            }
        };
        if change.old.is_null() && change.value.is_null() {
            return Ok(());
        }
        let foreign_key = |value: &Value| -> Result<Option<Bytes>, ProcessError> {
            if value.is_null() {
                return Ok(None);
            }
            let key = (self.foreign_key)(&with_value(&change, value), context.origin())?;
            Ok(self.right_key.write_key(&key)?)
        };
        // A foreign key that fails to compute is treated as absent. The old row's error was already
        // reported.
        let old = foreign_key(&change.old).unwrap_or_default();
        let new = foreign_key(&change.value);
        let new = context.or_fail(new)?;
        if self.joiner.kind == Kind::Inner && new == Some(None) && !change.value.is_null() {
            context.count_drop(DropReason::NullForeignKey);
        }
        let new = new.flatten();
        // Two spellings of one key take different routes, so an unsubscription could arrive last.
        let old = if self.is_respelled(old.as_ref(), new.as_ref()) { new.clone() } else { old };
        // This change invalidates any in-flight response that would delete the result.
        let needs_response = self.joiner.kind == Kind::Left
            || (old.is_none() && new.is_none() && context.get(RESULT, &change.key)?.is_some());
        let subscriber = Subscriber {
            partition: context.stores.partition,
            hash: hash(&self.value, &change.value)?,
        };
        for (key, instruction) in instructions(old, new, needs_response) {
            let message = Subscription { subscriber, instruction, left_key: left_key.clone() };
            let key = key.map_or(Value::Null, Value::Bytes);
            let value = Value::Bytes(message.write());
            context.forward(Record { key, value, old: Value::Null, ..change.clone() });
        }
        Ok(())
    }

    fn is_respelled(&self, old: Option<&Bytes>, new: Option<&Bytes>) -> bool {
        let json = KeyEncoding::Json;
        self.right_key.serde() == Serde::Json
            && old
                .zip(new)
                .is_some_and(|(old, new)| old != new && json.canonical(old) == json.canonical(new))
    }

    /// Forwards the result of a response. Skips it if the left row has changed since it subscribed,
    /// because a newer response will follow.
    pub(super) fn resolve(
        &self,
        context: &mut Context<'_>,
        record: Record,
    ) -> Result<(), ProcessError> {
        let response = Response::read(&record.value)?;
        let mut key = self.key.read(super::bytes_of(&record.key))?;
        let results = context.store(RESULT)?;
        context.stores.restore_key_types(results, &mut key);
        let left = self.table.get(context, Lookup::latest(TABLE, &key))?;
        let left = left.map_or_default(|(value, _)| value);
        if hash(&self.value, &left)? != response.subscriber.hash {
            context.count_drop(DropReason::Superseded);
            return Ok(());
        }
        let right = match &response.right {
            RightRow::Present(value) => self.right_value.read(Some(value))?,
            RightRow::StillAbsent if context.get(RESULT, &key)?.is_none() => return Ok(()),
            RightRow::Absent | RightRow::StillAbsent => Value::Null,
        };
        let value = context.or_fail(self.joiner.join(&key, (&left, &right)))?;
        // Rows that cannot be joined have no result.
        if value.is_some() || context.get(RESULT, &key)?.is_some() {
            context.forward(Record { key, value: value.unwrap_or_default(), ..record });
        }
        Ok(())
    }
}

/// Returns the instructions to send when a row's foreign key changes from `old` to `new`.
fn instructions(
    old: Option<Bytes>,
    new: Option<Bytes>,
    needs_response: bool,
) -> Vec<(Option<Bytes>, Instruction)> {
    use Instruction::{Subscribe, SubscribeAndRespond, Unsubscribe, UnsubscribeAndRespond};
    match (old, new) {
        (old @ Some(_), None) if !needs_response => vec![(old, UnsubscribeAndRespond)],
        (old @ Some(_), new) if old != new => vec![(old, Unsubscribe), (new, SubscribeAndRespond)],
        (_, new) if needs_response => vec![(new, SubscribeAndRespond)],
        (_, None) => Vec::new(),
        (_, new) => vec![(new, Subscribe)],
    }
}
