//! The question of the console's page Explain. `operator-explain` has the answer.

use serde::Deserialize;
use ts_rs::TS;

use crate::Edit;

/// A request to explain. It is not sent. It has no `Debug`, because its headers can contain credentials.
#[derive(Clone, Deserialize, TS)]
#[ts(optional_fields)]
pub struct ExplainRequest {
    /// The method.
    pub method: String,
    /// Its host and port select the Gateway. Schemes: http (default), https, tcp, tls, udp.
    pub url: String,
    /// `NAME: VALUE`.
    pub headers: Vec<String>,
    /// For rules with a `bodyMatch`.
    pub body: Option<String>,
    /// `NAMESPACE/NAME`, if the URL does not select one. It is required with `edits`.
    pub gateway: Option<String>,
    /// The client's address, for policies with lists of addresses; default: 127.0.0.1.
    pub from: Option<String>,
    /// Drafts that count as saved.
    pub edits: Option<Vec<Edit>>,
}
