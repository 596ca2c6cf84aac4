//! Sends copies of requests to other backends (gateway-api v1 `HTTPRequestMirrorFilter`).
//!
//! ```text
//!   rule filters --> copies for mirrors of the rule
//!        |
//!   filters of the backendRef --> copies for mirrors of the backendRef
//!        |
//!   start: one task for each copy --> one endpoint; its response is discarded
//! ```
//! A copy has the method, target and headers that the request has at its place in this order. So what a backendRef adds for its backend, for
//! example a password, is not sent to mirrors of the rule. Requests that the proxy answers itself are not copied, and neither are upgrades, nor
//! retries and copies of another shard. Clients can make their requests look like these, so a mirror cannot serve as an audit log.
//!
//! A copy never delays the request or changes its result, its log line or its metrics. At each limit, copies are dropped.

mod send;

use std::rc::Rc;

use http::header::{EXPECT, UPGRADE};
use shard_proxy_table::Rule;
use shard_proxy_table::head::request::Parts;

use self::send::{CopiedRequest, run};
use super::Routed;
use super::filter::write_request_target;
use crate::base::cause::Cause;
use crate::base::stats::MirrorResult;
use crate::headers::{head_bytes, is_additional, mark_additional};
use crate::protocol::request_body::RequestBody;
use crate::protocol::request_body::TeeBody;
use crate::state::context::Connection;
use crate::upstream::BackendHandle;

/// Memory that a copy needs for its task and the buffers of its connection, bytes.
const COPY_BYTES: usize = 16 * 1024;

/// The heads of the copies of one request.
#[derive(Default)]
pub(super) struct Copies(Vec<(BackendHandle, Parts)>);

impl Copies {
    /// Copies the head for the mirrors of the rule (`None`), or of one of its backendRefs. Each mirror gets its part of the requests.
    pub(super) fn add(
        &mut self,
        connection: &Connection,
        routed: &Routed,
        of_backend: Option<usize>,
        parts: &Parts,
    ) -> Result<(), Cause> {
        if parts.headers.contains_key(UPGRADE) || is_additional(&parts.headers) {
            return Ok(());
        }
        let mirrors = routed.rule.mirrors().iter();
        for mirror in mirrors.filter(|mirror| mirror.of_backend == of_backend) {
            if !mirror.takes(connection.worker.random()) {
                continue;
            }
            let mut copy = parts.clone();
            write_request_target(&mut copy, &routed.path)?;
            // The client waits for the endpoint of the original.
            copy.headers.remove(EXPECT);
            mark_additional(&mut copy.headers);
            self.0.push((mirror.target.clone(), copy));
        }
        Ok(())
    }

    /// Sends the copies. Returns the body for the original.
    pub(super) fn start(
        self,
        connection: &Connection,
        rule: &Rule<BackendHandle>,
        body: RequestBody,
    ) -> RequestBody {
        if self.0.is_empty() {
            return body;
        }
        let worker = &connection.worker;
        if connection.is_ending() {
            let dropped = self.0.len() as u64;
            worker.stats.mirrored(MirrorResult::Drained, dropped);
            return body;
        }
        let length = body.length();
        let mut body = match body {
            RequestBody::Empty => None,
            body => Some(TeeBody::new(body)),
        };
        for (backend, parts) in self.0 {
            let mut memory = worker.mirror_bytes.part(&rule.route.namespace);
            let permit = backend.copy_permit(&rule.route.namespace);
            let Some(permit) = permit.filter(|_| memory.grow(COPY_BYTES + head_bytes(&parts)))
            else {
                worker.stats.mirrored(MirrorResult::Limited, 1);
                continue;
            };
            let (copied, progress) = match &mut body {
                None => (RequestBody::Empty, None),
                Some(body) => {
                    let waiting = worker.mirror_bytes.part(&rule.route.namespace);
                    let (copied, progress) = body.copy(waiting);
                    let copied = RequestBody::copied(copied, length, &worker.config);
                    (copied, Some(progress))
                }
            };
            let request = CopiedRequest {
                backend,
                parts,
                body: copied,
                progress,
                _permit: permit,
                _memory: memory,
            };
            let run = run(request, Rc::clone(worker), Rc::clone(&connection.socket));
            crate::tenancy::scheduler::spawn(run);
        }
        body.map_or(RequestBody::Empty, |body| RequestBody::Tee(Box::new(body)))
    }
}
