//! Maps names below `localhost` to listeners. [pure]
//!
//! | hostname of the route | name in the browser | `Host` for the Gateway |
//! |---|---|---|
//! | `shop.localhost` | the same | the same |
//! | `shop.example.com` | `shop.example.com.localhost` | `shop.example.com` |
//! | none | `GATEWAY.NAMESPACE.localhost` | the same |

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::net::SocketAddr;

use api::condition::Reason;
use api::{GatewayKey, Kind, ObjectKey};
use http::Uri;
use operator_translate::hostname::covers;
use serde_json::Value;

use crate::objects::{conditions, list};
use crate::up::targets::FolderState;

const SUFFIX: &str = ".localhost";

/// A hostname on a listener.
#[derive(Debug, Clone)]
pub(super) struct Site {
    route: ObjectKey,
    pub(super) gateway: GatewayKey,
    /// It can begin with a wildcard.
    hostname: String,
    pub(super) address: SocketAddr,
    pub(super) is_tls: bool,
}

#[derive(Debug)]
pub(super) struct Sites {
    /// In the order of precedence.
    sites: Vec<Site>,
    port: u16,
}

impl Sites {
    /// `port` is the one for browsers.
    pub(super) fn empty(port: u16) -> Self {
        Self::sorted(Vec::new(), port)
    }

    /// The sites of the folder now. A route with an invalid manifest keeps its sites, because its last valid version is served.
    pub(super) fn updated(&self, served: &FolderState) -> Self {
        let sites = served
            .targets(Kind::HttpRoute)
            .chain(served.ingress_targets())
            .map(|target| Site {
                route: target.route.key(),
                gateway: GatewayKey::new(&target.gateway.namespace, &target.gateway.name),
                hostname: match target.hostname {
                    "*" => format!(
                        "{}.{}{SUFFIX}",
                        target.gateway.name, target.gateway.namespace
                    ),
                    hostname => hostname.to_owned(),
                },
                address: target.address,
                is_tls: target.is_tls(),
            });
        let mut sites: Vec<Site> = sites.collect();
        let current = BTreeSet::from_iter(sites.iter().map(|site| site.route.clone()));
        let is_kept = |site: &&Site| {
            let status = served.status(&site.route);
            !current.contains(&site.route) && !status.is_null() && !is_detached(status)
        };
        sites.extend(self.sites.iter().filter(is_kept).cloned());
        Self::sorted(sites, self.port)
    }

    /// HTTPS comes first, because the HTTP listener of the same host often only redirects to it.
    fn sorted(mut sites: Vec<Site>, port: u16) -> Self {
        sites.sort_by_key(|site| {
            (
                site.hostname
                    .strip_prefix('*')
                    .map(|suffix| Reverse(suffix.len())),
                !site.is_tls,
            )
        });
        Self { sites, port }
    }

    /// The site for a name in a browser, and its host.
    pub(super) fn find(&self, name: &str) -> Option<(&Site, String)> {
        let hosts = [Some(name), name.strip_suffix(SUFFIX)];
        self.sites.iter().find_map(|site| {
            let host = hosts
                .into_iter()
                .flatten()
                .find(|host| covers(&site.hostname, host))?;
            Some((site, host.to_owned()))
        })
    }

    /// One URL for each hostname.
    pub(super) fn urls(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let sites = self.sites.iter().filter(|site| seen.insert(&site.hostname));
        sites
            .map(|site| self.url(&site.hostname.replacen('*', "example", 1), "/"))
            .collect()
    }

    /// The URL for a browser, if a redirect leads to one of the sites.
    pub(super) fn local_url(&self, location: &str) -> Option<String> {
        let uri: Uri = location.parse().ok()?;
        let (host, is_tls) = (uri.host()?, uri.scheme_str() == Some("https"));
        // Without a site for this scheme, a redirect to HTTPS would become a loop.
        let is_served = self
            .sites
            .iter()
            .any(|site| covers(&site.hostname, host) && (site.is_tls || !is_tls));
        is_served.then(|| self.url(host, uri.path_and_query().map_or("/", |path| path.as_str())))
    }

    fn url(&self, host: &str, path: &str) -> String {
        let suffix = if host == "localhost" || host.ends_with(SUFFIX) {
            ""
        } else {
            SUFFIX
        };
        format!("http://{host}{suffix}:{}{path}", self.port)
    }
}

/// Whether no listener accepts a route, whatever its rules are.
fn is_detached(status: &Value) -> bool {
    const REASONS: [Reason; 3] = [
        Reason::NoMatchingParent,
        Reason::NoMatchingListenerHostname,
        Reason::NotAllowedByListeners,
    ];
    let has_no_listener = |parent: &Value| {
        conditions(parent)
            .any(|condition| REASONS.iter().any(|reason| condition["reason"] == *reason))
    };
    list(&status["parents"]).all(has_no_listener)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sites() -> Sites {
        let all = [
            ("*.test", false),
            ("*.a.test", false),
            ("shop.a.test", false),
            ("shop.a.test", true),
            ("app.localhost", false),
        ];
        let sites = (1..).zip(all).map(|(port, (hostname, is_tls))| Site {
            route: Kind::HttpRoute.object("a", "r"),
            gateway: GatewayKey::new("a", "web"),
            hostname: hostname.into(),
            address: ([127, 1, 0, 1], port).into(),
            is_tls,
        });
        Sites::sorted(sites.collect(), 7080)
    }

    #[test]
    fn the_most_specific_site_is_found() {
        for (name, expected) in [
            ("shop.a.test.localhost", Some((4, "shop.a.test"))),
            ("x.a.test.localhost", Some((2, "x.a.test"))),
            ("x.test.localhost", Some((1, "x.test"))),
            ("app.localhost", Some((5, "app.localhost"))),
            ("other.localhost", None),
            ("localhost", None),
        ] {
            let found = sites()
                .find(name)
                .map(|(site, host)| (site.address.port(), host));
            assert_eq!(
                found,
                expected.map(|(port, host)| (port, host.to_owned())),
                "{name}"
            );
        }
    }

    #[test]
    fn only_redirects_to_served_sites_are_rewritten() {
        for (location, expected) in [
            (
                "https://shop.a.test/x?y",
                Some("http://shop.a.test.localhost:7080/x?y"),
            ),
            (
                "http://app.localhost:10080/",
                Some("http://app.localhost:7080/"),
            ),
            ("https://app.localhost/", None),
            ("http://example.com/", None),
            ("/relative", None),
        ] {
            assert_eq!(
                sites().local_url(location).as_deref(),
                expected,
                "{location}"
            );
        }
    }
}
