//! Groups Ingresses by their hosts, and decides what belongs to a whole host.

mod authorizer;
mod canaries;
mod locations;
mod order;
mod server_rewrites;

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api_snapshot::Level;

pub(crate) use self::authorizer::AuthorizerBackend;
pub(crate) use self::locations::{Forward, Location, Target};
use crate::Options;
use crate::annotations::{NEEDS_LEVEL, lose};
use crate::catalogue::Scope;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::pattern::Pattern;
use crate::reply::Reply;
use crate::settings::{Annotated, ClientValidation};
use crate::snippet::{Guard, NewTarget, Snippet};

/// Beside the listed one and the default certificate.
const OTHER_CERTIFICATES_MAX: usize = operator_index::HOST_CERTIFICATES_MAX - 2;

/// The namespace and the name of a Secret.
pub(crate) type SecretKey<'a> = (&'a str, &'a str);

pub(crate) struct Host<'a> {
    pub(crate) options: &'a Options,
    /// Empty for the rules without a host.
    pub(crate) name: &'a str,
    /// That of its Gateway.
    pub(crate) namespace: &'a str,
    /// The oldest first, without canaries. There is at least one.
    pub(crate) ingresses: Vec<&'a Annotated<'a>>,
    pub(crate) aliases: Vec<String>,
    /// The name with or without `www.` that redirects to this host.
    pub(crate) redirected_name: Option<String>,
    /// Whether an Ingress has `spec.tls`. ingress-nginx then redirects to HTTPS, also without a certificate.
    pub(crate) wants_tls: bool,
    pub(crate) certificate: Option<SecretKey<'a>>,
    /// The default certificate, while the listed Secret is missing or for other names.
    fallback: Option<SecretKey<'a>>,
    /// If no entry of `spec.tls` lists the host: further Secrets, among which a shard chooses by the names in their certificates.
    other_certificates: Vec<SecretKey<'a>>,
    pub(crate) client_validation: Option<&'a ClientValidation>,
    pub(crate) snippet: Option<(&'a Annotated<'a>, &'a Snippet)>,
    /// The rewrites of `snippet`, if a shard can apply them.
    pub(crate) server_rewrites: &'a [(Guard, NewTarget)],
    pub(crate) locations: Vec<Location<'a>>,
    /// Whether TLS ends at the backend of the only location.
    pub(crate) is_passthrough: bool,
    /// For each Ingress with `auth-url`, its authorizer.
    pub(crate) authorizers: BTreeMap<&'a ObjectKey, AuthorizerBackend>,
}

/// `ingresses` are in the order of their seniority.
pub(crate) fn gather<'a>(
    ingresses: &'a [Annotated<'a>],
    config: &'a Config,
    options: &'a Options,
    findings: &mut Findings,
) -> Vec<Host<'a>> {
    let mut claims = BTreeMap::<&str, Vec<&Annotated<'_>>>::new();
    for annotated in ingresses {
        for name in annotated.ingress.hosts.keys() {
            claims.entry(name).or_default().push(annotated);
        }
    }
    let mut taken_names = BTreeSet::from_iter(claims.keys().map(|name| (*name).to_owned()));
    let mut hosts = Vec::new();
    let wildcards = claims.iter().filter(|(name, _)| name.starts_with('*'));
    let wildcard_certificates = BTreeMap::from_iter(
        wildcards.filter_map(|(name, ingresses)| Some((*name, listed_secret(ingresses, name)?))),
    );
    for (name, claimants) in claims {
        let (canaries, mains): (Vec<_>, _) = admitted(name, claimants, options, findings)
            .into_iter()
            .partition(|one| one.canary.is_some());
        if mains.is_empty() {
            canaries::attach(name, options, &mut [], &canaries, findings);
            continue;
        }
        // ingress-nginx lends the certificate of a wildcard too (`certificate.lua`).
        let of_wildcard = wildcard_above(name)
            .and_then(|wildcard| wildcard_certificates.get(&*wildcard).copied())
            .filter(|(namespace, _)| options.shared_hosts || *namespace == mains[0].namespace());
        let mut host = Host::new(name, mains, of_wildcard, options, findings);
        host.claim_other_names(&mut taken_names, findings);
        let lost_key = config.key_with_actions.filter(|_| !host.can_have_actions());
        if let Some(key) = lost_key {
            let message = format!("{key} of the ConfigMap {NEEDS_LEVEL}. The host answers 500");
            findings.insert(
                host.owner()
                    .ingress
                    .finding("spec.rules", Verdict::Refused, &message),
            );
        }
        let is_refused = config.is_refused
            || lost_key.is_some()
            || host.ingresses.iter().any(|one| one.refused == Scope::Host);
        host.locations = match is_refused {
            true => locations::of_refused_host(&host),
            false => {
                let mut all = locations::of_host(&host, config, findings);
                canaries::attach(name, options, &mut all, &canaries, findings);
                order::sort(&mut all);
                all
            }
        };
        if !is_refused {
            host.decide_server_rewrites(config, findings);
        }
        host.decide_passthrough(config, findings);
        host.decide_grpc_route();
        host.report_differences(config, findings);
        hosts.push(host);
    }
    authorizer::resolve_all(&mut hosts, findings);
    hosts
}

