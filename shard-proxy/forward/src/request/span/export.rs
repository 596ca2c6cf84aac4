//! Exports spans in batches. Each worker has at most one export in progress for each tracer.

use std::future::poll_fn;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_snapshot::config::NameValue;
use api_telemetry::otlp::{
    EXPORT_SPANS_PATH, ServerSpan, SpansResponse, encode_spans, with_retries,
};
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use http::header::{CONTENT_TYPE, TE};
use http::{HeaderName, HeaderValue, Request, Version};

use crate::protocol::grpc;
use crate::protocol::request_body::RequestBody;
use crate::state::context::{Connection, Worker};
use crate::state::tracer::{Exporter, Pushed, Tracer};
use crate::upstream::{BackendHandle, EndpointResponse, Reuse};

/// Time in which spans gather for one export.
const GATHER: Duration = Duration::from_millis(200);
/// Time for one export to a tenant's collector, with its retries.
const TENANT_TIMEOUT: Duration = Duration::from_secs(10);
/// Frames of a collector's response that are read, and bytes that are kept.
const RESPONSE_FRAMES_MAX: usize = 16;
const RESPONSE_BYTES_MAX: usize = 16 * 1024;

static STATUS_DETAILS: HeaderName = HeaderName::from_static("grpc-status-details-bin");

pub(super) fn queue(connection: &Connection, tracer: Arc<Tracer>, span: ServerSpan) {
    let worker = &connection.worker;
    match worker
        .spans
        .push(&tracer, &connection.queue.tenant.id.to_string(), span)
    {
        Pushed::Queued => {}
        Pushed::Dropped => count_dropped(worker, &tracer, 1),
        Pushed::First => {
            // Exports to a tenant's collector use that tenant's share of the CPU.
            let is_shared = matches!(tracer.exporter, Exporter::Platform(_));
            let task = run(Rc::clone(worker), tracer);
            if is_shared {
                tokio::task::spawn_local(task);
            } else {
                tokio::task::spawn_local(Rc::clone(&connection.queue).schedule(task));
            }
        }
    }
}

async fn run(worker: Rc<Worker>, tracer: Arc<Tracer>) {
    tokio::time::sleep(GATHER).await;
    while let Some((batch, has_more)) = worker.spans.take(&tracer) {
        let count = batch.len() as u64;
        let (spans, _memory): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let lost = match &tracer.exporter {
            Exporter::Platform(collector) => Box::pin(collector.export_spans(spans)).await,
            Exporter::Tenant {
                collector,
                service_name,
                retries,
                ..
            } => {
                let message = Bytes::from(encode_spans(service_name, spans));
                let export = || {
                    call(
                        &worker,
                        collector,
                        &tracer.settings.headers,
                        message.clone(),
                    )
                };
                let pause_min = |response: &Option<SpansResponse>| {
                    response
                        .as_ref()
                        .map_or(Some(Duration::ZERO), SpansResponse::pause_min)
                };
                let attempts = Box::pin(with_retries(export, pause_min, TENANT_TIMEOUT, retries));
                let response = attempts.await.flatten();
                let grpc_status = response.as_ref().map(|response| response.grpc_status);
                tracing::debug!(backend = %collector.key(), grpc_status, count, "spans sent");
                response.map_or(count, |response| response.lost(count))
            }
        };
        count_dropped(&worker, &tracer, lost);
        if !has_more {
            tokio::time::sleep(GATHER).await;
        }
    }
}

/// Calls the collector of a tenant. Returns `None` without a status of gRPC.
async fn call(
    worker: &Worker,
    collector: &BackendHandle,
    headers: &[NameValue],
    message: Bytes,
) -> Option<SpansResponse> {
    let key = collector.key();
    let request = Request::post(format!(
        "http://{}.{}.svc:{}{EXPORT_SPANS_PATH}",
        key.name, key.namespace, key.port
    ))
    .version(Version::HTTP_2)
    .header(CONTENT_TYPE, "application/grpc")
    .header(TE, "trailers");
    let request = headers.iter().fold(request, |request, header| {
        request.header(&header.name, &header.value)
    });
    let (parts, mut body) = request
        .body(Some(RequestBody::Full(message)))
        .ok()?
        .into_parts();
    let (reuse, on_interim) = (Reuse::Safe, drop);
    let endpoint = collector.choose(worker.random(), &[])?;
    let EndpointResponse { head, mut body } = worker
        .pools
        .send(endpoint, &parts.into(), &mut body, reuse, None, on_interim)
        .await
        .ok()?;
    if let Some(status) = grpc::status(&head.headers) {
        let details = head.headers.get(&STATUS_DETAILS);
        return Some(response(
            status,
            details.as_ref().map(|value| value.as_bytes()),
            Vec::new(),
        ));
    }
    let mut start = Vec::new();
    for _ in 0..RESPONSE_FRAMES_MAX {
        let frame = poll_fn(|cx| body.poll_frame(cx)).await?.ok()?;
        if let Some(data) = frame.data_ref() {
            start.extend(data.iter().take(RESPONSE_BYTES_MAX - start.len()));
        } else if let Some(trailers) = frame.trailers_ref() {
            let details = trailers.get(&STATUS_DETAILS).map(HeaderValue::as_bytes);
            return Some(response(
                grpc::status_of_trailers(trailers)?,
                details,
                start,
            ));
        }
    }
    None
}

fn response(grpc_status: u8, details: Option<&[u8]>, body: Vec<u8>) -> SpansResponse {
    // gRPC permits base64 with and without padding.
    let unpadded = details.and_then(|details| details.split(|byte| *byte == b'=').next());
    SpansResponse {
        grpc_status,
        details: STANDARD_NO_PAD
            .decode(unpadded.unwrap_or_default())
            .unwrap_or_default(),
        body,
    }
}

fn count_dropped(worker: &Worker, tracer: &Tracer, count: u64) {
    let counter = match &tracer.exporter {
        Exporter::Platform(_) => &worker.stats.platform_spans_dropped,
        Exporter::Tenant { dropped, .. } => dropped,
    };
    counter.fetch_add(count, Relaxed);
}
