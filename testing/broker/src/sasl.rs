//! Client settings for the SASL listener of a [`ProtectedBroker`].

use crate::certificates::{Properties, with};
use crate::protected::ProtectedBroker;

impl ProtectedBroker {
    /// `host:port` of the listener.
    pub fn sasl_address(&self) -> String {
        let handle = self.broker.handle.as_ref().expect("the broker runs");
        handle.listener_addr("LOGIN").expect("a listener").to_string()
    }

    /// Returns SASL client properties. `password` is in JAAS-escaped form.
    pub fn sasl_configs(&self, mechanism: &str, user: &str, password: &str) -> Properties {
        let jaas = format!(r#"LoginModule required username="{user}" password="{password}";"#);
        let keys = [
            ("security.protocol", "SASL_SSL"),
            ("sasl.mechanism", mechanism),
            ("sasl.jaas.config", &jaas),
        ];
        with(self.authority.trust(), &keys)
    }
}
