//! Memory of open connections and of a directory. The allocator counts the whole process, so this must be its only test.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod support;

use std::alloc::{GlobalAlloc, Layout, System};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use api::{GatewayKey, ListenerOwner, ShardId, TenantId};
use api_snapshot::directory::{MemberLocation, SharedName};
use api_snapshot::facts::BackendProtocol;
use api_snapshot::{Fact, FactKey};
use support::{
    Scripted, Shard, certificate, http2_over_tls, listener, rule, set_certificate, wait_for,
};

/// Blocks of at least this size are counted. Only a large ClientHello needs one for a single connection.
const LARGE: usize = 12 * 1024;

static LARGE_BLOCKS: AtomicUsize = AtomicUsize::new(0);
static BYTES: AtomicUsize = AtomicUsize::new(0);

struct Counting;

#[allow(unsafe_code)] // an allocator cannot be written without; it passes everything on
// SAFETY: every call goes to the system's allocator with the same arguments.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        BYTES.fetch_add(layout.size(), Ordering::SeqCst);
        if layout.size() >= LARGE {
            LARGE_BLOCKS.fetch_add(1, Ordering::SeqCst);
        }
        // SAFETY: as above.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        BYTES.fetch_sub(layout.size(), Ordering::SeqCst);
        if layout.size() >= LARGE {
            LARGE_BLOCKS.fetch_sub(1, Ordering::SeqCst);
        }
        // SAFETY: as above.
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

#[test]
fn connections_and_directories_are_small() {
    a_connection_does_not_keep_its_client_hello();
    a_member_with_three_names_needs_less_than_a_kilobyte();
}

fn a_member_with_three_names_needs_less_than_a_kilobyte() {
    const MEMBERS: usize = 10_000;
    let shard = Shard::of(support::refusing());
    let before = BYTES.load(Ordering::SeqCst);
    for number in 0..MEMBERS {
        let tenant = format!("tenant-{number}");
        let (front, member) = (shard.gateway.clone(), GatewayKey::new(&tenant, "edge"));
        let names = ["api", "shop", "www"].into_iter().flat_map(|label| {
            [80, 443].map(|port| SharedName {
                hostname: format!("{label}.{tenant}.example.com"),
                port,
                is_tls: port == 443,
            })
        });
        let key = FactKey::MemberNames {
            front: front.clone(),
            member: member.clone(),
            owner: ListenerOwner::Gateway,
        };
        shard
            .plane
            .set_policy_fact(&key, Some(Fact::MemberNames(names.collect())));
        let location = MemberLocation {
            tenant: TenantId::Namespace(tenant),
            shards: vec![ShardId(1), ShardId(2)],
        };
        let key = FactKey::Member { front, member };
        shard
            .plane
            .set_policy_fact(&key, Some(Fact::Member(location)));
    }
    let bytes = BYTES.load(Ordering::SeqCst).saturating_sub(before) / MEMBERS;
    assert!(bytes < 1024, "{bytes}, was 765");
}

fn a_connection_does_not_keep_its_client_hello() {
    let backend = Scripted::ok();
    let certificate = certificate("a.test");
    let mut roots = rustls::RootCertStore::empty();
    roots.add(certificate.chain[0].clone().into()).unwrap();
    let mut client = rustls::ClientConfig::clone(&http2_over_tls(roots));
    client.alpn_protocols = (0..50).map(|_| vec![b'x'; 250]).collect();
    client.alpn_protocols.push(b"http/1.1".to_vec());
    let client = Arc::new(client);
    let shard = Shard::serving(
        vec![("web", listener(None, Some("a.test")))],
        vec![rule("/", &[("a", 1)], vec![])],
        |_| {},
        |plane| set_certificate(plane, "a.test", &certificate),
    );
    shard.backend("a", BackendProtocol::Http1, &[backend.address]);
    let connect = || -> rustls::StreamOwned<rustls::ClientConnection, TcpStream> {
        let name = "a.test".try_into().unwrap();
        let session = rustls::ClientConnection::new(Arc::clone(&client), name).unwrap();
        let mut stream = rustls::StreamOwned::new(session, shard.connect().0);
        stream
            .write_all(b"GET / HTTP/1.1\r\nHost: a.test\r\n\r\n")
            .unwrap();
        stream.read_exact(&mut [0; 15]).unwrap();
        stream
    };
    // The first connection creates what all later ones share.
    drop(connect());
    wait_for(|| (shard.plane.load().connections == 0).then_some(()));
    let before = LARGE_BLOCKS.load(Ordering::SeqCst);
    let open: Vec<_> = (0..20).map(|_| connect()).collect();
    // The worker may need some more buffers, which its connections share.
    wait_for(|| (LARGE_BLOCKS.load(Ordering::SeqCst) < before + 10).then_some(()));
    drop(open);
}
