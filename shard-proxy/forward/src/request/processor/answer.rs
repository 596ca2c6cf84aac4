//! From the bytes of a processor to its answers, and from an answer to changed headers. [pure]

use bytes::{Buf, Bytes, BytesMut};
use http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use http::{HeaderValue, StatusCode};
use prost::Message;
use shard_proxy_table::head::{Headers, Response};

use super::ignored::{Ignored, IgnoredParts};
use super::messages::{
    BodyMutation, CommonResponse, HeaderMutation, ImmediateResponse, ProcessingResponse,
    bytes_beside_bodies,
};
use crate::base::cause::Cause;
use crate::header_change::{Action, HeaderChange};
use crate::headers::{remove_with_aliases, sanitize_response};
use crate::protocol::grpc::Code;
use crate::protocol::http1::has_body;
use crate::request::envoy::{ENTRIES_MAX, PREFIX_BYTES, header_changes, limited};
use crate::state::authorizer_changes::{HEAD_BYTES_MAX, HEADER_LINES_MAX, is_changeable};

/// Largest message of a processor, bytes. It is the default limit of gRPC.
const MESSAGE_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Largest part of a message beside its body, bytes.
const FIELDS_BYTES_MAX: usize = 64 * 1024;

/// The message for which the shard expects an answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Question<'a> {
    RequestHead { has_body: bool },
    RequestBody(&'a [u8]),
    ResponseHead { has_body: bool },
}

pub(crate) enum Answer {
    Continue {
        mutation: Mutation,
        /// Whether the processor wants no further message.
        is_last: bool,
    },
    Immediate(Box<Immediate>),
}

/// The response that the client gets instead of the backend's.
pub(crate) struct Immediate {
    pub(crate) response: Response<Bytes>,
    /// For a gRPC call.
    pub(crate) grpc_status: Option<u8>,
}

/// Changes of headers.
#[derive(Default)]
pub(crate) struct Mutation {
    /// Lower-case. They are removed first.
    removed: Vec<String>,
    changes: Vec<HeaderChange>,
    /// New values of pseudo-headers. `host` counts as `:authority`.
    pub(crate) pseudo_headers: Vec<(String, Vec<u8>)>,
}

