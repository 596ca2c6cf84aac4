//! Gives each worker its own socket at the shard's peer address.
//!
//! The counts of rate limits use that port too, and NetworkPolicies admit no other. With one socket,
//! a download would fill its buffer and push the counts out. So a filter in the kernel selects the
//! socket by the first bytes of a datagram.

use std::io;
use std::net::UdpSocket;

use quinn_udp::UdpSocketState;

/// The socket of one worker.
pub(super) struct RelaySocket {
    pub(super) socket: UdpSocket,
    pub(super) udp: UdpSocketState,
}

/// Binds the sockets beside `first`, which keeps all datagrams that are not for QUIC.
#[cfg(target_os = "linux")]
pub(super) fn bind_beside(first: &UdpSocket, workers: usize) -> io::Result<Vec<RelaySocket>> {
    use libc::{BPF_ABS, BPF_ADD, BPF_ALU, BPF_B, BPF_H, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET};
    use socket2::{Domain, SockRef, Socket, Type};

    use super::wire::{TAG, WORKER_OFFSET};
    use crate::downstream::quic::group::SOCKET_BUFFER_BYTES;

    let address = first.local_addr()?;
    let step = |code: u32, skipped_if_false, k| libc::sock_filter {
        code: code as u16,
        jt: 0,
        jf: skipped_if_false,
        k,
    };
    // The result is the position of a socket in the order of binding.
    let mut steps = [
        step(BPF_LD | BPF_B | BPF_ABS, 0, 0),
        step(BPF_JMP | BPF_JEQ, 4, TAG.into()),
        step(BPF_LD | BPF_H | BPF_ABS, 0, WORKER_OFFSET),
        step(BPF_ALU | libc::BPF_MOD, 0, workers as u32),
        step(BPF_ALU | BPF_ADD, 0, 1),
        step(BPF_RET | libc::BPF_A, 0, 0),
        step(BPF_RET, 0, 0),
    ];
    let filter = libc::sock_fprog {
        len: steps.len() as u16,
        filter: steps.as_mut_ptr(),
    };
    // Only now, so that the first bind has failed if another process has the port.
    SockRef::from(first).set_reuse_port(true)?;
    let bind = |_| {
        let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
        socket.set_reuse_port(true)?;
        socket.bind(&address.into())?;
        let _ = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES);
        let _ = socket.set_send_buffer_size(SOCKET_BUFFER_BYTES);
        let socket = UdpSocket::from(socket);
        set_option(
            &socket,
            libc::SOL_SOCKET,
            libc::SO_ATTACH_REUSEPORT_CBPF,
            &filter,
        )?;
        let udp = UdpSocketState::new((&socket).into())?;
        // The kernel would merge datagrams for different workers.
        let _ = set_option(&socket, libc::SOL_UDP, libc::UDP_GRO, &0_i32);
        // A datagram of a client can fill the MTU already.
        if address.is_ipv4() {
            set_option(
                &socket,
                libc::IPPROTO_IP,
                libc::IP_MTU_DISCOVER,
                &libc::IP_PMTUDISC_DONT,
            )?;
        } else {
            set_option(&socket, libc::IPPROTO_IPV6, libc::IPV6_DONTFRAG, &0_i32)?;
            set_option(
                &socket,
                libc::IPPROTO_IPV6,
                libc::IPV6_MTU_DISCOVER,
                &libc::IPV6_PMTUDISC_DONT,
            )?;
        }
        Ok(RelaySocket { socket, udp })
    };
    (0..workers).map(bind).collect()
}

#[cfg(not(target_os = "linux"))]
pub(super) fn bind_beside(_: &UdpSocket, _: usize) -> io::Result<Vec<RelaySocket>> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code)] // neither socket2 nor rustix has these options
fn set_option<T>(socket: &UdpSocket, level: i32, name: i32, value: &T) -> io::Result<()> {
    use std::os::fd::AsRawFd;

    let (value, length) = (std::ptr::from_ref(value), size_of::<T>() as libc::socklen_t);
    // SAFETY: the kernel only reads `length` bytes at `value`, and checks the pointers in them.
    let result = unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, value.cast(), length) };
    if result == 0 {
        Ok(())
    } else {
        Err(io::Error::last_os_error())
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use std::time::Duration;

    use super::super::wire::TAG;
    use super::*;

    #[test]
    fn each_worker_gets_its_datagrams_and_the_first_socket_all_others() {
        let first = UdpSocket::bind("127.0.0.1:0").unwrap();
        let workers = bind_beside(&first, 3).unwrap();
        let sender = UdpSocket::bind("127.0.0.1:0").unwrap();
        let cases: [(&[u8], &UdpSocket); 6] = [
            (&[1, 0, 1], &first),
            (&[TAG], &first),
            (&[TAG, 0, 0], &workers[0].socket),
            (&[TAG, 0, 1], &workers[1].socket),
            (&[TAG, 0, 2], &workers[2].socket),
            (&[TAG, 1, 0], &workers[1].socket),
        ];
        for (datagram, receiver) in cases {
            sender
                .send_to(datagram, first.local_addr().unwrap())
                .unwrap();
            receiver.set_nonblocking(false).unwrap();
            receiver
                .set_read_timeout(Some(Duration::from_secs(30)))
                .unwrap();
            let mut buffer = [0; 8];
            let length = receiver.recv(&mut buffer).unwrap();
            assert_eq!(&buffer[..length], datagram);
        }
    }
}
