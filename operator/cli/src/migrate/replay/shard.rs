//! What a shard does with a logged request, by its own tables and steps. [pure]
//!
//! `operator-explain` runs the same functions, but builds a table for each question.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::net::Ipv4Addr;

use anyhow::Context;
use api::{Kind, ObjectKey, Revision, RouteKey};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::{EntrySet, Op};
use http::header::{AUTHORIZATION, HOST};
use http::{HeaderValue, Method};
use operator_ingress::{Conversion, Options, document, is_ingress};
use operator_objects::{Decoded, Document, Provenance, decode};
use operator_translate::Translation;
use serde_json::{Value, json};
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::Cause;
use shard_proxy_table::message::target::{FilterAnswer, FilteredPath, normal_path, with_path};
use shard_proxy_table::step::{Flow, Need, Peer, Reply, RequestHead, Run, Step, Steps};
use shard_proxy_table::{Match, Outcome, RequestView, Rule, SubTable};

use super::format::Line;
use super::upstreams;
use crate::input::Objects;
use crate::input::assumed::{index_of, referred_placeholders};

/// `a:a`.
const ANY_PASSWORD: &str = "Basic YTph";

/// A backend is known by its name in ingress-nginx.
pub(super) type Table = SubTable<String>;

/// The tables of the converted objects, and of the Gateways, routes and policies in the input.
pub(super) struct Shard {
    /// By the hostnames of their listeners. The empty name stands for all other hosts.
    tables: HashMap<String, Table>,
    /// The keys of `tables`, in order.
    names: BTreeSet<String>,
    ingress_of_route: BTreeMap<RouteKey, ObjectKey>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scheme {
    Http,
    Https,
    /// A load balancer has ended TLS.
    Offloaded,
}

/// The way of one request.
pub(super) struct Way<'t> {
    pub(super) end: End<'t>,
    pub(super) route: Option<&'t RouteKey>,
    /// The statuses of the checks that the request is assumed to pass, because a log lacks their input.
    pub(super) possible_refusals: Vec<u16>,
}

pub(super) enum End<'t> {
    /// With the path that the backend gets.
    Forward(&'t Rule<String>, String),
    /// A filter or an action answers.
    Answer(u16),
    Refusal(Cause),
    NoHttps,
}

impl Shard {
    /// An object of the input replaces the converted one with its name. Missing Secrets and Services are assumed.
    pub(super) fn new(
        documents: &[Document],
        conversion: &Conversion,
        options: &Options,
    ) -> anyhow::Result<Self> {
        let class = Kind::GatewayClass.object("", &options.gateway_class);
        let class = document(
            &class,
            "v1",
            json!({"spec": {"controllerName": api::controller_name()}}),
        );
        let converted = conversion.grants.iter().chain(&conversion.objects);
        let written = documents.iter().filter(|document| {
            !is_ingress(document) && !Kind::Secret.is(&document.group, &document.kind)
        });
        let mut objects = Objects::new();
        for document in converted
            .map(|derived| &derived.document)
            .chain(written)
            .chain([&class])
        {
            let provenance = Provenance {
                uid: document.key().to_string(),
                generation: 1,
                ..Provenance::default()
            };
            match decode(&without_client_validation(document), &provenance) {
                Decoded::Object(object) => drop(objects.insert(document.key(), object)),
                // The conversion has read what it needs of Services and ConfigMaps.
                Decoded::Rejected(_) if document.group.is_empty() => {}
                Decoded::Rejected(rejected) => anyhow::bail!(
                    "{} is invalid: {}; `shardway check` lists all problems",
                    rejected.key,
                    rejected.message()
                ),
                Decoded::Ignored { .. } => {}
            }
        }
        let assumed = referred_placeholders(std::slice::from_ref(&objects), &Objects::new());
        let (index, _) = index_of(objects.values().chain(assumed.values()));
        let translation = Translation::full(&index);
        let mut tables = HashMap::new();
        for gateway in translation.gateways() {
            let entries = translation.entries(gateway);
            let ops: Vec<_> = entries
                .iter()
                .map(|(key, entry)| Op::put(key, entry))
                .collect();
            let hash = ops.iter().collect::<EntrySet>().hash();
            let mut backend = |key: &api::BackendKey, _, _: Option<&_>| upstreams::name(key);
            let table = Table::empty(gateway.clone())
                .apply(Revision(0), Revision(1), true, &ops, hash, &mut backend)
                .with_context(|| format!("build the table of gateway {gateway}"))?;
            for listener in table.listeners() {
                let name = listener.spec.hostname.clone().unwrap_or_default();
                tables.entry(name).or_insert_with(|| table.clone());
            }
        }
        let routes = conversion.objects.iter();
        let routes = routes.filter_map(|derived| {
            Some((
                RouteKey::of(&derived.document.key())?,
                derived.ingress.clone(),
            ))
        });
        Ok(Self {
            names: tables.keys().cloned().collect(),
            tables,
            ingress_of_route: routes.collect(),
        })
    }

