//! Picks the backend of a rule, and applies the filters of that backend.

use shard_proxy_table::Rule;
use shard_proxy_table::head::Response;
use shard_proxy_table::head::request::Parts;

use super::filter::{filter, write_request_target};
use super::mirror::Copies;
use super::route::Routed;
use super::send::hash;
use super::session::{self, Session};
use crate::base::cause::Cause;
use crate::request::response_body::ResponseBody;
use crate::state::context::Connection;
use crate::upstream::{BackendHandle, choose_backend};

/// The position of a backend in its rule, `None` if all weights are 0, and the session of the request.
pub(super) type Choice = (Option<usize>, Option<Box<Session>>);

/// Chooses the backend of a rule with persistent sessions.
pub(super) fn choose(connection: &Connection, rule: &Rule<BackendHandle>, parts: &Parts) -> Choice {
    match (rule.extensions(), by_weight(connection, rule, parts)) {
        (Some(extensions), Some(by_weight)) => {
            let (index, session) =
                session::resume_or_begin(rule, extensions, by_weight, &parts.headers);
            (Some(index), session)
        }
        (_, index) => (index, None),
    }
}

#[inline]
fn by_weight(connection: &Connection, rule: &Rule<BackendHandle>, parts: &Parts) -> Option<usize> {
    if let [only] = &*rule.backends {
        return (only.weight > 0).then_some(0);
    }
    let all = || {
        rule.backends
            .iter()
            .map(|backend| (backend.target.as_ref(), backend.weight.into()))
    };
    choose_backend(&rule.route, all, connection.worker.random(), |key| {
        hash(key, connection, parts)
    })
}

pub(super) enum Picked {
    /// Position in the rule, what mirrors get, and the session.
    Backend(usize, Option<Box<Copies>>, Option<Box<Session>>),
    Answer(Response<ResponseBody>),
}

/// Picks a backend by weight unless there is a `choice`, applies its filters, and writes the request target for it.
#[inline]
pub(super) fn pick(
    connection: &Connection,
    routed: &mut Routed,
    choice: Option<Choice>,
    host: &str,
    parts: &mut Parts,
) -> Result<Picked, Cause> {
    let rule = &*routed.rule;
    let (index, session) = choice.unwrap_or_else(|| (by_weight(connection, rule, parts), None));
    let mut copies = (!rule.mirrors().is_empty()).then(Box::<Copies>::default);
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
