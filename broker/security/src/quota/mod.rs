//! Quotas of clients.
