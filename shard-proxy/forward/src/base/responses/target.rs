//! The host and the path of a request, for the case that it fails. Its head is gone or rewritten by then. [pure]

/// Longer targets are cut. Each request clears and moves this many bytes.
const BYTES_MAX: usize = 158;
/// A segment of this length can be a token.
const TOKEN_BYTES_MIN: usize = 20;
/// The same for a run of letters and digits. Words are rarely longer, and a slash can divide a key in base64.
const RUN_BYTES_MIN: usize = 12;
/// Values follow these: parameters, or a query that a client has encoded or has begun with the wrong character.
const VALUE_STARTS: [&str; 8] = [";", "=", "&", "%3b", "%3d", "%26", "%3f", "%23"];
/// Stands for an omitted part of a path.
const OMITTED: &str = "*";

/// A copy that needs no allocation.
pub(crate) struct RequestTarget {
    bytes: [u8; BYTES_MAX],
    host_end: u8,
    path_end: u8,
}

impl RequestTarget {
    pub(crate) const EMPTY: Self = Self {
        bytes: [0; BYTES_MAX],
        host_end: 0,
        path_end: 0,
    };

    #[inline]
    pub(crate) fn set(&mut self, host: &str, path: &str) {
        let host_end = host.len().min(BYTES_MAX);
        let path_end = (host_end + path.len()).min(BYTES_MAX);
        self.bytes[..host_end].copy_from_slice(&host.as_bytes()[..host_end]);
        self.bytes[host_end..path_end].copy_from_slice(&path.as_bytes()[..path_end - host_end]);
        (self.host_end, self.path_end) = (host_end as u8, path_end as u8);
    }

    pub(crate) fn host(&self) -> &str {
        str::from_utf8(&self.bytes[..usize::from(self.host_end)]).unwrap_or_default()
    }

    /// Its URL, without the segments that can be credentials.
    pub(crate) fn url(&self, is_tls: bool, port: u16) -> String {
        let (host_end, path_end) = (usize::from(self.host_end), usize::from(self.path_end));
        let host = String::from_utf8_lossy(&self.bytes[..host_end]);
        let path = String::from_utf8_lossy(&self.bytes[host_end..path_end]);
        let lower = path.to_ascii_lowercase();
        let starts = VALUE_STARTS
            .iter()
            .filter_map(|start| Some((lower.find(start)?, start.len())));
        // A value can contain slashes, so all that follows it is omitted.
        let (names, separator) = match starts.min() {
            Some((at, length)) => (&path[..at], Some(&path[at..at + length])),
            None => (&*path, None),
        };
        let mut segments = Vec::from_iter(names.split('/').map(without_secret));
        // The cut may have shortened a token below `TOKEN_BYTES_MIN`.
        if let (BYTES_MAX, None, [_, .., last]) = (path_end, separator, &mut segments[..]) {
            *last = OMITTED;
        }
        let values = separator.map(|separator| format!("{separator}{OMITTED}"));
        let (scheme, usual_port) = if is_tls { ("https", 443) } else { ("http", 80) };
        let port = (port != usual_port).then(|| format!(":{port}"));
        format!(
            "{scheme}://{host}{}{}{}",
            port.unwrap_or_default(),
            segments.join("/"),
            values.unwrap_or_default()
        )
    }
}

/// Links to reset a password or to call a webhook have a token as a segment, and the URL in the path of a proxy can have a password.
fn without_secret(segment: &str) -> &str {
    // The digits of an escape are no sign of a token.
    let mut pieces = segment.split('%');
    let first = pieces.next().unwrap_or_default();
    let plain = String::from_iter(
        [first]
            .into_iter()
            .chain(pieces.filter_map(|piece| piece.get(2..))),
    );
    let count = |text: &str, is: fn(&u8) -> bool| text.bytes().filter(is).count();
    let mut long_runs = plain
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|run| run.len() >= RUN_BYTES_MIN);
    let is_long = plain.len() >= TOKEN_BYTES_MIN;
    let is_token = is_long
        && (count(&plain, u8::is_ascii_digit) >= 4
            || 4 * count(&plain, u8::is_ascii_uppercase) > plain.len())
        || long_runs.any(|run| {
            is_long && count(run, u8::is_ascii_digit) > 0
                || 3 * count(run, u8::is_ascii_uppercase) > run.len()
        });
    let has_password = segment.contains(':') && segment.contains('@');
    if is_token || has_password {
        OMITTED
    } else {
        segment
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_keeps_the_names_in_a_path_but_no_token() {
        let long = format!("/docs{}/secret-token", "/a".repeat(70));
        let cut = format!("/docs{}/*", "/a".repeat(70));
        for (path, expected) in [
            ("/orders/77/", "/orders/77/"),
            ("/cart;jsessionid=1F/rest", "/cart;*"),
            ("/login&password=short", "/login&*"),
            ("/cb%3Ftoken%3Dabc", "/cb%3F*"),
            ("/data/year=2024/x", "/data/year=*"),
            ("/proxy/https://ann:pw@db/x", "/proxy/https://*/x"),
            ("/k/qZxkrYUtnGEMI/x", "/k/*/x"),
            ("/t/abcdef.g1hijklmnopqrstuv", "/t/*"),
            (
                "/grpc.health.v1.Health/Check",
                "/grpc.health.v1.Health/Check",
            ),
            ("/getting-started-with-k8s", "/getting-started-with-k8s"),
            (
                "/%E5%95%86%E5%93%81%E5%88%97",
                "/%E5%95%86%E5%93%81%E5%88%97",
            ),
            ("/reset/0b8f6c52-7a1e-4c3d-9f20-5e6d7c8b9a01", "/reset/*"),
            ("/hook/XqLmZpRtVwBnKdHsGfYcJuEa/send", "/hook/*/send"),
            (
                "/shop.OrderService/ListOpenOrdersOfCustomer",
                "/shop.OrderService/ListOpenOrdersOfCustomer",
            ),
            (&long, &cut),
        ] {
            let mut target = RequestTarget::EMPTY;
            target.set("shop.test", path);
            assert_eq!(
                target.url(true, 443),
                format!("https://shop.test{expected}")
            );
        }
        let mut target = RequestTarget::EMPTY;
        target.set(&"h".repeat(253), "/a");
        assert!(target.url(false, 8080).ends_with("h:8080"));
    }
}
