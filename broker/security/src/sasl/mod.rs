//! SASL mechanisms, for clients and for brokers.
