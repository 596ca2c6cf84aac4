//! The backends. Each tenant has a port of its own, and the response names its owner.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

use super::network::BACKENDS;
use crate::edit::Tenant;

pub(super) fn port(tenant: Tenant) -> u16 {
    10_000 + tenant.0 as u16
}

/// Starts the backend of a tenant. It outlasts the tenant, so that late requests still show it.
pub(super) fn start(tenant: Tenant) -> io::Result<()> {
    let listener = TcpListener::bind((BACKENDS, port(tenant)))?;
    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            std::thread::spawn(move || serve(&stream, tenant));
        }
    });
    Ok(())
}

fn serve(mut stream: &TcpStream, tenant: Tenant) -> io::Result<()> {
    let response = format!("HTTP/1.1 200 OK\r\nx-backend: {tenant}\r\ncontent-length: 0\r\n\r\n");
    for line in BufReader::new(stream).lines() {
        if line?.is_empty() {
            stream.write_all(response.as_bytes())?;
        }
    }
    Ok(())
}
