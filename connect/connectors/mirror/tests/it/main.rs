//! Migrations between brokers in the test's process.

mod copying;
mod cut_over;
mod guards;
mod isolation;
mod outages;
mod queues;
mod support;
mod way_back;
