//! What users do with a shared address that can be sharded.
//!
//! Its members are the Gateways of the two Ingresses. Here each of them also has a private key.

use api_snapshot::Level;
use serde_json::{Value, json};

use super::Users;

impl Users {
    /// Switches the layout of the main pool. An additional pool follows with its next edit.
    pub(super) fn toggle_sharding(&mut self) {
        if self.level >= Level::SHARDED_FRONTS {
            self.is_sharded = self.is_sharded.map(|is_sharded| !is_sharded);
            tracing::warn!(self.is_sharded, "SHARDING");
            self.put_pool(self.level, &[]);
        }
    }

    /// Adds the layout to the spec of a ShardPool.
    pub(super) fn add_sharding(&self, spec: &mut Value) {
        if let Some(is_sharded) = self.is_sharded {
            spec["sharedAddress"] = json!({"sharded": is_sharded});
        }
    }

    pub(super) fn shared_listeners(&self) -> Vec<Value> {
        let hostname = "*.gateways.test";
        let http = json!({"name": "http", "port": 80, "protocol": "HTTP", "hostname": hostname});
        let tls = json!({
            "name": "tls", "port": 443, "protocol": "TLS", "hostname": hostname,
            "tls": {"mode": "Passthrough"},
        });
        [http]
            .into_iter()
            .chain(self.is_sharded.map(|_| tls))
            .collect()
    }
}
