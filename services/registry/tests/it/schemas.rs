//! Schemas that differ by a number.

use serde_json::{Value, json};

use crate::support::Api;

pub(crate) fn numbered_schema(number: u32) -> String {
    json!({ "type": "fixed", "name": "F", "size": number }).to_string()
}

impl Api {
    pub(crate) async fn get(&self, path: &str) -> Value {
        self.ok(&format!("GET {path}"), Value::Null).await
    }

    /// Registers a schema under a dedicated subject and returns its id.
    pub(crate) async fn register(&self, number: u32) -> u64 {
        let request = format!("POST /subjects/s{number}/versions");
        self.ok(&request, json!({ "schema": numbered_schema(number) })).await["id"]
            .as_u64()
            .unwrap()
    }

    /// Retries, as a client does when the outcome is unknown.
    pub(crate) async fn register_with_retries(&self, number: u32) -> u64 {
        let request = format!("POST /subjects/s{number}/versions");
        let body = json!({ "schema": numbered_schema(number) }).to_string();
        for _ in 0..50 {
            if let (200, response) = self.send(&request, body.clone()).await {
                return response["id"].as_u64().unwrap();
            }
        }
        panic!("{request} keeps failing");
    }

    pub(crate) async fn assert_schema(&self, id: u64, number: u32) {
        assert_eq!(
            self.get(&format!("/schemas/ids/{id}")).await["schema"],
            numbered_schema(number)
        );
    }
}
