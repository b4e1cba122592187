//! Kafka's internal topics.
//! [`slots`]: which partitions of one this broker leads, and the coordinator of each. [`load`]: reads its records.
//! [`log`]: the partitions of one, as its coordinators need them.

pub(crate) mod load;
pub(crate) mod log;
pub(crate) mod min_isr;
pub(crate) mod slots;
#[cfg(test)]
pub(crate) mod test_log;
