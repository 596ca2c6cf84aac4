//! A TCP relay from a shard to a replica, which a test can cut.

use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use parking_lot::Mutex;

pub(crate) struct Link {
    pub(crate) address: SocketAddr,
    /// `None` while the link is cut.
    connections: Arc<Mutex<Option<Vec<TcpStream>>>>,
}

impl Link {
    pub(crate) fn to(target: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let connections = Arc::new(Mutex::new(Some(Vec::new())));
        let link = Self {
            address: listener.local_addr().unwrap(),
            connections: Arc::clone(&connections),
        };
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                if let Some(open) = &mut *connections.lock()
                    && let Ok(server) = TcpStream::connect(target)
                {
                    copy(&client, &server);
                    copy(&server, &client);
                    open.retain(|stream| stream.peer_addr().is_ok());
                    open.push(client);
                }
            }
        });
        link
    }

    pub(crate) fn set_open(&self, is_open: bool) {
        let mut connections = self.connections.lock();
        if is_open {
            connections.get_or_insert_default();
            return;
        }
        for stream in connections.take().into_iter().flatten() {
            let _ = stream.shutdown(Shutdown::Both);
        }
    }
}

fn copy(from: &TcpStream, to: &TcpStream) {
    let (mut from, mut to) = (from.try_clone().unwrap(), to.try_clone().unwrap());
    std::thread::spawn(move || {
        let _ = to.set_nodelay(true);
        let _ = std::io::copy(&mut from, &mut to);
        let _ = to.shutdown(Shutdown::Both);
    });
}
