use std::collections::VecDeque;
use std::sync::Arc;

use connect_api::{
    ConnectRecord, ErrantRecordReporter, RawRecord, SinkRecord, TopicPartition, Value,
};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

use super::writer::SinkWriter;
use super::*;
use crate::error::JmsError;
use crate::keys::JNDI;
use crate::link::Producer;
use crate::message::{Outgoing, Payload};

/// Takes each message but the one with the text `refused`.
#[derive(Debug, Default)]
struct Queue {
    refused: &'static str,
    taken: Arc<Mutex<String>>,
    outcomes: VecDeque<bool>,
}

impl Producer for Queue {
    fn send(&mut self, message: Outgoing) -> BoxFuture<'_, Result<(), JmsError>> {
        let Payload::Text(Some(text)) = message.payload else { panic!("no text") };
        self.outcomes.push_back(text != self.refused);
        self.taken.lock().extend((text != self.refused).then_some(text));
        Box::pin(async { Ok(()) })
    }

    fn accepted(&mut self) -> BoxFuture<'_, Result<(), JmsError>> {
        let outcome = self.outcomes.pop_front().unwrap().then_some(());
        Box::pin(async move { outcome.ok_or_else(|| JmsError::Retriable("refused".to_owned())) })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }
}

impl ErrantRecordReporter for Queue {
    fn report<'a>(
        &'a self,
        _record: &'a SinkRecord,
        error: ConnectError,
    ) -> BoxFuture<'a, Result<(), ConnectError>> {
        panic!("{error}")
    }
}

/// Runs puts of one record per letter, each rejecting one letter. Returns the accepted ones.
async fn taken(puts: &[(&str, &'static str)]) -> Vec<String> {
    let settings = Settings::new(&JNDI, &crate::tests::config("")).unwrap();
    let errant = Arc::new(Queue::default());
    let mut sending = SinkWriter { settings, errant, producer: None, progress: Default::default() };
    let mut all = Vec::new();
    for (letters, rejected) in puts {
        let records = letters.chars().map(String::from).zip(0..).map(|(text, offset)| {
            let mut record = ConnectRecord::default();
            record.value.value = Value::string(&text);
            let raw = RawRecord { value: Some(text.into()), ..RawRecord::default() };
            SinkRecord { record, original: TopicPartition::new("t", 0), offset, raw }
        });
        let queue = Queue { refused: rejected, ..Queue::default() };
        let taken = Arc::clone(&queue.taken);
        sending.producer = Some(Box::new(queue));
        assert_eq!(sending.put(&Vec::from_iter(records)).await.is_ok(), rejected.is_empty());
        all.push(taken.lock().clone());
    }
    all
}

#[tokio::test]
async fn rejected_message_does_not_duplicate_its_successors() {
    let puts = [("abcd", "b"), ("abcd", "b"), ("abcd", "b"), ("abcd", "")];
    assert_eq!(taken(&puts).await, ["acd", "", "", "bcd"]);
}

#[tokio::test]
async fn sends_different_records_at_same_offsets() {
    assert_eq!(taken(&[("abc", "c"), ("xyz", ""), ("xyz", "")]).await, ["ab", "xyz", "xyz"]);
}
