use std::net::TcpListener;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::*;
use crate::consumer::wire::NO_GENERATION;
use crate::{BoxFuture, Client, ClientConfig, ConsumerConfig, RebalanceListener};

fn partitions(numbers: &[i32]) -> Vec<TopicPartition> {
    numbers.iter().map(|number| TopicPartition::new("t", *number)).collect()
}

/// A listener that is assigned another partition during its first callback.
#[derive(Debug)]
struct SlowListener {
    consumer: Weak<Shared>,
    notifications: Mutex<Vec<Vec<TopicPartition>>>,
}

impl RebalanceListener for SlowListener {
    fn keeps_partitions(&self) -> bool {
        true
    }

    fn revoked<'a>(&'a self, _partitions: &'a [TopicPartition]) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }

    fn assigned<'a>(&'a self, new: &'a [TopicPartition]) -> BoxFuture<'a, ()> {
        self.notifications.lock().push(new.to_vec());
        if self.notifications.lock().len() == 1 {
            let consumer = self.consumer.upgrade().unwrap();
            consumer.state.lock().set_assigned(partitions(&[0, 1, 2]), NO_GENERATION);
        }
        Box::pin(async {})
    }
}

#[tokio::test]
async fn incremental_listener_is_notified_once_per_partition() {
    // Accepts connections but never responds.
    let broker = TcpListener::bind("127.0.0.1:0").unwrap();
    let client = Client::new(ClientConfig::new(&broker.local_addr().unwrap().to_string()));
    let consumer = Consumer::new(&client, ConsumerConfig::default());
    let shared = &consumer.shared;
    let listener = Arc::new(SlowListener {
        consumer: Arc::downgrade(shared),
        notifications: Mutex::default(),
    });
    {
        let mut state = shared.state.lock();
        state.listener = Some(Arc::clone(&listener) as _);
        state.set_assigned(partitions(&[0, 1]), NO_GENERATION);
    }
    assert!(!shared.rebalance().await);
    assert_eq!(*listener.notifications.lock(), [partitions(&[0, 1]), partitions(&[2])]);
    assert_eq!(consumer.assignment(), partitions(&[0, 1, 2]));
}
