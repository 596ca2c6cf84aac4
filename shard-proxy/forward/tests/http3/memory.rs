//! The data in quinn's buffers counts when memory is short.

use std::sync::atomic::{AtomicU64, Ordering};

use api_snapshot::facts::BackendProtocol::Http1;
use api_telemetry::names;
use bytes::Bytes;
use shard_proxy_forward::MemoryLimit;

use super::Site;
use crate::support::http3::soon;
use crate::support::{block_on, until};

const MAX_BYTES: u64 = 16 << 20;
/// The other connection has one more request. Only both connections together are relevant for the limit.
const UPLOADS: u64 = 4;
/// It fits into the window of a stream.
const UPLOAD_BYTES: u64 = 1_000_000;

static USED_BYTES: AtomicU64 = AtomicU64::new(0);

#[test]
fn the_connection_with_unread_uploads_ends_first() {
    let site = Site::with(|config| {
        config.workers = 1;
        config.memory = Some(MemoryLimit {
            max_bytes: MAX_BYTES,
            used_bytes: || USED_BYTES.load(Ordering::SeqCst),
            socket_bytes: || 0,
            queued_bytes: |_| 0,
            discard_on_close: |_, _| {},
            release: || {},
        });
    });
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    site.shard
        .backend("a", Http1, &[silent.local_addr().unwrap()]);
    block_on(async {
        let (other, greedy) = (site.connect().await, site.connect().await);
        let mut streams = Vec::new();
        for _ in 0..=UPLOADS {
            streams.push(other.begin("POST", "/").await.unwrap());
        }
        for _ in 0..UPLOADS {
            let mut stream = greedy.begin("POST", "/").await.unwrap();
            let data = Bytes::from(vec![0; UPLOAD_BYTES as usize]);
            soon(stream.send_data(data)).await.unwrap();
            streams.push(stream);
        }
        until(|| greedy.quic.stats().udp_tx.bytes > UPLOADS * UPLOAD_BYTES).await;
        USED_BYTES.store(MAX_BYTES * 9 / 10, Ordering::SeqCst);
        soon(greedy.quic.closed()).await;
        assert_eq!(other.quic.close_reason(), None);
    });
    assert_eq!(site.shard.counter(names::CONNECTION_FAILURES, "memory"), 1);
}
