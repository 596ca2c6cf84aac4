//! Protocol of a listener.

use std::fmt;

use api::{PortKey, Transport};

/// `listeners[].protocol`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Protocol {
    /// `HTTP`
    Http,
    /// `HTTPS`
    Https,
    /// `TLS`
    Tls,
    /// `TCP`
    Tcp,
    /// `UDP`
    Udp,
    /// A domain-prefixed protocol of another implementation, `example.com/bar`.
    Other(String),
}

impl Protocol {
    /// A port on which listeners of this protocol receive. The transport of an unknown protocol is taken as TCP.
    pub fn port(&self, port: u16) -> PortKey {
        let transport = match self {
            Self::Http | Self::Https | Self::Tls | Self::Tcp | Self::Other(_) => Transport::Tcp,
            Self::Udp => Transport::Udp,
        };
        PortKey { port, transport }
    }
}

impl From<&str> for Protocol {
    fn from(name: &str) -> Self {
        match name {
            "HTTP" => Self::Http,
            "HTTPS" => Self::Https,
            "TLS" => Self::Tls,
            "TCP" => Self::Tcp,
            "UDP" => Self::Udp,
            other => Self::Other(other.to_owned()),
        }
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Http => "HTTP",
            Self::Https => "HTTPS",
            Self::Tls => "TLS",
            Self::Tcp => "TCP",
            Self::Udp => "UDP",
            Self::Other(name) => name,
        })
    }
}
