//! The JSON of the operator's admin API and of the console, as types. [pure]
//!
//! ```text
//!   operator --these types--> shardway (CLI)
//!            `--------------> console --these types, as TypeScript--> browser
//! ```
//!
//! **Invariants**
//! - A released field keeps its name and its meaning. A field that an older operator lacks has a default.
//! - A list is a [`Page`] of at most [`ListQuery::LIMIT_MAX`] items.
//! - A view with a [`Scope`] contains no name and no count from another namespace, unless an object inside the scope names it.
//!
//! It deliberately does not know: HTTP, how a view is computed, who may see it.

mod cause;
mod change;
mod choices;
mod edit;
mod error;
mod explain;
mod gateway;
mod health;
mod incident;
pub mod installation;
mod inventory;
pub mod migration;
mod object;
pub mod overview;
mod page;
pub mod plan;
mod pool;
mod responses;
pub mod rollout;
mod route;
mod scope;
mod session;
mod tenant;
mod traffic;
pub mod version;

pub use cause::{ProblemCause, Runbook};
pub use change::{Action, Change, ChangedObject};
pub use choices::{Choices, ParentChoice, ServiceChoice};
pub use edit::{
    Conflict, Document, Edit, Edits, FieldError, HostChange, Manager, NewSecret, Password, Preview,
    Saved, SavedObject, SecretContent,
};
pub use error::{Error, ErrorCode};
pub use explain::ExplainRequest;
pub use gateway::{BackendNode, Certificate, GatewayDetail, GatewayRow, Listener, RouteNode};
pub use health::{Health, Hold, ObjectProblem, Rollout, State};
pub use incident::Incident;
pub use inventory::{CertificateRow, PolicyRow, ServiceRow, UsedBy};
pub use object::ObjectRef;
pub use page::{ListQuery, Page, SortKey};
pub use plan::ShadowedMatch;
pub use pool::{Pool, Replica, ShardRow, ShardState};
pub use responses::{
    BackendResponses, EjectedEndpoint, FailedRequest, Finding, Latency, ListenerResponses,
    Response, ResponseCount, Responses,
};
pub use route::{EffectiveField, ExampleRequest, RouteBackend, RouteDetail, RouteRow, RouteRule};
pub use scope::Scope;
pub use session::{LoginOptions, Mode, Session, TokenLogin};
pub use tenant::{Quota, TenantRow};
pub use traffic::{Budget, Rates, Sample};
