//! The memory that this process can use, and the number of connections for which it suffices.

use std::ffi::c_int;
use std::fs::{self, File};
use std::net::SocketAddr;
use std::os::fd::{BorrowedFd, RawFd};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;

use rustix::io::ioctl_fionread;
use rustix::ioctl::{Getter, Opcode, ioctl};
use rustix::net::getpeername;
use rustix::net::sockopt::set_socket_linger;

/// Memory of a client connection with its buffers here and in the kernel. Half of the memory is for connections.
const CONNECTION_BYTES: u64 = 32 * 1024;

/// The lowest limit of the process's control groups or, without one, the memory of the machine, bytes. `None` if neither is known.
pub(crate) fn limit() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let machine = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let limits = limit_files(&groups).into_iter();
    let limits = limits.filter_map(|path| fs::read_to_string(path).ok()?.trim().parse().ok());
    limits.chain(total(&machine)).min()
}

/// The kernel's socket buffers of the process's control group, bytes; in a container, those of the container. They count towards its limit,
/// except with version 1 of control groups; then this is 0.
pub(crate) fn socket_buffers() -> u64 {
    static FILE: LazyLock<Option<File>> = LazyLock::new(|| {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        // The first is in the process's own group, the others in its parents.
        let limits = limit_files(&groups).into_iter();
        let mut statistics = limits.map(|file| Path::new(&file).with_file_name("memory.stat"));
        let file = statistics.find_map(|file| File::open(file).ok())?;
        read_sock(&file).map(|_| file)
    });
    FILE.as_ref().and_then(read_sock).unwrap_or(0)
}

fn read_sock(stat: &File) -> Option<u64> {
    // It is among the first ten lines.
    let mut bytes = [0; 1024];
    let length = stat.read_at(&mut bytes, 0).ok()?;
    sock(str::from_utf8(&bytes[..length]).ok()?)
}

/// `sock` of a `memory.stat`.
fn sock(stat: &str) -> Option<u64> {
    let line = stat.lines().find_map(|line| line.strip_prefix("sock "))?;
    line.trim().parse().ok()
}

/// The bytes that a TCP socket has received or must send, and that are in the kernel's buffers. 0 if the socket is closed.
#[allow(unsafe_code)] // rustix has no safe function for sent bytes
pub(crate) fn queued_bytes(socket: RawFd) -> u64 {
    /// `SIOCOUTQ`: bytes without an acknowledgement (man page tcp(7)).
    const SENT: Opcode = 0x5411;
    if socket < 0 {
        return 0;
    }
    // SAFETY: not -1. Another thread can close the socket meanwhile; the requests below then fail, or return the bytes of another socket,
    // which does no harm.
    let socket = unsafe { BorrowedFd::borrow_raw(socket) };
    // SAFETY: the request writes one `int`.
    let sent = unsafe { ioctl(socket, Getter::<SENT, c_int>::new()) };
    let sent = u64::try_from(sent.unwrap_or(0)).unwrap_or(0);
    sent + ioctl_fionread(socket).unwrap_or(0)
}

/// Makes the kernel discard the buffers of a TCP socket when it is closed, if its peer still has this address.
#[allow(unsafe_code)] // the owner of the socket is a future
pub(crate) fn discard_on_close(socket: RawFd, peer: SocketAddr) {
    if socket < 0 {
        return;
    }
    // SAFETY: not -1. If the socket was closed meanwhile, the request fails, or its peer is another one.
    let socket = unsafe { BorrowedFd::borrow_raw(socket) };
    let found = getpeername(socket).ok().flatten();
    let found = found.and_then(|address| SocketAddr::try_from(address).ok());
    if found
        .is_some_and(|found| (found.ip().to_canonical(), found.port()) == (peer.ip(), peer.port()))
    {
        let _ = set_socket_linger(socket, Some(Duration::ZERO));
    }
}

/// Number of client connections that need half of this memory.
pub(crate) fn connections(limit: u64) -> usize {
    usize::try_from(limit / 2 / CONNECTION_BYTES).unwrap_or(usize::MAX)
}

/// The files that can contain a limit for the groups in `/proc/self/cgroup` and their parents. In a container, the path of the group
/// can be that of the host, but the group itself is mounted at the root.
fn limit_files(groups: &str) -> Vec<String> {
    let mut files = Vec::new();
    for line in groups.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (fields.next(), fields.next()) else {
            continue;
        };
        let (root, name) = match controllers {
            "" => ("/sys/fs/cgroup", "memory.max"),
            _ if controllers.split(',').any(|name| name == "memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes")
            }
            _ => continue,
        };
        for group in Path::new(path).ancestors() {
            let group = group.display().to_string();
            files.push(format!("{root}{}/{name}", group.trim_end_matches('/')));
        }
    }
    files
}

/// `MemTotal` of `/proc/meminfo`.
fn total(machine: &str) -> Option<u64> {
    let line = machine
        .lines()
        .find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kib: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib * 1024)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use std::io::{Read, Write};
    use std::os::fd::AsRawFd;

    use super::*;

    #[test]
    fn limits_of_all_parents_apply() {
        let second = limit_files("0::/kubepods/pod1\n");
        assert_eq!(
            second,
            [
                "/sys/fs/cgroup/kubepods/pod1/memory.max",
                "/sys/fs/cgroup/kubepods/memory.max",
                "/sys/fs/cgroup/memory.max",
            ]
        );
        let first = limit_files("5:cpu:/a\n4:memory:/\n");
        assert_eq!(first, ["/sys/fs/cgroup/memory/memory.limit_in_bytes"]);
    }

    #[test]
    fn socket_buffers_are_in_the_statistics_of_a_group() {
        assert_eq!(sock("anon 7\nsock 4096\nsock_other 1\n"), Some(4096));
        assert_eq!(sock("cache 7\n"), None);
    }

    #[test]
    fn the_buffers_of_a_socket_contain_what_nobody_reads() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (server, _) = listener.accept().unwrap();
        assert_eq!(queued_bytes(server.as_raw_fd()), 0);
        client.write_all(&[0; 1000]).unwrap();
        assert_eq!(queued_bytes(server.as_raw_fd()), 1000);
        // More than both buffers can hold.
        client.set_nonblocking(true).unwrap();
        while client.write(&[0; 65536]).is_ok() {}
        assert!(queued_bytes(client.as_raw_fd()) > 65536);
        assert_eq!(queued_bytes(-1), 0);
    }

    #[test]
    fn a_socket_is_reset_only_if_it_still_has_its_peer() {
        for same_peer in [true, false] {
            let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            let mut client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
            let (server, peer) = listener.accept().unwrap();
            let expected = if same_peer {
                peer
            } else {
                listener.local_addr().unwrap()
            };
            discard_on_close(server.as_raw_fd(), expected);
            drop(server);
            assert_eq!(client.read(&mut [0; 1]).is_err(), same_peer);
        }
    }

    #[test]
    fn the_default_number_of_connections_follows_from_the_memory() {
        assert_eq!(connections(1 << 30), 16_384);
        assert_eq!(
            total("MemTotal:       24684000 kB\nMemFree: 1 kB"),
            Some(24_684_000 * 1024)
        );
        assert!(limit().is_some_and(|limit| limit > 1 << 20));
    }
}
