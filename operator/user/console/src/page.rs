//! The files of the page.

use std::io::Read;
use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http::header::{ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, VARY};
use http::{HeaderMap, HeaderValue, Uri};

use crate::failure::{Failure, Result};

/// Each path with its content in gzip; empty if the page was not built.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/page.rs"));
const INDEX: &str = "index.html";
const INSTRUCTIONS: &str = include_str!("not_built.html");

pub(crate) struct Page {
    folder: Option<PathBuf>,
}

impl Page {
    pub(crate) fn new(folder: Option<PathBuf>) -> Self {
        Self { folder }
    }

    /// Why the console serves instructions instead of the page, and the fix.
    pub(crate) fn reason_if_missing(&self) -> Option<String> {
        self.file(INDEX).is_none().then(|| match &self.folder {
            Some(folder) => format!("{} has no {INDEX}; correct --console-page", folder.display()),
            None => "this program was built without it; install Node.js 20.19, or 22.12 or newer, with npm, and build again".into(),
        })
    }

    /// The content of a file, in gzip.
    fn file(&self, path: &str) -> Option<Bytes> {
        let Some(folder) = &self.folder else {
            let (_, content) = EMBEDDED.iter().find(|(own, _)| *own == path)?;
            return Some(Bytes::from_static(content));
        };
        if path
            .split('/')
            .any(|part| part.is_empty() || part.starts_with('.'))
        {
            return None;
        }
        let file = std::fs::File::open(folder.join(path)).ok()?;
        read_all(flate2::read::GzEncoder::new(
            file,
            flate2::Compression::default(),
        ))
    }
}

pub(crate) async fn serve(
    State(page): State<Arc<Page>>,
    uri: Uri,
    request: HeaderMap,
) -> Result<Response> {
    let path = uri.path().trim_start_matches('/');
    // Their names contain the hashes of their contents.
    let is_asset = path.starts_with("assets/");
    let (path, content) = match page.file(path) {
        Some(content) => (path, content),
        None if is_asset => return Err(Failure::not_found()),
        // The page has its own router.
        None => match page.file(INDEX) {
            Some(content) => (INDEX, content),
            None => {
                return Ok(([(CONTENT_TYPE, content_type(INDEX))], INSTRUCTIONS).into_response());
            }
        },
    };
    let caching = if is_asset {
        "public, max-age=31536000, immutable"
    } else {
        "no-cache"
    };
    let headers = [
        (CONTENT_TYPE, content_type(path)),
        (CACHE_CONTROL, caching),
        (VARY, "accept-encoding"),
    ];
    if !accepts_gzip(&request) {
        let plain = read_all(flate2::read::GzDecoder::new(&content[..]));
        return Ok((headers, plain.ok_or_else(Failure::not_found)?).into_response());
    }
    let mut response = (headers, content).into_response();
    response
        .headers_mut()
        .insert(CONTENT_ENCODING, HeaderValue::from_static("gzip"));
    Ok(response)
}

/// A weight of 0 refuses an encoding (RFC 9110, 12.4.2).
fn accepts_gzip(request: &HeaderMap) -> bool {
    let lines = request.get_all(ACCEPT_ENCODING).into_iter();
    let lines = lines.filter_map(|line| line.to_str().ok());
    lines.flat_map(|line| line.split(',')).any(|element| {
        let (name, parameter) = element.split_once(';').unwrap_or((element, "q=1"));
        let weight = parameter
            .split_once('=')
            .map(|(_, weight)| weight.trim().parse::<f32>());
        name.trim().eq_ignore_ascii_case("gzip")
            && matches!(weight, Some(Ok(weight)) if weight > 0.0)
    })
}

fn read_all(mut source: impl Read) -> Option<Bytes> {
    let mut bytes = Vec::new();
    source.read_to_end(&mut bytes).ok()?;
    Some(bytes.into())
}

fn content_type(path: &str) -> &'static str {
    match path.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("json") => "application/json",
        _ => "text/plain; charset=utf-8",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gzip_needs_a_weight_above_zero() {
        for (line, expected) in [
            ("gzip, deflate, br", true),
            ("br;q=1.0, GZIP ; q=0.5", true),
            ("gzip;q=0, identity", false),
            ("gzip;q=0.000", false),
            ("identity", false),
        ] {
            let request = HeaderMap::from_iter([(ACCEPT_ENCODING, HeaderValue::from_static(line))]);
            assert_eq!(accepts_gzip(&request), expected, "{line}");
        }
    }
}
