//! The desired properties of a Gateway's Service: labels, annotations, addresses and parameters.

use std::collections::BTreeMap;

use api::condition::{Reason, types};
use api::{Kind, ObjectKey, PoolName};
use api_pool::ServiceSettings;
use operator_index::Index;
use operator_objects::spec::{Gateway, GatewayAddress, ObjectRef};

use crate::Settings;
use crate::grants::wrong_kind;
use crate::problem::{Problem, join_by};
use crate::status::Condition;
use crate::tenant::TenantSettings;

/// The desired properties of a Gateway's Service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GatewayInfrastructure {
    /// `metadata.uid` of the Gateway, for owner references.
    pub uid: String,
    /// `spec.infrastructure.labels`.
    pub labels: BTreeMap<String, String>,
    /// `spec.infrastructure.annotations`.
    pub annotations: BTreeMap<String, String>,
    /// `spec.addresses`; empty requests any address.
    pub addresses: Vec<GatewayAddress>,
    /// `data` of the ConfigMap in `spec.infrastructure.parametersRef`. It is valid.
    pub parameters: Option<BTreeMap<String, String>>,
}

/// Reads the desired properties of a Gateway's Service.
///
/// Source: gateway-api v1 `GatewayInfrastructure`, `GatewaySpecAddress`.
///
/// # Errors
/// Why they are invalid.
pub(crate) fn infrastructure(
    view: &Index,
    gateway: &Gateway,
    pool: Option<&PoolName>,
    settings: &Settings,
) -> Result<GatewayInfrastructure, Problem> {
    let parameters = match &gateway.parameters_ref {
        Some(of) => Some(
            parameters(view, gateway, of, pool, settings).map_err(|text| {
                Problem::new(Reason::InvalidParameters, text)
                    .at("spec.infrastructure.parametersRef")
            })?,
        ),
        None => None,
    };
    let other = gateway
        .addresses
        .iter()
        .find(|address| address.kind != "IPAddress");
    if let Some(address) = other {
        let message = format!("type {} is not supported; use IPAddress", address.kind);
        return Err(Problem::new(Reason::UnsupportedAddress, message).at("spec.addresses"));
    }
    if settings.pool.is_none()
        && gateway
            .addresses
            .iter()
            .any(|address| !address.routability.is_empty())
    {
        return Err(Problem::new(
            Reason::UnsupportedAddress,
            "routability requires a cluster; remove it",
        )
        .at("spec.addresses"));
    }
    Ok(GatewayInfrastructure {
        uid: gateway.meta.uid.clone(),
        labels: gateway.infrastructure_labels.clone(),
        annotations: gateway.infrastructure_annotations.clone(),
        addresses: gateway.addresses.clone(),
        parameters,
    })
}

/// Omits the settings that the tenant may not choose. Returns a condition that lists them.
pub(crate) fn restrict(
    view: &Index,
    gateway: &Gateway,
    pool: Option<&PoolName>,
    settings: &Settings,
    requested: &mut GatewayInfrastructure,
) -> Option<Condition> {
    let tenant = TenantSettings::of(view, &view.tenant_of(&gateway.meta.namespace));
    let allowed = tenant.allowed_service()?;
    let mut omitted = allowed.restrict_annotations(&mut requested.annotations);
    if let Some(parameters) = &mut requested.parameters {
        omitted
            .extend(allowed.restrict_parameters(&pool_settings(view, pool, settings), parameters));
    }
    if omitted.is_empty() {
        return None;
    }
    let (omitted, contact) = (
        join_by(", ", omitted.iter().map(String::as_str)),
        tenant.contact(),
    );
    let message = format!(
        "the Service does not get {omitted}; remove it, or ask {contact} to allow it in spec.service of the Tenant"
    );
    Some(Condition::yes(
        types::SETTINGS_OMITTED,
        Reason::NotAllowed,
        message,
        gateway.meta.generation,
    ))
}

/// The ConfigMap with the parameters of a Gateway, even if it does not exist.
pub(crate) fn config_map(gateway: &Gateway) -> Option<ObjectKey> {
    let of = gateway.parameters_ref.as_ref()?;
    (of.kind == Kind::ConfigMap).then(|| Kind::ConfigMap.object(&gateway.meta.namespace, &of.name))
}

fn parameters(
    view: &Index,
    gateway: &Gateway,
    of: &ObjectRef,
    pool: Option<&PoolName>,
    settings: &Settings,
) -> Result<BTreeMap<String, String>, String> {
    let Some(key) = config_map(gateway) else {
        let fix = "refer to a ConfigMap or remove it";
        return Err(wrong_kind(&of.kind, &[Kind::ConfigMap], fix));
    };
    if let Some(rejected) = view.rejected(&key) {
        return Err(format!("{key} is rejected: {}", rejected.message()));
    }
    let Some(map) = view.config_map(&key) else {
        return Err(format!(
            "{key} does not exist; create it or remove the reference"
        ));
    };
    match pool_settings(view, pool, settings).overridden(&map.data) {
        Ok(_) => Ok(map.data.clone()),
        Err(error) => Err(format!("{key}: {error}")),
    }
}

/// The pool's settings, which the parameters of a Gateway override. The status of the pool reports invalid settings, so they
/// are ignored here.
fn pool_settings(view: &Index, pool: Option<&PoolName>, settings: &Settings) -> ServiceSettings {
    let pool = pool.and_then(|pool| crate::pool::pool_object(view, pool, settings));
    let service = pool.and_then(|pool| pool.spec.get("service")).cloned();
    service
        .and_then(|service| serde_json::from_value(service).ok())
        .unwrap_or_default()
}
