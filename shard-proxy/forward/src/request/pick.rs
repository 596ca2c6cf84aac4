//! Applies the remaining filters of a rule, and picks its backend.

use http::Response;
use http::request::Parts;

use super::filter::{filter, write_request_target};
use super::mirror::Copies;
use super::route::Routed;
use super::session::{self, Session};
use crate::cause::Cause;
use crate::context::Connection;
use crate::response_body::ResponseBody;

pub(super) enum Picked {
    /// Position in the rule, what mirrors get, and the session.
    Backend(usize, Option<Box<Copies>>, Option<Box<Session>>),
    Answer(Response<ResponseBody>),
}

/// Applies filters, picks a backend, and writes the request target for it.
#[inline]
pub(super) fn pick(
    connection: &Connection,
    routed: &mut Routed,
    host: &str,
    parts: &mut Parts,
) -> Result<Picked, Cause> {
    let rule = &*routed.rule;
    let (mut index, mut session) = (rule.pick_index(connection.worker.random()), None);
    // Before the filters, which can remove the token.
    if let (Some(extensions), Some(index)) = (&rule.extensions, &mut index) {
        (*index, session) = session::resume_or_begin(rule, extensions, *index, &parts.headers);
    }

    if let Some(response) = filter(
        connection,
        &rule.filters[routed.applied_filters..],
        &mut routed.path,
        host,
        parts,
    )? {
        return Ok(Picked::Answer(response));
    }
    let mut copies = (!rule.mirrors.is_empty()).then(Box::<Copies>::default);
    if let Some(copies) = &mut copies {
        copies.add(connection, routed, None, parts)?;
    }
    let index = index.ok_or(Cause::NoBackend)?;
    let backend = &rule.backends[index];
    if backend.target.is_none() {
        return Err(Cause::InvalidBackend);
    }
    let filters = &backend.filters;
    if let Some(response) = filter(connection, filters, &mut routed.path, host, parts)? {
        return Ok(Picked::Answer(response));
    }
    if let Some(copies) = &mut copies {
        copies.add(connection, routed, Some(index), parts)?;
    }
    write_request_target(parts, &routed.path)?;
    Ok(Picked::Backend(index, copies, session))
}
