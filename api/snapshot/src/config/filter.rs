//! Filters of a rule or a backend.

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{
    Action, BodyMatch, Cors, DirectResponse, ExternalAuth, HeaderChanges, Mirror,
    SessionPersistence,
};

/// A filter. Filters apply in order; [`Filter::Redirect`] and [`Filter::Fail`] answer the request.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum Filter {
    /// Changes the request's headers.
    #[n(0)]
    RequestHeaders(#[n(0)] HeaderChanges),
    /// Changes the response's headers.
    #[n(1)]
    ResponseHeaders(#[n(0)] HeaderChanges),
    /// Answers with a redirect.
    #[n(2)]
    Redirect(#[n(0)] Redirect),
    /// Changes host or path before forwarding.
    #[n(3)]
    Rewrite(#[n(0)] Rewrite),
    /// Answers with this status: requests must fail if one of their filters could not be resolved.
    #[n(4)]
    Fail(#[n(0)] u16),
    /// Answers preflight requests and sets headers for pages of other origins.
    #[n(5)]
    Cors(#[n(0)] Cors),
    /// Sends copies of requests to another backend.
    #[n(6)]
    Mirror(#[n(0)] Mirror),
    /// Asks an authorizer.
    #[n(7)]
    ExternalAuth(#[n(0)] Box<ExternalAuth>),
    /// Keeps clients at their endpoints.
    #[n(8)]
    SessionPersistence(#[n(0)] Box<SessionPersistence>),
    /// Restricts the rule to requests with certain bodies.
    #[n(9)]
    BodyMatch(#[n(0)] BodyMatch),
    /// Answers 413 if the body has more bytes.
    #[n(10)]
    BodyLimit(#[n(0)] u64),
    /// Answers with this response.
    #[n(11)]
    DirectResponse(#[n(0)] DirectResponse),
    /// Changes the path; see [`api::expression::PathRewrite`].
    #[n(12)]
    PathRewrite {
        /// A regular expression.
        #[n(0)]
        pattern: String,
        /// Replaces each match.
        #[n(1)]
        substitution: String,
    },
    /// Answers instead of a backend that is scaled to zero. Needs format level 4.
    #[n(13)]
    WhileAsleep {
        /// Whether requests start the backend and keep it awake.
        #[n(0)]
        wakes: bool,
        /// The response.
        #[n(1)]
        response: Box<DirectResponse>,
    },
    /// Answers or changes requests that meet conditions. Needs format level 4.
    #[n(15)]
    Actions(#[n(0)] Vec<Action>),
}

impl Filter {
    /// Whether it is [`Filter::WhileAsleep`].
    pub fn is_while_asleep(&self) -> bool {
        matches!(self, Self::WhileAsleep { .. })
    }
}

/// HTTPRequestRedirectFilter. An absent part is taken from the request; the port as the API says
/// (scheme given: its well-known port; else the listener's).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Redirect {
    /// `http` or `https`.
    #[n(0)]
    pub scheme: Option<String>,
    /// Host of the Location.
    #[n(1)]
    pub hostname: Option<String>,
    /// Path of the Location.
    #[n(2)]
    pub path: Option<PathChange>,
    /// Port of the Location.
    #[n(3)]
    pub port: Option<u16>,
    /// 301, 302, 303, 307 or 308.
    #[n(4)]
    pub status: u16,
}

/// HTTPURLRewriteFilter.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Rewrite {
    /// Host header sent upstream.
    #[n(0)]
    pub hostname: Option<String>,
    /// Path sent upstream.
    #[n(1)]
    pub path: Option<PathChange>,
}

/// HTTPPathModifier.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
#[non_exhaustive]
pub enum PathChange {
    /// Replaces the whole path.
    #[n(0)]
    Full(#[n(0)] String),
    /// Replaces the prefix that matched.
    #[n(1)]
    Prefix(#[n(0)] String),
}