    pub(super) fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// The Ingresses that have a route.
    pub(super) fn ingresses(&self) -> BTreeSet<&ObjectKey> {
        self.ingress_of_route.values().collect()
    }

    pub(super) fn ingress_of(&self, route: &RouteKey) -> Option<&ObjectKey> {
        self.ingress_of_route.get(route)
    }

    /// The most specific hostname for a host, with its table, as on a shared address.
    pub(super) fn table(&self, host: &str) -> Option<(&str, &Table)> {
        let find = |name: &str| self.tables.get_key_value(name);
        let mut wildcards = host
            .match_indices('.')
            .map(|(at, _)| format!("*{}", &host[at..]));
        let found = find(host).or_else(|| wildcards.find_map(|name| find(&name)));
        found
            .or_else(|| find(""))
            .map(|(name, table)| (name.as_str(), table))
    }
}

/// A log has only the requests that have passed the handshake, and the input lacks the authorities.
fn without_client_validation(document: &Document) -> Cow<'_, Document> {
    let mut document = Cow::Borrowed(document);
    if Kind::Gateway.is(&document.group, &document.kind)
        && let Some(spec) = document
            .to_mut()
            .object
            .get_mut("spec")
            .and_then(Value::as_object_mut)
    {
        spec.remove("tls");
    }
    document
}

/// The head without the host and the scheme. `None` for a malformed request.
pub(super) fn head(line: &Line) -> Option<Parts> {
    let encoded = api::path::encode_unsafe(&line.target);
    let mut parts = Parts {
        method: Method::from_bytes(line.method.as_bytes()).ok()?,
        uri: encoded.as_deref().unwrap_or(&line.target).try_into().ok()?,
        ..Parts::default()
    };
    for (name, value) in &line.headers {
        parts.headers.insert(name, value);
    }
    // A shard asks for a password unless the request has one. Whether it is right is assumed.
    if line.has_user != Some(false) {
        parts
            .headers
            .insert(AUTHORIZATION, HeaderValue::from_static(ANY_PASSWORD));
    }
    Some(parts)
}

/// `parts` is the [`head`] of the line.
pub(super) fn way<'t>(
    table: &'t Table,
    line: &Line,
    parts: Parts,
    host: &str,
    scheme: Scheme,
) -> Way<'t> {
    let mut request = Request {
        table,
        line,
        host,
        port: if scheme == Scheme::Https { 443 } else { 80 },
        parts,
        path: FilteredPath::default(),
        route: None,
        possible_refusals: Vec::new(),
    };
    let (Ok(end) | Err(end)) = request.serve(scheme);
    Way {
        end,
        route: request.route,
        possible_refusals: request.possible_refusals,
    }
}

/// Each phase returns the end as an error if the request ends there.
struct Request<'t, 'l> {
    table: &'t Table,
    line: &'l Line,
    host: &'l str,
    port: u16,
    parts: Parts,
    path: FilteredPath,
    route: Option<&'t RouteKey>,
    possible_refusals: Vec<u16>,
}

