//! Exports the access log. The attributes of a record are the fields of a JSON line.

use std::error::Error;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceRequest;
use opentelemetry_proto::tonic::collector::logs::v1::logs_service_client::LogsServiceClient;
use opentelemetry_proto::tonic::logs::v1::{LogRecord, ResourceLogs, ScopeLogs, SeverityNumber};
use tokio::sync::mpsc;
use tracing::Event;
use tracing::field::{Field, Visit};

use super::{Collector, number, scope, text, unix_nanos};
use crate::Chain;
use crate::trace::TraceId;

/// Records that wait, about 2 KiB each. Further ones are dropped and counted.
const RECORDS_MAX: usize = 8192;
/// Records in one export. Collectors accept 4 MiB by default.
const BATCH_MAX: usize = 512;
/// Longer texts are cut, so that one client cannot make an export too large.
const VALUE_BYTES_MAX: usize = 1024;
/// Pause after an export that was not full.
const GATHER: Duration = Duration::from_millis(50);

pub(crate) struct LogExporter {
    queue: mpsc::Sender<LogRecord>,
    collector: Arc<Collector>,
}

impl LogExporter {
    /// Starts its task in the current runtime.
    pub(crate) fn start(collector: Arc<Collector>) -> Self {
        let (queue, records) = mpsc::channel(RECORDS_MAX);
        crate::task::spawn("OTLP logs", export(Arc::clone(&collector), records));
        Self { queue, collector }
    }

    pub(crate) fn push(&self, event: &Event<'_>) {
        let Ok(place) = self.queue.try_reserve() else {
            self.collector.dropped.fetch_add(1, Relaxed);
            return;
        };
        let now = unix_nanos();
        let mut fields = Fields(LogRecord {
            time_unix_nano: now,
            observed_time_unix_nano: now,
            severity_number: SeverityNumber::Info.into(),
            event_name: "shardway.access".into(),
            ..LogRecord::default()
        });
        event.record(&mut fields);
        place.send(fields.0);
    }
}

async fn export(collector: Arc<Collector>, mut records: mpsc::Receiver<LogRecord>) {
    let client = LogsServiceClient::new(collector.channel.clone());
    let mut batch = Vec::new();
    while let count @ 1.. = records.recv_many(&mut batch, BATCH_MAX).await {
        let logs = ScopeLogs {
            scope: Some(scope()),
            log_records: std::mem::take(&mut batch),
            ..ScopeLogs::default()
        };
        let resource_logs = vec![ResourceLogs {
            resource: Some(collector.resource.clone()),
            scope_logs: vec![logs],
            ..ResourceLogs::default()
        }];
        let export = || async {
            let response = client
                .clone()
                .export(collector.request(ExportLogsServiceRequest {
                    resource_logs: resource_logs.clone(),
                }))
                .await?;
            Ok(response
                .into_inner()
                .partial_success
                .map_or(0, |partial| partial.rejected_log_records))
        };
        collector.complete(count, export).await;
        if count < BATCH_MAX {
            tokio::time::sleep(GATHER).await;
        }
    }
}

struct Fields(LogRecord);

impl Visit for Fields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.0.attributes.push(number(field.name(), value));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "message" => self.0.body = text("", value).value,
            "trace_id" => {
                self.0.trace_id = TraceId::from_hex(value)
                    .map(|id| id.to_bytes().into())
                    .unwrap_or_default();
            }
            name => self.0.attributes.push(text(
                name,
                &value[..value.floor_char_boundary(VALUE_BYTES_MAX)],
            )),
        }
    }

    fn record_error(&mut self, field: &Field, value: &(dyn Error + 'static)) {
        self.record_str(field, &Chain(value).to_string());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}
