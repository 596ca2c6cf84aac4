//! The requests of the training.

use anyhow::ensure;
use http::{Request, StatusCode, request};

/// What a client sends, and the status that it expects.
pub(super) struct Sample {
    method: &'static str,
    /// The backend reads the size of its response from the query.
    target: &'static str,
    headers: &'static [(&'static str, &'static str)],
    pub(super) body_bytes: usize,
    status: StatusCode,
}

const FIREFOX: &[(&str, &str)] = &[
    (
        "user-agent",
        "Mozilla/5.0 (Windows NT 10.0; Win64; x64; rv:140.0) Gecko/20100101 Firefox/140.0",
    ),
    ("accept", "*/*"),
    ("accept-language", "de,en-GB;q=0.7,en;q=0.3"),
    ("accept-encoding", "gzip, br"),
    (
        "cookie",
        "cart=51; consent=needed; sid=AbC9xT0qLm3VwZ8rKp2N",
    ),
    ("if-none-match", "W/\"5e-18c\""),
    ("priority", "u=2"),
    ("sec-gpc", "1"),
];
const SERVICE: &[(&str, &str)] = &[
    ("user-agent", "Go-http-client/1.1"),
    ("authorization", "Bearer c2hvcC1mcm9udGVuZDp0cmFpbmluZw"),
    ("content-type", "application/json"),
    (
        "traceparent",
        "00-1d4e7a90c3b65f28e9d01a7b4c6f8e32-5a7c9e1b3d5f7081-00",
    ),
];
const CANARY: &[(&str, &str)] = &[("x-canary", "1"), ("accept", "application/json")];
const PROBE: &[(&str, &str)] = &[];

const fn get(target: &'static str, headers: &'static [(&str, &str)]) -> Sample {
    Sample {
        method: "GET",
        target,
        headers,
        body_bytes: 0,
        status: StatusCode::OK,
    }
}

const fn send(method: &'static str, target: &'static str, body_bytes: usize) -> Sample {
    Sample {
        method,
        body_bytes,
        ..get(target, SERVICE)
    }
}

/// Their number is a prime, so that each client sends each of them to each host.
const SAMPLES: [Sample; 17] = [
    get("/products/shoes?size=7000", FIREFOX),
    get("/assets/app.3f9c.js?size=45000", FIREFOX),
    get("/assets/icon.svg?size=600", FIREFOX),
    get("/assets/font.woff2?size=2400", FIREFOX),
    get("/api/cart?size=350", FIREFOX),
    get("/api/search?q=red%20shoes&chunked&size=3000", FIREFOX),
    get("/api/items/1812?size=220", SERVICE),
    get("/api/items/77/reviews?size=1800", SERVICE),
    get("/api/export?size=200000", SERVICE),
    get("/v2/items?size=900", CANARY),
    get("/healthz?size=2", PROBE),
    get("/robots.txt?size=70", PROBE),
    send("POST", "/api/orders?size=120", 450),
    send("POST", "/api/events?size=0", 2200),
    send("PUT", "/api/files/9?size=40", 30_000),
    send("DELETE", "/api/cart/4?size=16", 0),
    Sample {
        status: StatusCode::FOUND,
        ..get("/old", FIREFOX)
    },
];

/// Hosts that get requests.
pub(super) const HOSTS: [&str; 3] = ["shop.test", "blog.test", "admin.test"];

/// A sample with its host.
pub(super) fn nth_request(number: usize) -> (&'static Sample, &'static str) {
    (
        &SAMPLES[number % SAMPLES.len()],
        HOSTS[number % HOSTS.len()],
    )
}

impl Sample {
    pub(super) fn check(&self, status: StatusCode) -> anyhow::Result<()> {
        let expected = self.status;
        ensure!(
            status == expected,
            "a request got {status} instead of {expected}"
        );
        Ok(())
    }

    /// `origin` is empty for HTTP/1.1.
    pub(super) fn head(&self, origin: &str) -> request::Builder {
        let target = format!("{origin}{}", self.target);
        let mut head = Request::builder().method(self.method).uri(target);
        for (name, value) in self.headers {
            head = head.header(*name, *value);
        }
        match self.body_bytes {
            0 => head,
            bytes => head.header("content-length", bytes),
        }
    }
}