/// A host belongs to the namespace of its oldest Ingress that is not a canary.
fn admitted<'a>(
    name: &str,
    mut claimants: Vec<&'a Annotated<'a>>,
    options: &Options,
    findings: &mut Findings,
) -> Vec<&'a Annotated<'a>> {
    let owner = claimants.iter().copied().find(|one| one.canary.is_none());
    let Some(owner) = owner.filter(|_| !options.shared_hosts) else {
        return claimants;
    };
    for foreign in claimants.extract_if(.., |one| one.namespace() != owner.namespace()) {
        let message = format!(
            "the host {name:?} belongs to the namespace of {}, whose rules get these paths without the restrictions of this Ingress; use --shared-hosts",
            owner.ingress.key
        );
        findings.insert(
            foreign
                .ingress
                .finding("spec.rules", Verdict::Omitted, &message),
        );
    }
    claimants
}

/// The setting of the oldest Ingress that has one. As in ingress-nginx, those of the others have no effect.
fn oldest_setting<'a, T: PartialEq>(
    ingresses: &[&'a Annotated<'a>],
    annotation: &str,
    setting: impl Fn(&'a Annotated<'a>) -> Option<T>,
    findings: &mut Findings,
) -> Option<(&'a Annotated<'a>, T)> {
    let mut all = ingresses
        .iter()
        .filter_map(|one| Some((*one, setting(one)?)));
    let (oldest, value) = all.next()?;
    for (younger, _) in all.filter(|(_, other)| *other != value) {
        let message = format!(
            "a host has one value, and that of {} applies",
            oldest.ingress.key
        );
        findings.insert(
            younger
                .ingress
                .finding(annotation, Verdict::Omitted, &message),
        );
    }
    Some((oldest, value))
}

