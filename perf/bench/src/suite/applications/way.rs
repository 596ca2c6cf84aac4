//! How a client connects.

/// A version of HTTP, in clear text or with TLS; or the protocol of the server.
#[derive(Debug, Clone, Copy)]
pub(super) enum Way {
    Http1,
    Http1Tls,
    Http2,
    Http2Tls,
    Tcp,
}

impl Way {
    pub(super) fn name(self) -> String {
        let suffix = if self.has_tls() { " with TLS" } else { "" };
        self.version()
            .map_or("TCP".into(), |version| format!("HTTP/{version}{suffix}"))
    }

    pub(super) fn version(self) -> Option<&'static str> {
        match self {
            Self::Http1 | Self::Http1Tls => Some("1.1"),
            Self::Http2 | Self::Http2Tls => Some("2"),
            Self::Tcp => None,
        }
    }

    pub(super) fn has_tls(self) -> bool {
        matches!(self, Self::Http1Tls | Self::Http2Tls)
    }
}
