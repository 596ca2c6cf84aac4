//! Cross-origin requests.

use minicbor::{Decode, Encode};
use serde::Serialize;

/// HTTPCORSFilter: which pages of other origins can read responses. The shard answers preflight requests.
///
/// A list that contains only `*` allows all values.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Cors {
    /// Origins in the form of [`canonical_origin`], in lower case. The host can be `*` or begin with `*.`.
    #[n(0)]
    pub allow_origins: Vec<String>,
    /// Whether requests can contain cookies.
    #[n(1)]
    pub allow_credentials: bool,
    /// Methods, upper-case. GET, HEAD and POST are always allowed.
    #[n(2)]
    pub allow_methods: Vec<String>,
    /// Names of request headers.
    #[n(3)]
    pub allow_headers: Vec<String>,
    /// Names of response headers that scripts can read.
    #[n(4)]
    pub expose_headers: Vec<String>,
    /// How long a browser can store the response to a preflight request.
    #[n(5)]
    pub max_age_secs: u32,
    /// Whether a wildcard stands for only one label. Needs format level 4.
    #[n(6)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matches_one_label: Option<bool>,
}

/// An origin without the default port of its scheme, as browsers send it (RFC 6454 section 6.2).
pub fn canonical_origin(origin: &str) -> &str {
    let defaults = [("http://", ":80"), ("https://", ":443")];
    let default = defaults
        .iter()
        .find(|(scheme, _)| origin.starts_with(scheme));
    default
        .and_then(|(_, port)| origin.strip_suffix(port))
        .unwrap_or(origin)
}
