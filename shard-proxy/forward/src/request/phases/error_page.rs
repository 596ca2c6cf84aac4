//! Replaces an error by the page of a backend. If that backend fails too, the error stays as it is.

use std::time::Duration;

use bytes::Bytes;
use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, EXPIRES, LOCATION};
use shard_proxy_table::head::Response;
use shard_proxy_table::step::{ResponseHead, forget_body};

use super::call::{CALL_BYTES, Call};
use crate::base::policy_events::Event;
use crate::request::record::RequestRecord;
use crate::request::response_body::ResponseBody;

const TIMEOUT: Duration = Duration::from_secs(5);
const PAGE_BYTES_MAX: usize = 1024 * 1024;

pub(super) async fn replace(
    response: &mut Response<ResponseBody>,
    record: &mut RequestRecord,
    head_only: bool,
) {
    let Some(page) = fetch(response.status(), record).await else {
        return;
    };
    if let Some(hooks) = &mut record.hooks {
        hooks.skip_pages();
    }
    let (page, body) = page.into_parts();
    let mut head = ResponseHead::new(page.status, response.headers_mut(), false);
    forget_body(&mut head);
    for name in [
        CONTENT_TYPE,
        CONTENT_ENCODING,
        CACHE_CONTROL,
        EXPIRES,
        LOCATION,
    ] {
        head.remove(&name);
        for value in page.headers.get_all(&name) {
            head.append(name.clone(), value.to_owned());
        }
    }
    *response.status_mut() = page.status;
    *response.body_mut() = match head_only || body.is_empty() {
        true => ResponseBody::empty(),
        false => ResponseBody::full(body),
    };
}

async fn fetch(status: StatusCode, record: &RequestRecord) -> Option<Response<Bytes>> {
    let hooks = record.hooks.as_ref().filter(|_| !record.is_grpc)?;
    let (backend, request) = hooks.page_call(status, record.is_own_error())?;
    let (worker, namespace) = (&record.connection.worker, record.connection.quota_owner());
    let mut memory = record
        .connection
        .part_of(&worker.authorizer_bytes, namespace);
    let call = Call {
        worker,
        backend,
        namespace,
        timeout: TIMEOUT,
        may_queue: true,
        hash: &|_| None,
    };
    if memory.grow(CALL_BYTES)
        && let Ok((page, _)) = call.run(request, memory, PAGE_BYTES_MAX).await
        && !page.status().is_informational()
    {
        return Some(page);
    }
    worker.policies.events.count(Event::ErrorPageFailed);
    None
}
