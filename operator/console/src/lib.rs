//! The server of the web console: the page, its JSON API, and the login.
//!
//! ```text
//!   browser --guard: Host, Origin--> login: who? --> access: which namespaces? --> api/views, api/explain --scope--> the leader
//!                                                                              `-> api/editing --> store --> files, or the API server as the user
//! ```
//!
//! **Invariants**
//! - The console has no rights of its own. With a login, it has no credentials at all; each request to the API server has the user's token.
//! - Each request to the operator has the scope of its user, which follows from access reviews that are at most 30 s old.
//! - It holds no object and no session between requests, so its memory does not depend on the size of the cluster.
//! - No token reaches a log or a URL, and no content of a Secret reaches the browser or the operator.
//! - A save never overwrites a version that the user has not seen.
//!
//! It deliberately does not know: how views are computed (`operator-views`), how a request is routed (`operator-explain`).

mod access;
mod api;
mod api_server;
mod config;
mod failure;
mod guard;
mod leader;
mod local_user;
mod login;
mod metrics;
mod page;
mod server;
mod state;
mod store;

pub use config::{Browser, Config, LoginConfig, Objects, OidcConfig, Site};
pub use leader::{AtAddress, AtName, Replicas};
pub use server::Console;
