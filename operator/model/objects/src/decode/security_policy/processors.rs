//! The field `processors`.

use api::{RouteKind, problem};
use api_pool::processor as crd;
use api_snapshot::config::{
    BUFFERED_BYTES_MAX, NameValue, PolicyField, ProcessedBody, Processor, ProcessorMode,
};

use super::{Decoder, Result};
use crate::decode::policy::{duplicate, duration};

/// Each call has a copy of the metadata.
const METADATA_BYTES_MAX: usize = 4096;

impl Decoder<'_> {
    pub(super) fn processors(&mut self, specs: Vec<crd::Processor>) -> Result {
        if let Some(name) = duplicate(specs.iter().map(|spec| &spec.name)) {
            return Err(problem!(
                "spec.processors",
                "two have the name {name}; rename one"
            ));
        }
        let specs = specs.into_iter().enumerate();
        specs
            .map(|(at, spec)| self.processor(&format!("processors[{at}]"), spec))
            .collect::<Result<_>>()
            .map(PolicyField::Processors)
    }

    fn processor(&mut self, at: &str, spec: crd::Processor) -> Result<Processor> {
        let metadata = spec.metadata.iter();
        let bytes: usize = metadata.map(|(name, value)| name.len() + value.len()).sum();
        if bytes > METADATA_BYTES_MAX {
            return Err(problem!(
                "spec.{at}.metadata",
                "it has {bytes} bytes; the maximum is {METADATA_BYTES_MAX}: move the settings to the processor"
            ));
        }
        let metadata = spec.metadata.into_iter();
        let timeout = spec.timeout.as_deref().unwrap_or("1s");
        Ok(Processor {
            name: spec.name,
            target: self.backend(at, spec.backend_ref, RouteKind::GrpcRoute),
            body: spec.body.map(|spec| body(at, &spec)).transpose()?,
            gets_response_headers: spec.response_headers.unwrap_or_default(),
            mode: match (spec.mode.as_deref(), spec.on_failure.as_deref()) {
                (Some("Observe"), _) => ProcessorMode::Observes,
                (_, Some("Allow")) => ProcessorMode::FailsOpen,
                _ => ProcessorMode::FailsClosed,
            },
            timeout_ms: duration(&format!("{at}.timeout"), timeout, ["10ms", "1m"])?,
            metadata: Vec::from_iter(metadata.map(|(name, value)| NameValue { name, value })),
        })
    }
}

fn body(at: &str, spec: &crd::ProcessorBody) -> Result<ProcessedBody> {
    let bytes = u32::try_from(spec.max_size.bytes())
        .ok()
        .filter(|bytes| (1..=BUFFERED_BYTES_MAX).contains(bytes))
        .ok_or_else(|| problem!("spec.{at}.body.maxSize", "use 1 to 1Mi"))?;
    Ok(match spec.on_larger.as_deref() {
        Some("Prefix") => ProcessedBody::Prefix(bytes),
        _ => ProcessedBody::Whole(bytes),
    })
}
