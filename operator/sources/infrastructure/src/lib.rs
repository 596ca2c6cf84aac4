//! Manages the Kubernetes objects of an installation: a Service with its own address and EndpointSlices for each Gateway, and the
//! StatefulSet of the shards.
//!
//! ```text
//!   DesiredService of each Gateway --+
//!   pods of the shards --------------+--> service, endpoint_slices (pure) -- differences --> API server
//!   existing Services and slices ----+                                  `-- addresses, problems --> ObservedService
//!
//!   ShardPool, shards in use --> stateful_set (pure) -- differences --> API server
//! ```
//!
//! **Invariants**
//! - Only the leader writes. Every replica watches, so that a new leader knows the existing objects.
//! - Nothing is written before every watch has completed a list. Otherwise, a replica that has just started would remove endpoints.
//! - A Service or EndpointSlice that Shardway did not create is never changed, whatever its name.
//! - A Service is deleted only after a quorum read of its Gateway, or to replace it when an immutable field changes.
//! - A pod is added to the slices of a Gateway only after it has acknowledged the Gateway.
//! - The slices of a Gateway follow its existing Service and the pods, whatever happens to a write of the Service.
//! - What admission makes of an object is the desired state until our input changes.
//! - A write that keeps failing is in the status of its Gateway, or else in that of the ShardPool.
//! - A pool's `allowedClients` is enforced, or its status says why not. An invalid or refused list admits no client.
//! - A shard that serves a Gateway is not deleted, and no update replaces a working shard while another one is down.
//!
//! This crate deliberately does not know routes, Raft, or why a shard serves a Gateway.

mod address;
mod backend_services;
mod class_finalizers;
mod clients;
mod cluster_state;
mod desired;
mod difference;
mod failures;
mod kept_service;
mod labels;
mod metrics;
mod name;
mod observed;
mod pool;
mod port_list;
mod queue;
mod requests;
mod routability;
pub mod samples;
mod service;
mod service_controller;
mod shards;
mod shared_failures;
mod slices;
mod store;
mod tasks;
mod watch;
mod workloads;

pub use api_pool::ServiceSettings;
pub use backend_services::{BackendService, BackendServices};
pub use class_finalizers::ClassFinalizers;
pub use clients::invalid_client;
pub use cluster_state::Served;
pub use desired::{DesiredService, RequestedAddress};
pub use failures::FailedWrite;
pub use observed::{AddressKind, ObservedService, Problem, StatusAddress};
pub use pool::{OwnWrites, PodSettings, PoolController, PoolSpec, Protections};
pub use routability::service_type;
pub use service_controller::ServiceController;
pub use shards::ShardPods;
pub use workloads::WorkloadScaler;

#[cfg(test)]
mod tests;
