//! The report that a shard sends each second.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;

use api::Revision;
use api_snapshot::usage::ShardUsage;
use api_wire::delivery::{self, FromShard, Heartbeat, from_shard};

use crate::Plane;

/// `heartbeat` is the last one of this stream.
pub(super) fn report<P: Plane>(plane: &P, heartbeat: Option<Heartbeat>) -> FromShard {
    let (connections, requests_in_flight, requests_total) = plane.load();
    FromShard {
        message: Some(from_shard::Message::Load(delivery::Load {
            connections,
            requests_in_flight,
            requests_total,
            rss_bytes: resident_bytes(),
            usage: api_snapshot::encode(&ShardUsage {
                revision: heartbeat.map(|of| Revision(of.revision)),
                ..plane.usage()
            }),
        })),
    }
}

/// Resident memory of this process: the second field of `/proc/self/statm`, in bytes.
/// 0 if it is not known.
pub fn resident_bytes() -> u64 {
    // It stays open: the guard of the memory reads it ten times a second, also when the process has no free descriptor.
    static FILE: LazyLock<io::Result<File>> = LazyLock::new(|| File::open("/proc/self/statm"));
    let mut bytes = [0; 64];
    let length = FILE
        .as_ref()
        .map_or(0, |file| file.read_at(&mut bytes, 0).unwrap_or(0));
    let text = str::from_utf8(&bytes[..length]).unwrap_or_default();
    let pages = text.split_whitespace().nth(1);
    pages.and_then(|pages| pages.parse().ok()).unwrap_or(0) * page_bytes()
}

/// Kernels for arm64 also have pages of 16 or 64 KiB.
#[allow(unsafe_code)] // the safe function of rustix crashes under valgrind, which counts the shard's instructions
fn page_bytes() -> u64 {
    // SAFETY: it only returns a number.
    let bytes = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
    u64::try_from(bytes).unwrap_or(0)
}
