//! Admission webhooks. Every operator replica ([`server`]) serves AdmissionReviews ([`review`])
//! over TLS ([`crate::pki`]). The leader registers the webhooks ([`configuration`]).
//!
//! The webhooks guard pod evictions ([`crate::webhook::eviction`]), preview edits
//! ([`crate::webhook::preview`]) and reject invalid resources ([`crate::webhook::validation`]).

mod configuration;
mod eviction;
pub(crate) mod preview;
mod review;
mod server;
mod token;
mod validation;

pub(crate) use configuration::reconcile;
pub(crate) use review::Request;
#[cfg(test)]
pub(crate) use review::Review;
pub(crate) use server::{ServerError, WebhookServer};
