//! The rule of Gateway API v1.7.1 for `allowedResponseHeaders`, in each place of the filter.

use api::{GatewayKey, Kind};
use api_pool::ExternalAuthHeaders::{self, AllByDefault, Listed};
use api_snapshot::config::Filter;
use api_snapshot::{GatewayEntry, Level};
use operator_translate::{Settings, Translation};

use crate::common::golden::Loaded;

const OBJECTS: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: x}, spec: {controllerName: shardway.dev/gateway-controller}}
---
{apiVersion: v1, kind: Service, metadata: {namespace: a, name: app}, spec: {ports: [{port: 80}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, metadata: {namespace: a, name: web}, spec: {gatewayClassName: x,
  allowedListeners: {namespaces: {from: Same}}, listeners: [{name: plain, port: 80, protocol: HTTP}, {name: own, port: 81, protocol: HTTP, filters: {requests: FILTERS}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {namespace: a, name: web}, spec: {parentRef: {name: web},
  listeners: [{name: added, port: 82, protocol: HTTP, filters: {requests: FILTERS}}]}}
---
{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {namespace: a, name: web},
  spec: {parentRefs: [{name: web, sectionName: plain}], rules: [{filters: FILTERS, backendRefs: [{name: app, port: 80}]}]}}";
const FILTERS: &str = "[{type: ExternalAuth, externalAuth: {protocol: HTTP, backendRef: {name: app, port: 80}, http: {allowedResponseHeaders: [NAMES]}}}]";
const KINDS: [Kind; 3] = [Kind::Gateway, Kind::ListenerSet, Kind::HttpRoute];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Served {
    OldRule,
    NewRule,
    Refused,
}

struct Site {
    loaded: Loaded,
    translation: Translation,
}

impl Site {
    fn new(names: &str, default: ExternalAuthHeaders, level: u32) -> Self {
        let mut site = Self {
            loaded: Loaded::default(),
            translation: Translation::with(Settings::default()),
        };
        site.loaded.index.set_level(Level(level));
        site.loaded.index.set_default_auth_headers(default);
        site.apply(&OBJECTS.replace("FILTERS", &FILTERS.replace("NAMES", names)));
        site
    }

    fn apply(&mut self, text: &str) {
        self.loaded.apply(text);
        let dirty = std::mem::take(&mut self.loaded.dirty);
        self.translation.update(&self.loaded.index, dirty);
    }

    /// The filters of the two listeners and of the rule.
    fn served(&self) -> Vec<Served> {
        let entries = self.translation.entries(&GatewayKey::new("a", "web"));
        let filters = entries.into_values().flat_map(|entry| match entry {
            GatewayEntry::Listener(listener) => listener.filters,
            GatewayEntry::Rule(rule) => rule.filters,
            _ => Vec::new(),
        });
        let served = filters.map(|filter| match filter {
            Filter::ExternalAuth(auth) if auth.copies_only_listed => Served::NewRule,
            Filter::ExternalAuth(_) => Served::OldRule,
            Filter::Fail(500) => Served::Refused,
            other => panic!("{other:?}"),
        });
        served.collect()
    }

    #[track_caller]
    fn assert_refused(&self, message: &str) {
        assert_eq!(self.served(), [Served::Refused; 3], "{message}");
        for kind in KINDS {
            let status = format!("{:?}", self.translation.status(&kind.object("a", "web")));
            assert!(status.contains(message), "{status}");
        }
    }
}

#[test]
fn control_headers_and_invalid_names_are_refused() {
    let names = "Content-Length Transfer-Encoding TE Connection Keep-Alive Upgrade Proxy-Connection Trailer \
                 HTTP2-Settings Expect Host Authority :authority Proxy-Authenticate Proxy-Authorization :path a(b";
    for name in names.split(' ') {
        Site::new(&format!("X-User, '{name}'"), Listed, 5)
            .assert_refused(&format!("{} is a control header", name.to_lowercase()));
    }
}

#[test]
fn below_level_5_only_a_filter_with_a_list_is_served() {
    Site::new("", Listed, 4).assert_refused("needs format level 5");
    assert_eq!(
        Site::new("X-User", Listed, 4).served(),
        [Served::OldRule; 3]
    );
}

#[test]
fn the_old_default_stays_until_the_pool_ends_it() {
    let pool = |value: &str| {
        format!(
            "{{apiVersion: shardway.dev/v1alpha1, kind: ShardPool, metadata: {{name: default}}, spec: {{externalAuthHeaders: {value}}}}}"
        )
    };
    for (names, relying, afterwards) in [
        ("", 3, Served::NewRule),
        ("X-User", 0, Served::NewRule),
        ("X-User, Host", 3, Served::Refused),
    ] {
        let mut site = Site::new(names, AllByDefault, 5);
        assert_eq!(site.served(), [Served::OldRule; 3], "{names}");
        let index = &site.loaded.index;
        assert_eq!(index.relying_on_old_auth_headers().count(), relying);
        site.apply(&pool("Listed"));
        assert_eq!(site.served(), [afterwards; 3], "{names}");
        site.apply(&pool("AllByDefault"));
        assert_eq!(site.served(), [Served::OldRule; 3], "{names}");
    }
}
