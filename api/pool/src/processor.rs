//! The field `processors` of a SecurityPolicy.

use std::collections::BTreeMap;

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

use crate::Size;
use crate::policy::BackendRef;
use crate::schema::DURATION;

/// A gRPC service with the protocol ext_proc of Envoy. It can answer a request itself, or change headers.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Processor {
    /// Unique in this policy. Logs and `shardway explain` show it.
    #[schemars(length(max = 63), pattern("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub name: String,
    /// The service.
    pub backend_ref: BackendRef,
    /// Sends the body of a request. Default: only its headers. The gRPC calls of a GRPCRoute always send only their headers.
    pub body: Option<ProcessorBody>,
    /// Whether the processor also gets the status and the headers of the response.
    pub response_headers: Option<bool>,
    /// Enforce (default), or Observe: the processor gets a copy, and the shard counts its refusals. Each request passes unchanged, without waiting.
    #[schemars(extend("enum" = ["Enforce", "Observe"]))]
    pub mode: Option<String>,
    /// Time for each answer; default: 1s, from 10ms to 1m.
    #[schemars(pattern(DURATION))]
    pub timeout: Option<String>,
    /// While the processor fails: Deny (default) or Allow.
    #[schemars(extend("enum" = ["Deny", "Allow"]))]
    pub on_failure: Option<String>,
    /// Settings that the processor gets with each request, in the filter metadata shardway.dev/policy. At most 4 KiB.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub metadata: BTreeMap<String, String>,
}

/// The body for a processor.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProcessorBody {
    /// At most 1Mi.
    pub max_size: Size,
    /// For a larger body: Refuse (default) answers 413. With Prefix, the processor gets maxSize bytes, and the rest passes without a check.
    #[schemars(extend("enum" = ["Refuse", "Prefix"]))]
    pub on_larger: Option<String>,
}