impl<'a> Host<'a> {
    fn new(
        name: &'a str,
        ingresses: Vec<&'a Annotated<'a>>,
        of_wildcard: Option<SecretKey<'a>>,
        options: &'a Options,
        findings: &mut Findings,
    ) -> Self {
        let default = options
            .default_certificate
            .as_ref()
            .map(|(namespace, name)| (namespace.as_str(), name.as_str()));
        let validation = |one: &'a Annotated<'a>| one.host.client_validation.as_ref();
        let listed = listed_secret(&ingresses, name);
        let unlisted = ingresses.iter().filter(|one| {
            listed.is_none() || one.ingress.listed_secret(name) == listed.map(|(_, name)| name)
        });
        let candidates = unlisted.flat_map(|one| {
            one.ingress
                .candidate_secrets(name)
                .map(|secret| (one.namespace(), secret))
        });
        let mut candidates = BTreeSet::from_iter(candidates);
        // The listed Secret stays in the listener, so that its problem is reported and its repair is noticed.
        let lacks_it = |one: &&Annotated<'_>| {
            let own = one
                .ingress
                .listed_secret(name)
                .map(|secret| (one.namespace(), secret));
            own == listed
                && one
                    .hosts_without_certificate
                    .iter()
                    .any(|host| host == name)
        };
        let fallback = default.filter(|_| ingresses.iter().any(lacks_it));
        let certificate = listed
            .or(default)
            .or(of_wildcard)
            .or(candidates.first().copied());
        candidates.retain(|other| Some(*other) != certificate);
        Self {
            options,
            fallback,
            other_certificates: candidates
                .into_iter()
                .take(OTHER_CERTIFICATES_MAX)
                .collect(),
            name,
            namespace: ingresses[0].namespace(),
            aliases: Vec::new(),
            redirected_name: None,
            wants_tls: ingresses.iter().any(|one| one.ingress.has_tls()),
            certificate,
            client_validation: oldest_setting(&ingresses, "auth-tls-secret", validation, findings)
                .map(|(_, validation)| validation),
            snippet: oldest_setting(
                &ingresses,
                "server-snippet",
                |one| one.host.snippet.as_ref(),
                findings,
            ),
            server_rewrites: &[],
            locations: Vec::new(),
            is_passthrough: false,
            authorizers: BTreeMap::new(),
            ingresses,
        }
    }

    /// The oldest Ingress.
    pub(crate) fn owner(&self) -> &'a Annotated<'a> {
        self.ingresses[0]
    }

    /// The location, if there is only one. The solver of cert-manager comes and goes, and must not change how a host is served.
    fn only_location(&self) -> Option<&Location<'a>> {
        let mut lasting = self.locations.iter().filter(|one| !one.is_challenge());
        lasting.next().filter(|_| lasting.next().is_none())
    }

    /// The name and the aliases.
    pub(crate) fn served_names(&self) -> impl Iterator<Item = &str> {
        [self.name]
            .into_iter()
            .chain(self.aliases.iter().map(String::as_str))
    }

    /// The Secrets for one of its names. Empty without HTTPS.
    pub(crate) fn certificates_for(&self, name: &str) -> Vec<SecretKey<'a>> {
        let first = self
            .certificate
            .map(|main| listed_secret(&self.ingresses, name).unwrap_or(main));
        let others = self
            .other_certificates
            .iter()
            .copied()
            .filter(|other| Some(*other) != first);
        let fallback = self.fallback.filter(|fallback| Some(*fallback) != first);
        fallback.into_iter().chain(first).chain(others).collect()
    }

    /// Whether a request at port 80 can have used HTTPS up to a load balancer.
    pub(crate) fn can_be_offloaded(&self, config: &Config) -> bool {
        config.trusts_scheme || config.has_proxy_protocol && self.has_nginx_headers()
    }

    pub(crate) fn can_have_actions(&self) -> bool {
        self.options.level >= Level::ACTIONS
    }

    /// Whether backends trust the headers `ssl-client-*`. ingress-nginx also sets them if it verifies no certificate.
    pub(crate) fn has_certificate_headers(&self) -> bool {
        self.ingresses
            .iter()
            .any(|one| one.host.has_client_authority)
    }

    /// Whether shards set the request headers of ingress-nginx.
    pub(crate) fn has_nginx_headers(&self) -> bool {
        self.options.level >= Level::NGINX_HEADERS
    }

    /// Whether a canary without endpoints can pass its requests on.
    pub(crate) fn can_fail_over(&self) -> bool {
        self.options.level >= Level::CONNECTION_OPTIONS
    }

    /// A GRPCRoute takes all calls, so the restrictions of another location would not apply to them.
    fn decide_grpc_route(&mut self) {
        let takes_all = self.only_location().is_some_and(|only| {
            let settings = &only.source.paths;
            let is_unchanged = only
                .forward()
                .is_some_and(|forward| forward.rewrite.is_none())
                && settings.upstream_host.is_none();
            settings.is_grpc && only.pattern == Pattern::root() && is_unchanged
        });
        for location in &mut self.locations {
            location.has_grpc_route = takes_all && !location.is_challenge();
        }
    }

    /// The snippets of its block `server`. The checks of client certificates come first.
    pub(crate) fn server_snippets(
        &self,
        config: &'a Config,
    ) -> impl Iterator<Item = &'a Snippet> + use<'a> {
        let checks = self.client_validation.map(|validation| &validation.checks);
        checks
            .into_iter()
            .chain(self.snippet.map(|(_, snippet)| snippet))
            .chain([&config.server])
    }

    fn claim_other_names(&mut self, taken: &mut BTreeSet<String>, findings: &mut Findings) {
        let aliases = oldest_setting(
            &self.ingresses,
            "server-alias",
            |one| Some(&one.host.aliases).filter(|names| !names.is_empty()),
            findings,
        );
        let mut claim = |by: &Annotated<'_>, annotation, name: &String| {
            let is_free = !self.name.is_empty()
                && crate::values::hostname(name).is_ok()
                && taken.insert(name.clone());
            if !is_free {
                let message = format!(
                    "the host {:?} cannot use the name {name}, or another host has it",
                    self.name
                );
                findings.insert(by.ingress.finding(annotation, Verdict::Ignored, &message));
            }
            is_free
        };
        if let Some((by, names)) = aliases {
            self.aliases = names
                .iter()
                .filter(|name| claim(by, "server-alias", name))
                .cloned()
                .collect();
        }
        if let Some(by) = self.ingresses.iter().find(|one| one.host.redirects_www) {
            let other = with_or_without_www(self.name);
            self.redirected_name =
                Some(other).filter(|name| claim(by, "from-to-www-redirect", name));
        }
    }

    /// The annotation has no effect without a flag of the controller. So restrictions beside it may be in effect today.
    fn decide_passthrough(&mut self, config: &Config, findings: &mut Findings) {
        let Some(by) = self.ingresses.iter().find(|one| one.host.is_passthrough) else {
            return;
        };
        let is_plain = |location: &Location<'_>| {
            location.pattern == Pattern::root()
                && matches!(
                    location.target,
                    Target::Forward(_) | Target::Reply(Reply::NoBackend(_))
                )
                && !location.source.paths.security.restricts()
                && location.source.paths.snippet.answers.is_empty()
        };
        // The snippet of the ConfigMap is for all hosts, so it does not show that this one depends on it.
        let mut own = self.locations.iter().filter(|location| {
            !location.is_challenge()
                && !location
                    .block
                    .is_some_and(|block| config.server.owns_location(block))
        });
        self.is_passthrough = own.next().is_some_and(is_plain)
            && own.next().is_none()
            && self.client_validation.is_none()
            && self
                .snippet
                .is_none_or(|(_, snippet)| snippet.answers.is_empty())
            && !self.name.is_empty();
        if self.is_passthrough {
            // Without its Service, the path answers 503, and has its own finding.
            self.is_passthrough = self.locations.iter().any(|location| {
                location.pattern == Pattern::root() && location.forward().is_some()
            });
            return;
        }
        let cause = "it needs a named host with only the path / and without restrictions";
        if lose(&by.ingress, "ssl-passthrough", cause, findings) == Scope::Host {
            self.locations = vec![Location::refusing_all(self.owner())];
        }
    }

    /// Whether its first certificate is the default one, or that of a wildcard.
    fn has_lent_certificate(&self) -> bool {
        let mut own = self.ingresses.iter().flat_map(|one| {
            one.ingress
                .candidate_secrets(self.name)
                .map(|secret| (one.namespace(), secret))
        });
        !own.any(|secret| Some(secret) == self.certificate)
    }

    fn report_differences(&self, config: &Config, findings: &mut Findings) {
        let mut report = |field, verdict, message: &str| {
            findings.insert(self.owner().ingress.finding(field, verdict, message));
        };
        if self.name.is_empty() {
            report(
                "spec.rules",
                Verdict::Changed,
                "rules without a host need the permission of the platform",
            );
        } else if self.name.starts_with('*') && self.is_passthrough {
            report(
                "spec.rules",
                Verdict::Changed,
                &format!("the * of {} also matches several labels", self.name),
            );
        }
        if self.locations.is_empty() && !self.name.is_empty() {
            report(
                "spec.rules",
                Verdict::Omitted,
                &format!("the host {:?} has no path, so it answers 404", self.name),
            );
        }
        if self.wants_tls
            && self.certificate.is_some()
            && !self.name.is_empty()
            && listed_secret(&self.ingresses, self.name).is_none()
            && !self.has_lent_certificate()
        {
            let message = format!(
                "no entry lists the host {:?}, so one of the certificates must have that name",
                self.name
            );
            report("spec.tls", Verdict::Changed, &message);
        }
        let is_forced = !self.can_be_offloaded(config)
            && self
                .ingresses
                .iter()
                .any(|one| one.paths.force_ssl_redirect);
        let needs_certificate = self.wants_tls || is_forced || self.client_validation.is_some();
        if needs_certificate && self.certificate.is_none() && !self.is_passthrough {
            let message = format!(
                "the host {:?} has no certificate, so its redirects to HTTPS lead nowhere; list it with a secretName, or set a default certificate",
                self.name
            );
            report("spec.tls", Verdict::Omitted, &message);
        }
    }
}

fn listed_secret<'a>(ingresses: &[&'a Annotated<'a>], name: &str) -> Option<SecretKey<'a>> {
    ingresses
        .iter()
        .find_map(|one| Some((one.namespace(), one.ingress.listed_secret(name)?)))
}

/// The wildcard whose certificate is valid for a host.
pub(crate) fn wildcard_above(name: &str) -> Option<String> {
    Some(format!("*.{}", name.split_once('.')?.1))
}

pub(crate) fn with_or_without_www(name: &str) -> String {
    name.strip_prefix("www.")
        .map_or_else(|| format!("www.{name}"), str::to_owned)
}