impl<'t> Request<'t, '_> {
    fn serve(&mut self, scheme: Scheme) -> Result<End<'t>, End<'t>> {
        let (table, is_tls) = (self.table, scheme == Scheme::Https);
        let listener = table.listener_for(self.port, self.host);
        let is_usable =
            |protocol| matches!(protocol, ListenerProtocol::Http | ListenerProtocol::Https);
        let listener = match listener.filter(|listener| is_usable(listener.spec.protocol)) {
            Some(listener) if !listener.spec.is_closed => listener,
            _ if is_tls => return Err(End::NoHttps),
            Some(_) => return Err(Cause::ListenerClosed.into()),
            None => return Err(Cause::NoListener.into()),
        };
        let host = HeaderValue::from_str(self.host).map_err(|_| Cause::BadRequest)?;
        let protocol = if scheme == Scheme::Http {
            "http"
        } else {
            "https"
        };
        self.parts.headers.insert("x-forwarded-host", &host);
        self.parts.headers.insert(HOST, host);
        self.parts
            .headers
            .insert("x-forwarded-proto", HeaderValue::from_static(protocol));
        if let Some(extensions) = table.listener_extensions(self.port, self.host) {
            extensions.client_policy.check_as_nginx(&self.parts)?;
            extensions.client_policy.change_path(&mut self.parts)?;
            if !extensions.steps.is_empty() {
                self.path.normalised = Some(normal_path(&self.parts)?.text.into_owned());
                self.run(&[], &extensions.steps)?;
            }
            if let Some(path) = self.path.rewritten.take() {
                self.parts.uri = with_path(&self.parts.uri, &path)?;
            }
        }
        let rule = self.find_rule()?;
        self.route = rule.map(|rule| &*rule.route);
        let inherited = table
            .policies(&listener.key, rule)
            .map_or(&[][..], |policies| {
                rule.map_or(&policies.steps, |rule| {
                    rule.inherited_steps(policies, is_tls)
                })
            });
        self.run(inherited, rule.map_or(&[], |rule| &rule.steps))?;
        let rule = rule.ok_or(Cause::NoRoute)?;
        let backend = &rule.backends[rule.pick_index(0).ok_or(Cause::NoBackend)?];
        backend.target.as_ref().ok_or(Cause::InvalidBackend)?;
        if let Some(answer) = self.path.apply(&backend.filters, &mut self.parts)? {
            return Err(answer.into());
        }
        let path = self.path.forwarded().unwrap_or(self.parts.uri.path());
        Ok(End::Forward(rule, path.to_owned()))
    }

    fn find_rule(&mut self) -> Result<Option<&'t Rule<String>>, Cause> {
        let path = normal_path(&self.parts)?;
        let view = RequestView {
            host: self.host,
            path: &path.text,
            query: self.parts.uri.query(),
            method: &self.parts.method,
            headers: &self.parts.headers,
            body: None,
        };
        let found = match self.table.route(self.port, &view) {
            Outcome::NoListener => return Err(Cause::NoListener),
            Outcome::NoRoute { .. } => None,
            Outcome::Matched(found) => Some(found),
        };
        let form = self
            .table
            .path_form(self.port, &view, &self.parts.uri, &path, found.as_ref());
        self.path = FilteredPath {
            form: form.map_err(|_| Cause::AmbiguousPath)?,
            normalised: Some(path.text.into_owned()),
            prefix: found.as_ref().and_then(Match::prefix).map(str::len),
            rewritten: None,
        };
        Ok(found.map(|found| &**found.rule))
    }

    /// The driver gets one more step each time, so that a step whose input the log lacks can be skipped.
    fn run(&mut self, inherited: &[Step<String>], own: &[Step<String>]) -> Result<(), End<'t>> {
        let (mut run, mut is_admitted) = (Run::default(), false);
        for (at, step) in inherited.iter().chain(own).enumerate() {
            let steps = Steps {
                inherited: inherited.get(..=at).unwrap_or(inherited),
                own: &own[..(at + 1).saturating_sub(inherited.len())],
            };
            let assumed: &[u16] = match step.without_group() {
                Step::Addresses(_) | Step::DeniedAddresses(_) if self.line.client.is_none() => {
                    &[403]
                }
                Step::Authorization(rules) if is_admitted && rules.needs_identity() => &[403],
                Step::ApiKey(_) | Step::Token(_) => &[401],
                Step::Login(_) => &[302, 401],
                _ => &[],
            };
            if !assumed.is_empty() {
                is_admitted |= assumed.contains(&401);
                self.possible_refusals.extend(assumed);
                run.pass(steps);
                continue;
            }
            // ingress-nginx answers each such request itself, and the log lacks the origin.
            if matches!(step, Step::Cors(_))
                && self.parts.method == Method::OPTIONS
                && self.line.status == 204
                && self.line.is_forwarded != Some(true)
            {
                return Err(End::Answer(204));
            }
            let client = self.line.client.unwrap_or(Ipv4Addr::UNSPECIFIED.into());
            let mut head = RequestHead::new(
                &mut self.parts,
                &mut self.path,
                client.to_canonical(),
                self.route,
            );
            head.peer = Peer::Unknown;
            let need = match run.advance(steps, &mut head, &mut None) {
                Flow::Next => continue,
                Flow::Need(need) => need,
                Flow::Respond(Reply::Refuse(cause, _)) => return Err(cause.into()),
                Flow::Respond(Reply::Preflight) => return Err(End::Answer(200)),
                Flow::Respond(Reply::Redirect(status, _)) => return Err(End::Answer(status)),
                Flow::Respond(Reply::Filter(answer)) => return Err(answer.into()),
            };
            let refusals: &[u16] = match need {
                Need::Call(authorizer) if authorizer.backend.is_none() => {
                    return Err(Cause::FilterFailed.into());
                }
                Need::BodyLimit(_) | Need::Session | Need::Counter(_) => &[],
                Need::Password(_) | Need::ApiKey(_) | Need::Token(_) => &[401],
                Need::Login(_) | Need::Call(_) => &[302, 401, 403],
                Need::Process(processor) if processor.spec.is_enforced() => &[403],
                Need::Process(_) => &[],
            };
            is_admitted |= !refusals.is_empty();
            self.possible_refusals.extend(refusals);
            run.pass(steps);
        }
        Ok(())
    }
}

impl From<Cause> for End<'_> {
    fn from(cause: Cause) -> Self {
        Self::Refusal(cause)
    }
}

impl From<FilterAnswer<'_>> for End<'_> {
    fn from(answer: FilterAnswer<'_>) -> Self {
        Self::Answer(match answer {
            FilterAnswer::Direct(status, ..) | FilterAnswer::Status(status) => status.as_u16(),
            FilterAnswer::Redirect(redirect) => redirect.status,
        })
    }
}
