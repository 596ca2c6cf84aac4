//! The parts of a valid answer that the shard does not apply. [pure]

use super::messages::ProcessingMode;

/// One such part. Each text names the effect and the fix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub(crate) enum Ignored {
    #[error(
        "asks for the request body with mode_override, but does not get it; set `body` in its policy"
    )]
    RequestBody,
    #[error(
        "asks for the request body with mode_override, but the calls of a GRPCRoute send only their headers"
    )]
    GrpcMessages,
    #[error(
        "asks for the response headers with mode_override, but does not get them; set `responseHeaders` in its policy"
    )]
    ResponseHeaders,
    #[error(
        "asks for the response body or for trailers with mode_override, which shards do not send"
    )]
    ResponseBodyOrTrailers,
    #[error(
        "asks for more time with override_message_timeout, which has no effect; raise `timeout` in its policy"
    )]
    MoreTime,
    #[error("sends dynamic_metadata, which nothing reads; let it set a header")]
    Metadata,
    #[error(
        "sets clear_route_cache, but the request keeps its rule; match on the headers that the client sends"
    )]
    NewRoute,
    #[error(
        "sets the host, the method or the scheme, which stay as they are; use the filter URLRewrite"
    )]
    Target,
    #[error(
        "changes a header of the framing, or one that another policy controls, which stays as it is"
    )]
    ProtectedHeader,
    #[error(
        "sends a body in its answer to headers, which has no effect without CONTINUE_AND_REPLACE"
    )]
    BodyBesideHeaders,
}

/// What the answers of one call have asked for in vain, each once.
#[derive(Debug, Default)]
pub(crate) struct IgnoredParts(Vec<Ignored>);

impl IgnoredParts {
    pub(crate) fn add_if(&mut self, is_present: bool, part: Ignored) {
        if is_present && !self.0.contains(&part) {
            self.0.push(part);
        }
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Ignored> {
        self.0.iter().copied()
    }

    /// A wish for fewer messages does not count: the processor just gets more than it needs.
    pub(super) fn add_mode(&mut self, mode: &ProcessingMode) {
        const NO_BODY: i32 = 0;
        const SEND: i32 = 1;
        let wants_end = mode.response_body_mode != NO_BODY
            || mode.request_trailer_mode == SEND
            || mode.response_trailer_mode == SEND;
        self.add_if(mode.request_body_mode != NO_BODY, Ignored::RequestBody);
        self.add_if(mode.response_header_mode == SEND, Ignored::ResponseHeaders);
        self.add_if(wants_end, Ignored::ResponseBodyOrTrailers);
    }
}
