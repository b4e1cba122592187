//! The producers, and the relations that they have written.
//!
//! An idle partition does not hold back the watermark, so its next click could be late or not,
//! depending on the schedule. The clicks of a round therefore lie within one delay of the
//! watermark, and the next round begins only after the app has caught up. The only late clicks are
//! those behind the watermark of their own partition.

use std::collections::BTreeMap;

use protocol::TopicPartition;
use serde_json::{Value, json};
use sim_platform::time::now_ms;
use sim_platform::{PARTITIONS, cluster};

use super::app::{CLICKS, CUSTOMERS, DELAY_MS, ORDERS, TRANSFERS, View};
use crate::streams::one_in;

const CUSTOMER_COUNT: i64 = 5;
const ORDER_COUNT: i64 = 24;
const REGION_COUNT: i64 = 3;
const PAGE_COUNT: i64 = 3;
const ACCOUNT_COUNT: i64 = 6;
/// Low enough for ties in a ranking.
const MAX_AMOUNT: i64 = 30;
/// Keeps the watermark at the end of each round away from the bounds of windows.
const FIRST_ROUND_MS: i64 = 10_500;

#[derive(Debug, Clone, Copy)]
pub(super) struct Order {
    pub customer: i64,
    pub amount: i64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Click {
    pub page: i64,
    pub time_ms: i64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Transfer {
    pub payer: i64,
    pub payee: i64,
    pub amount: i64,
}

#[derive(Debug)]
pub(super) struct Input {
    pub view: View,
    /// The region of each customer.
    pub regions: BTreeMap<i64, i64>,
    pub orders: BTreeMap<i64, Order>,
    /// The clicks that are not late.
    pub clicks: Vec<Click>,
    pub transfers: Vec<Transfer>,
    /// The earliest time of this round's clicks.
    round_ms: i64,
    /// The watermark of each partition of the clicks.
    watermarks_ms: BTreeMap<i32, i64>,
}

impl Input {
    pub(super) fn new(view: View) -> Input {
        Input {
            view,
            regions: BTreeMap::new(),
            orders: BTreeMap::new(),
            clicks: Vec::new(),
            transfers: Vec::new(),
            round_ms: FIRST_ROUND_MS,
            watermarks_ms: BTreeMap::new(),
        }
    }

    pub(super) fn produce_some(&mut self) {
        for _ in 0..fastrand::u8(2..10) {
            match self.view {
                View::Revenue if one_in(3) => self.change_customer(),
                View::Revenue | View::TopOrders => self.change_order(),
                View::Visits => self.add_click(),
                View::Balances => self.add_transfer(),
            }
        }
    }

    /// Gives all partitions the same watermark, so that idleness does not affect the app's.
    pub(super) fn end_round(&mut self) {
        if self.view == View::Visits {
            for partition in 0..PARTITIONS {
                self.write_click(partition, self.round_ms + DELAY_MS - 1);
            }
        }
    }

    /// Advances event time. The app must have committed all input.
    pub(super) fn begin_round(&mut self) {
        self.round_ms += DELAY_MS;
    }

    /// Returns the lowest watermark of the partitions.
    pub(super) fn watermark_ms(&self) -> i64 {
        self.watermarks_ms.values().copied().min().unwrap_or(i64::MIN)
    }

    fn change_customer(&mut self) {
        let id = fastrand::i64(0..CUSTOMER_COUNT);
        if one_in(5) {
            self.regions.remove(&id);
            return write_row(CUSTOMERS, id, None);
        }
        let region = fastrand::i64(0..REGION_COUNT);
        self.regions.insert(id, region);
        write_row(CUSTOMERS, id, Some(json!({"id": id, "region": region})));
    }

    fn change_order(&mut self) {
        let id = fastrand::i64(0..ORDER_COUNT);
        if one_in(4) {
            self.orders.remove(&id);
            return write_row(ORDERS, id, None);
        }
        let customer = fastrand::i64(0..CUSTOMER_COUNT);
        let amount = fastrand::i64(1..=MAX_AMOUNT);
        self.orders.insert(id, Order { customer, amount });
        write_row(ORDERS, id, Some(json!({"id": id, "customer": customer, "amount": amount})));
    }

    fn add_click(&mut self) {
        let partition = fastrand::i32(0..PARTITIONS);
        let time_ms = match self.watermarks_ms.get(&partition) {
            Some(watermark_ms) if one_in(6) => watermark_ms - 1,
            _ => self.round_ms + fastrand::i64(0..DELAY_MS),
        };
        self.write_click(partition, time_ms);
    }

    fn write_click(&mut self, partition: i32, time_ms: i64) {
        let page = fastrand::i64(0..PAGE_COUNT);
        let watermark_ms = self.watermarks_ms.entry(partition).or_insert(i64::MIN);
        if time_ms >= *watermark_ms {
            self.clicks.push(Click { page, time_ms });
        }
        *watermark_ms = (time_ms - DELAY_MS).max(*watermark_ms);
        write_event(CLICKS, partition, &json!({"page": page, "ms": time_ms, "ts": time_ms}));
    }

    fn add_transfer(&mut self) {
        let payer = fastrand::i64(0..ACCOUNT_COUNT);
        let payee = fastrand::i64(0..ACCOUNT_COUNT);
        let amount = fastrand::i64(1..=MAX_AMOUNT);
        self.transfers.push(Transfer { payer, payee, amount });
        let value = json!({"payer": payer, "payee": payee, "amount": amount});
        write_event(TRANSFERS, fastrand::i32(0..PARTITIONS), &value);
    }
}

/// Replaces a row of a table, or with `None` deletes it.
fn write_row(topic: &str, id: i64, row: Option<Value>) {
    let key = json!({"id": id}).to_string();
    let value = row.as_ref().map(Value::to_string);
    cluster(|cluster| cluster.produce(topic, &key, value, now_ms()));
}

fn write_event(topic: &'static str, partition: i32, value: &Value) {
    let id = TopicPartition::new(topic, partition);
    cluster(|cluster| cluster.produce_to(&id, "{}", Some(value.to_string()), now_ms()));
}
