//! Reads the zone from a file. In a cluster, the operator writes it to the pod, which can be after the start of the shard.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use crate::plane::ShardPlane;

const INTERVAL: Duration = Duration::from_secs(1);

/// Returns when the file has a zone. The zone of a pod never changes.
pub(crate) async fn learn(file: PathBuf, plane: Arc<ShardPlane>) {
    loop {
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        let zone = text.trim();
        if !zone.is_empty() {
            tracing::info!(zone, "zone known");
            return plane.data.set_zone(zone);
        }
        tokio::time::sleep(INTERVAL).await;
    }
}
