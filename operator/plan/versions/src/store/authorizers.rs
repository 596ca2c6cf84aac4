//! The rule for the headers of HTTP authorizers, as it applies to the objects of this installation.

use api::{GatewayKey, Kind, ListenerSetKey, ObjectKey, RouteKey};
use api_pool::ExternalAuthHeaders;
use api_snapshot::{Level, RoutingSnapshot};
use operator_neighbourhood::Model;

pub(crate) fn object_above(model: &Model, level: Level) -> Option<&ObjectKey> {
    if level >= Level::LISTED_HEADERS
        || model.index.external_auth_headers() != ExternalAuthHeaders::Listed
    {
        return None;
    }
    let mut objects = model.index.with_http_authorizer();
    objects.find(|object| is_of_installation(model, object))
}

pub(crate) fn relying_on_old_default(model: &Model) -> impl Iterator<Item = &ObjectKey> {
    let objects = model.index.relying_on_old_auth_headers();
    objects.filter(|object| is_of_installation(model, object))
}

/// The default of an installation depends on the release that has begun its state.
pub(super) fn default_of(committed: &RoutingSnapshot) -> ExternalAuthHeaders {
    if committed.first_level() >= Some(Level::LISTED_HEADERS) {
        ExternalAuthHeaders::Listed
    } else {
        ExternalAuthHeaders::AllByDefault
    }
}

/// Whether a route, a ListenerSet or a Gateway belongs to a class of this controller.
fn is_of_installation(model: &Model, object: &ObjectKey) -> bool {
    let (translation, namespace, name) = (&model.translation, &object.namespace, &object.name);
    if let Some(route) = RouteKey::of(object) {
        let status = translation.route_status(&route);
        status.is_some_and(|status| !status.parents.is_empty())
    } else if Kind::of(object) == Some(Kind::ListenerSet) {
        let set = ListenerSetKey::new(namespace, name);
        translation.listener_set_status(&set).is_some()
    } else {
        let gateway = GatewayKey::new(namespace, name);
        translation.gateway_status(&gateway).is_some()
    }
}
