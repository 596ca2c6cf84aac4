//! What unsaved objects would change. The operator's admin endpoint returns it in CBOR; it is never committed.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, GatewayKey, ObjectKey, RouteKey};
use minicbor::{Decode, Encode};

use crate::facts::Backend;
use crate::view::ActiveGateway;

/// The translation of some drafts.
#[derive(Debug, Default, Encode, Decode)]
pub struct Draft {
    /// The Gateways whose entries would change.
    #[n(0)]
    pub gateways: BTreeMap<GatewayKey, DraftGateway>,
    /// The backends of the drafted routes.
    #[n(1)]
    pub backends: BTreeMap<BackendKey, Backend>,
    /// Drafts that the operator would reject, with the reason.
    #[n(2)]
    pub rejected: Vec<(ObjectKey, String)>,
    /// The problems that the statuses of the other drafts would report.
    #[n(3)]
    pub problems: Vec<(ObjectKey, String)>,
    /// Whether the drafts affect more objects than were translated.
    #[n(4)]
    pub is_partial: bool,
    /// `rejected` as objects, fields and texts. An operator of 0.2.0 does not send it.
    #[n(5)]
    pub errors: Option<Vec<(ObjectKey, String, String)>>,
}

/// The entries of a Gateway that matter for the changed hosts.
#[derive(Debug, Encode, Decode)]
pub struct DraftGateway {
    /// `None` if it is not served.
    #[n(0)]
    pub before: Option<ActiveGateway>,
    /// `None` if it would not be served.
    #[n(1)]
    pub after: Option<ActiveGateway>,
    /// The routes whose rules would change.
    #[n(2)]
    pub routes: BTreeSet<RouteKey>,
}