/// Why a processor has given no usable answer. The texts are for the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{} (flag {})", .0.text().trim_end(), .0.flag())]
    Call(Cause),
    #[error("too many calls of this tenant wait for the processor")]
    Busy,
    #[error("the HTTP status is {0}; the backend must be a gRPC server")]
    HttpStatus(StatusCode),
    #[error("the stream has ended with the gRPC status {0}")]
    GrpcStatus(u8),
    #[error(
        "an answer exceeds 4 MiB, 64 KiB beside its body or 100 headers, or the changed head is too large"
    )]
    TooLarge,
    #[error("{0}")]
    Invalid(&'static str),
    /// A valid verdict that the shard cannot apply.
    #[error("{0}")]
    Unsupported(&'static str),
}

impl Failure {
    /// Whether it refuses the request also with `onFailure: Allow`: a client can cause it with a large request or with many requests, or the
    /// processor has objected to the request as it is.
    pub(crate) fn always_refuses(self) -> bool {
        match self {
            Self::Busy | Self::TooLarge | Self::Unsupported(_) => true,
            Self::Call(cause) => matches!(
                cause,
                Cause::BuffersFull
                    | Cause::NoResources
                    | Cause::EndpointsBusy
                    | Cause::Overflow
                    | Cause::HeadTooLarge
            ),
            // A gRPC server refuses a large message with it.
            Self::GrpcStatus(code) => code == Code::ResourceExhausted as u8,
            Self::HttpStatus(_) | Self::Invalid(_) => false,
        }
    }
}

/// The bytes of a stream that are not decoded yet. Bound: [`MESSAGE_BYTES_MAX`] and one frame.
#[derive(Default)]
pub(super) struct Inbox {
    bytes: BytesMut,
}

impl Inbox {
    pub(super) fn push(&mut self, data: &[u8]) {
        self.bytes.extend_from_slice(data);
    }

    /// `None` until a whole answer has arrived. The settings of the policy stay, as in Envoy by
    /// default, so requests to change them only go to `ignored`.
    pub(super) fn take_answer(
        &mut self,
        question: Question<'_>,
        ignored: &mut IgnoredParts,
    ) -> Result<Option<Answer>, Failure> {
        while let Some(message) = self.take_message()? {
            if let Some(mode) = &message.mode_override {
                ignored.add_mode(mode);
            }
            let metadata = message.dynamic_metadata.as_ref();
            let has_metadata = metadata.is_some_and(|metadata| !metadata.fields.is_empty());
            ignored.add_if(has_metadata, Ignored::Metadata);
            ignored.add_if(
                message.override_message_timeout.is_some(),
                Ignored::MoreTime,
            );
            let is_only_wish = message.override_message_timeout.is_some()
                || message.mode_override.is_some() && !is_answer(&message);
            if !is_only_wish {
                return parse_answer(message, question, ignored).map(Some);
            }
        }
        Ok(None)
    }

    /// Frees the memory of the decoded answers. Returns the number of bytes that remain.
    pub(super) fn shrink(&mut self) -> usize {
        self.bytes = BytesMut::from(&self.bytes[..]);
        self.bytes.len()
    }

    /// The stream has ended with this status. By the protocol, a regular end lets the request continue.
    pub(super) fn answer_at_end(&self, status: Option<u8>) -> Result<Answer, Failure> {
        match status {
            Some(0) if self.bytes.is_empty() => Ok(Answer::Continue {
                mutation: Mutation::default(),
                is_last: true,
            }),
            Some(0) => Err(Failure::Invalid("the stream has ended within a message")),
            Some(code) => Err(Failure::GrpcStatus(code)),
            None => Err(Failure::Invalid(
                "the stream has ended without a gRPC status",
            )),
        }
    }

    fn take_message(&mut self) -> Result<Option<ProcessingResponse>, Failure> {
        let Some(([is_compressed, length @ ..], rest)) =
            self.bytes.split_first_chunk::<PREFIX_BYTES>()
        else {
            return Ok(None);
        };
        let length = u32::from_be_bytes(*length) as usize;
        if *is_compressed != 0 {
            return Err(Failure::Invalid("an answer is compressed, or is not gRPC"));
        }
        if length > MESSAGE_BYTES_MAX {
            return Err(Failure::TooLarge);
        }
        let Some(message) = rest.get(..length) else {
            return Ok(None);
        };
        if length > FIELDS_BYTES_MAX && bytes_beside_bodies(message) > FIELDS_BYTES_MAX {
            return Err(Failure::TooLarge);
        }
        let message = ProcessingResponse::decode(message)
            .map_err(|_| Failure::Invalid("an answer is not a ProcessingResponse"))?;
        self.bytes.advance(PREFIX_BYTES + length);
        Ok(Some(message))
    }
}

fn is_answer(message: &ProcessingResponse) -> bool {
    message.request_headers.is_some()
        || message.request_body.is_some()
        || message.response_headers.is_some()
        || message.immediate_response.is_some()
        || message.streamed_immediate_response.is_some()
}

fn parse_answer(
    message: ProcessingResponse,
    question: Question<'_>,
    ignored: &mut IgnoredParts,
) -> Result<Answer, Failure> {
    const CONTINUE: i32 = 0;
    const CONTINUE_AND_REPLACE: i32 = 1;
    if let Some(immediate) = message.immediate_response {
        return Ok(Answer::Immediate(Box::new(parse_immediate(immediate))));
    }
    if message.streamed_immediate_response.is_some() {
        return Err(Failure::Unsupported(
            "it streams a response; use immediate_response",
        ));
    }
    let of_kind = match question {
        Question::RequestHead { .. } => message.request_headers,
        Question::RequestBody(_) => message.request_body,
        Question::ResponseHead { .. } => message.response_headers,
    };
    let of_kind = of_kind.ok_or(Failure::Invalid(
        "an answer does not match the type of the message",
    ))?;
    let CommonResponse {
        status,
        header_mutation,
        body_mutation,
        clear_route_cache,
    } = of_kind.response.unwrap_or_default();
    let is_last = match status {
        CONTINUE => false,
        CONTINUE_AND_REPLACE => true,
        _ => return Err(Failure::Invalid("an answer has an unknown status")),
    };
    let has_new_body = body_mutation.is_some_and(|mutation| changes_body(&mutation, question));
    // The processor may have removed something harmful, so the original must not pass as if it had been changed.
    if has_new_body && (is_last || matches!(question, Question::RequestBody(_))) {
        return Err(Failure::Unsupported(
            "it changes the body; processors can change only headers",
        ));
    }
    ignored.add_if(has_new_body, Ignored::BodyBesideHeaders);
    let mutation = Mutation::read(header_mutation.unwrap_or_default())?;
    let could_reroute =
        mutation.changes_headers() && !matches!(question, Question::ResponseHead { .. });
    ignored.add_if(clear_route_cache && could_reroute, Ignored::NewRoute);
    Ok(Answer::Continue { mutation, is_last })
}

/// Many processors return the body also if they have not changed it.
fn changes_body(mutation: &BodyMutation, question: Question<'_>) -> bool {
    let old: Option<&[u8]> = match question {
        Question::RequestBody(sent) => Some(sent),
        Question::RequestHead { has_body } | Question::ResponseHead { has_body } => {
            (!has_body).then_some(&[])
        }
    };
    let cleared = mutation.clear_body.then_some(&[][..]);
    let new = mutation.body.as_deref().or(cleared);
    mutation.streamed_response.is_some() || new.is_some() && new != old
}

/// It never fails, because `onFailure: Allow` would then pass a request that the processor has refused.
fn parse_immediate(immediate: ImmediateResponse) -> Immediate {
    let status = immediate.status.map(|status| status.code);
    let status = status
        .filter(|code| (200..600).contains(code))
        .and_then(|code| StatusCode::from_u16(code.try_into().ok()?).ok())
        .unwrap_or(StatusCode::FORBIDDEN);
    let body = match has_body(false, status) {
        true => Bytes::from(immediate.body),
        false => Bytes::new(),
    };
    let mut headers = Headers::new();
    let mut options = immediate.headers.unwrap_or_default().set_headers;
    options.truncate(ENTRIES_MAX);
    // Each on its own, so that one invalid header does not take `Location` or `WWW-Authenticate` with it.
    let changes = options.chunks(1);
    let changes = changes.filter_map(|option| header_changes(option, Action::Replace));
    let mutation = Mutation {
        changes: changes.flatten().collect(),
        ..Mutation::default()
    };
    // One message cannot exceed the limits of a head.
    let _ = mutation.apply(&mut headers, |_| false, &mut IgnoredParts::default());
    if !body.is_empty() && !headers.contains_key(CONTENT_TYPE) {
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/plain"));
    }
    sanitize_response(status, &mut headers);
    let mut response = Response::new(body);
    (*response.status_mut(), *response.headers_mut()) = (status, headers);
    Immediate {
        response,
        grpc_status: immediate
            .grpc_status
            .and_then(|status| status.code.try_into().ok()),
    }
}

impl Mutation {
    fn read(mutation: HeaderMutation) -> Result<Self, Failure> {
        let HeaderMutation {
            mut set_headers,
            remove_headers: mut removed,
        } = mutation;
        if limited(&set_headers).is_none() || limited(&removed).is_none() {
            return Err(Failure::TooLarge);
        }
        removed
            .iter_mut()
            .for_each(|name| name.make_ascii_lowercase());
        let mut pseudo_headers = Vec::new();
        set_headers.retain(|option| {
            let Some(header) = &option.header else {
                return false;
            };
            let name = match header.key.as_str() {
                name if name.eq_ignore_ascii_case("host") => ":authority",
                name if name.starts_with(':') => name,
                _ => return true,
            };
            pseudo_headers.push((name.to_ascii_lowercase(), header.bytes().to_vec()));
            false
        });
        let changes = header_changes(&set_headers, Action::Replace);
        // `onFailure: Allow` must not pass the old path because of a mistake beside the new one.
        let changes = changes.ok_or(match pseudo_headers.is_empty() {
            true => Failure::Invalid("an answer has an invalid header"),
            false => Failure::Unsupported("an answer with pseudo-headers has an invalid header"),
        })?;
        Ok(Self {
            removed,
            changes,
            pseudo_headers,
        })
    }

    pub(crate) fn changes_headers(&self) -> bool {
        !self.removed.is_empty() || !self.changes.is_empty()
    }

    /// Changes all headers except the reserved ones and those of the framing.
    pub(crate) fn apply(
        self,
        headers: &mut Headers,
        is_reserved: impl Fn(&str) -> bool,
        ignored: &mut IgnoredParts,
    ) -> Result<(), Failure> {
        let can_change = |name: &str| is_changeable(name) && !is_reserved(name);
        // Processors set or remove the length along with a body, also with an unchanged one.
        let mut note_protected = |name: &str, would_change: bool| {
            let is_lost = would_change && name != CONTENT_LENGTH;
            ignored.add_if(is_lost, Ignored::ProtectedHeader);
        };
        for name in &self.removed {
            if can_change(name) {
                remove_with_aliases(headers, name);
            } else {
                let mut present = headers.iter();
                note_protected(name, present.any(|(other, _)| other.as_str() == name));
            }
        }
        for change in self.changes {
            let name = change.name.as_str();
            if !change.applies(headers.contains_key(&change.name)) {
                continue;
            }
            if can_change(name) {
                if change.action != Action::Append {
                    remove_with_aliases(headers, name);
                }
                headers.append(change.name, change.value);
            } else {
                let old = headers.get(&change.name);
                note_protected(
                    name,
                    old.is_none_or(|old| old.as_bytes() != change.value.as_bytes()),
                );
            }
        }
        let bytes = headers
            .iter()
            .map(|(name, value)| name.as_bytes().len() + value.len());
        (headers.len() <= HEADER_LINES_MAX && bytes.sum::<usize>() <= HEAD_BYTES_MAX)
            .then_some(())
            .ok_or(Failure::TooLarge)
    }
}

/// Decodes a stream in one piece and in pieces of the size that its first byte gives. Panics if the results differ, or if the framing changes.
pub(crate) fn fuzz(bytes: &[u8]) {
    let Some((size, stream)) = bytes.split_first() else {
        return;
    };
    let run = |size: usize| {
        let (mut inbox, mut results) = (Inbox::default(), Vec::new());
        let kinds = [
            Question::RequestHead { has_body: true },
            Question::RequestBody(b"body"),
            Question::ResponseHead { has_body: false },
        ];
        let ignored = &mut IgnoredParts::default();
        let mut pieces = stream.chunks(size.max(1));
        while let Some(kind) = kinds.get(results.len()) {
            let mut headers = Headers::new();
            match inbox.take_answer(*kind, ignored) {
                Ok(None) => match pieces.next() {
                    Some(piece) => inbox.push(piece),
                    None => break,
                },
                Ok(Some(Answer::Immediate(reply))) => {
                    results.push(Ok(reply.response.headers().to_map()));
                }
                Ok(Some(Answer::Continue { mutation, .. })) => {
                    results.push(
                        mutation
                            .apply(&mut headers, |_| false, ignored)
                            .map(|()| headers.to_map()),
                    );
                }
                Err(failure) => results.push(Err(failure)),
            }
        }
        results
    };
    assert!(bytes_beside_bodies(stream) <= stream.len());
    let whole = run(stream.len());
    assert_eq!(whole, run(usize::from(*size)));
    let mut names = whole
        .iter()
        .flatten()
        .flatten()
        .flat_map(http::HeaderMap::keys);
    assert!(names.all(|name| is_changeable(name.as_str())));
}
