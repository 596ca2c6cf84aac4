//! The requests of the comparisons, for wrk and h2load.

use crate::load::wrk;
use crate::peers::Peer;

/// With `host`, a browser sends 11 headers for a page.
pub(super) const BROWSER_HEADERS: [(&str, &str); 10] = [
    (
        "User-Agent",
        "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36",
    ),
    (
        "Accept",
        "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8",
    ),
    ("Accept-Language", "en-US,en;q=0.9"),
    ("Accept-Encoding", "gzip, deflate, br, zstd"),
    ("Referer", "https://suite.test/start"),
    (
        "Cookie",
        "session=7f3a9c1e5b2d48f6a0c4e8b1d5f97a3c; theme=dark",
    ),
    ("Sec-Fetch-Dest", "document"),
    ("Sec-Fetch-Mode", "navigate"),
    ("Sec-Fetch-Site", "same-origin"),
    ("Upgrade-Insecure-Requests", "1"),
];

/// A request that wrk repeats.
pub(super) struct Request {
    path: &'static str,
    connections: u32,
    script: Option<String>,
}

impl Request {
    /// Its response has 1 KiB.
    pub(super) fn get() -> Self {
        Self {
            path: "/",
            connections: 64,
            script: None,
        }
    }

    pub(super) fn of_browser() -> Self {
        let headers =
            BROWSER_HEADERS.map(|(name, value)| format!("wrk.headers['{name}'] = '{value}'"));
        Self {
            path: "/page",
            ..Self::with_script(&headers.join("\n"))
        }
    }

    pub(super) fn post() -> Self {
        Self::with_script("wrk.method = 'POST'; wrk.body = string.rep('x', 1024)")
    }

    pub(super) fn on_new_connection() -> Self {
        Self::with_script("wrk.headers['Connection'] = 'close'")
    }

    pub(super) fn of_file(path: &'static str, connections: u32) -> Self {
        Self {
            path,
            connections,
            script: None,
        }
    }

    fn with_script(script: &str) -> Self {
        Self {
            script: Some(script.to_owned()),
            ..Self::get()
        }
    }

    /// Sends it for some seconds, and returns the number of responses.
    pub(super) fn send(&self, scheme: &str, address: &str, seconds: u64) -> anyhow::Result<u64> {
        let url = format!("{scheme}://{address}{}", self.path);
        wrk(&url, self.connections, self.script.as_deref(), seconds)
    }

    /// The function of a scenario.
    pub(super) fn over(self, scheme: &'static str) -> impl Fn(&Peer, u64) -> anyhow::Result<u64> {
        move |proxy, seconds| self.send(scheme, &proxy.address, seconds)
    }
}
