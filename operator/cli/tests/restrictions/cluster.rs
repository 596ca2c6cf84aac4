//! A planner whose plans are committed at once, and the tables that shards build from them.

use std::fmt;
use std::net::Ipv4Addr;
use std::sync::LazyLock;

use api::{BackendKey, Kind, ObjectKey, Revision, Timestamp};
use api_snapshot::config::ListenerProtocol;
use api_snapshot::{
    Command, FactKey, GatewayEntry, GatewayEntryKey, Level, Op, RoutingSnapshot, decode,
};
use http::{HeaderValue, Method};
use operator_objects::manifest::{Provenance, parse};
use operator_objects::spec::{Event, Rejected};
use operator_objects::{Decoded, Unread};
use operator_placement::{AddressMode, PortRules};
use operator_planner::{Plan, Planner, Settings, committed_fact};
use operator_versions::Input;
use serde_json::{Value, json};
use shard_proxy_table::head::Headers;
use shard_proxy_table::head::request::Parts;
use shard_proxy_table::message::target::FilteredPath;
use shard_proxy_table::step::{Flow, Need, RequestHead, Run, Steps};
use shard_proxy_table::{Outcome, RequestView, SubTable};

use super::scenario::PORT;

/// The PEM files of a certificate and its key.
static PAIR: LazyLock<(String, String)> = LazyLock::new(|| {
    let made = rcgen::generate_simple_self_signed(["*.shop.test".to_owned()]).unwrap();
    (made.cert.pem(), made.signing_key.serialize_pem())
});

const CLIENT: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

pub(super) type Object = (ObjectKey, Event);

/// Decodes `KIND NAMESPACE/NAME SPEC`. The spec of a Namespace is its labels, that of a Secret its type, and that of a ConfigMap `valid`
/// or the content of `ca.crt`. A higher `age` is younger.
pub(super) fn object(text: &str, age: i64) -> Object {
    match decoded(text, age) {
        (key, Decoded::Object(object)) => (key, Event::Apply(object)),
        other => panic!("{text}: {other:?}"),
    }
}

/// As [`object`], for a text that fails validation.
pub(super) fn invalid_object(text: &str) -> Object {
    match decoded(text, 0) {
        (key, Decoded::Rejected(rejected)) => (key, Event::Reject(rejected)),
        other => panic!("{text}: {other:?}"),
    }
}

fn decoded(text: &str, age: i64) -> (ObjectKey, Decoded) {
    let (kind, rest) = text.split_once(' ').unwrap();
    let (name, spec) = rest.split_once(' ').unwrap();
    let (namespace, name) = name.split_once('/').unwrap();
    let spec: Value = serde_saphyr::from_str(&spec.replace('\n', " ")).unwrap();
    let mut manifest = match kind {
        "Namespace" => json!({"metadata": {"labels": spec}}),
        "Secret" => json!({"type": spec, "stringData": {"tls.crt": PAIR.0, "tls.key": PAIR.1}}),
        "ConfigMap" if spec == "valid" => json!({"data": {"ca.crt": PAIR.0}}),
        "ConfigMap" => json!({"data": {"ca.crt": spec}}),
        _ => json!({"spec": spec}),
    };
    manifest["kind"] = kind.into();
    manifest["apiVersion"] = json!(match kind {
        "Namespace" | "Secret" | "ConfigMap" | "Service" => "v1",
        "Tenant" | "ClientPolicy" | "SecurityPolicy" | "RouteFilter" => "shardway.dev/v1alpha1",
        _ => "gateway.networking.k8s.io/v1",
    });
    manifest["metadata"]["name"] = name.into();
    if !namespace.is_empty() {
        manifest["metadata"]["namespace"] = namespace.into();
    }
    let document = parse(&manifest.to_string()).remove(0).unwrap();
    let provenance = Provenance {
        uid: format!("{kind}-{namespace}-{name}"),
        generation: 1,
        created_at: Timestamp(age),
    };
    let kind = Kind::ALL.iter().find(|of| of.name() == kind).unwrap();
    (
        kind.object(namespace, name),
        operator_objects::decode(&document, &provenance),
    )
}

/// What happens to one object.
pub(super) enum Fault {
    Removed(ObjectKey),
    /// Its newest version fails validation.
    Rejected(ObjectKey),
    /// It exists, but cannot be read.
    Withheld(ObjectKey),
    /// It is added, or gets this version. With a description.
    Changed(Box<Object>, &'static str),
}

impl Fault {
    pub(super) fn key(&self) -> &ObjectKey {
        match self {
            Self::Removed(key) | Self::Rejected(key) | Self::Withheld(key) => key,
            Self::Changed(object, _) => &object.0,
        }
    }

    fn event(&self) -> Option<Event> {
        Some(match self {
            Self::Removed(key) => Event::Delete(key.clone()),
            Self::Rejected(key) => Event::Reject(Rejected {
                ingress: None,
                key: key.clone(),
                uid: None,
                generation: 2,
                problems: vec![api::Problem::invalid("spec: is invalid")],
                parents: Vec::new(),
                policy: Default::default(),
            }),
            Self::Withheld(_) => return None,
            Self::Changed(object, _) => object.1.clone(),
        })
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let what = match self {
            Self::Removed(_) => "is removed",
            Self::Rejected(_) => "is rejected",
            Self::Withheld(_) => "is withheld",
            Self::Changed(_, what) => what,
        };
        write!(f, "{} {what}", self.key())
    }
}

/// A request to [`PORT`], with the header `x-team: a` and the query `user=a`.
#[derive(Debug)]
pub(super) struct Request {
    /// `None` without TLS.
    pub(super) server_name: Option<String>,
    pub(super) host: String,
    pub(super) path: String,
    /// Whether authorizers allow it, and its client has a valid certificate.
    pub(super) has_credentials: bool,
}

pub(super) struct Cluster {
    planner: Planner,
    committed: RoutingSnapshot,
    restores_specs: bool,
}

impl Cluster {
    pub(super) fn start(objects: &[Object], fault: Option<&Fault>) -> Self {
        Self::lead(RoutingSnapshot::default(), objects, fault, false)
    }

    /// A cluster whose new processes restore the last valid version of each object. The others test what holds without these.
    pub(super) fn start_with_specs(objects: &[Object]) -> Self {
        let mut committed = RoutingSnapshot::default();
        committed.apply(Revision(1), Command::SetLevel(Level::MAX));
        Self::lead(committed, objects, None, true)
    }

    /// A new process with the committed state of this one. The fault has happened in between.
    pub(super) fn restart(&self, objects: &[Object], fault: Option<&Fault>) -> Self {
        Self::lead(self.committed.clone(), objects, fault, self.restores_specs)
    }

    pub(super) fn suffer(mut self, fault: &Fault) -> Self {
        let input = Input::events(fault.event().into_iter().collect());
        let change = self.planner.apply(&self.committed, input).unwrap();
        self.commit(change.plan);
        self
    }

    fn lead(
        committed: RoutingSnapshot,
        objects: &[Object],
        fault: Option<&Fault>,
        restores_specs: bool,
    ) -> Self {
        let mut planner = Planner::new(Settings {
            shards: 1,
            shards_per_gateway: 1,
            address_mode: AddressMode::Direct {
                range: "127.1.0.0/24".parse().unwrap(),
                ports: PortRules {
                    privileged_below: 0,
                },
            },
            translate: operator_translate::Settings {
                namespace_bytes_max: 1 << 20,
                ..Default::default()
            },
        });
        planner.versions_mut().environment().enable_reads_by_name();
        planner.set_secret_seed([7; 32]);
        let others = objects
            .iter()
            .filter(|(key, _)| fault.is_none_or(|of| of.key() != key));
        let events = others.map(|(_, event)| event.clone());
        planner
            .versions_mut()
            .load(events.chain(fault.and_then(Fault::event)).collect());
        let mut unread = Unread::default();
        if let Some(Fault::Withheld(key)) = fault {
            unread.objects.insert(key.clone());
        }
        planner.restore(&committed);
        if restores_specs {
            planner
                .versions_mut()
                .restore_holds_and_specs(&committed, &unread);
        }
        let change = planner.reconcile(&committed, &unread);
        let mut cluster = Self {
            planner,
            committed,
            restores_specs,
        };
        cluster.commit(change.plan);
        cluster
    }

    fn commit(&mut self, plan: Plan) {
        let next = |committed: &RoutingSnapshot| Revision(committed.revision().0 + 1);
        self.committed
            .apply(next(&self.committed), Command::Commit(plan.delta));
        let tips = self
            .committed
            .gateways()
            .map(|(key, chain)| (key.clone(), chain.tip()));
        let activate = Command::Activate(tips.collect());
        self.committed.apply(next(&self.committed), activate);
    }

    /// The entries of all Gateways.
    pub(super) fn entries(&self) -> Vec<(GatewayEntryKey, GatewayEntry)> {
        let entries = self
            .committed
            .gateways()
            .flat_map(|(_, chain)| chain.entries().iter());
        Vec::from_iter(
            entries
                .map(|(key, value)| (decode("key", key).unwrap(), decode("entry", value).unwrap())),
        )
    }

    /// The namespace of the backend that gets each request; `None` if the request is refused.
    pub(super) fn reached(&self, requests: &[Request]) -> Vec<Option<String>> {
        let tables = Vec::from_iter(self.committed.gateways().map(|(key, chain)| {
            let ops = Vec::from_iter(chain.entries().iter().map(|(key, value)| Op {
                key: key.to_vec(),
                value: Some(value.to_vec()),
            }));
            let (hash, backend) = (
                chain.entries().hash(),
                &mut |key: &BackendKey, _, _: Option<&_>| key.clone(),
            );
            let empty = SubTable::empty(key.clone());
            empty
                .apply(Revision(0), chain.tip(), true, &ops, hash, backend)
                .unwrap()
        }));
        let reached = |request| Some(self.backend(&tables, request)?.namespace.to_string());
        requests.iter().map(reached).collect()
    }

    /// The steps of a shard. They do not read `is_closed`, because older shards do not know it.
    fn backend<'t>(
        &self,
        tables: &'t [SubTable<BackendKey>],
        request: &Request,
    ) -> Option<&'t BackendKey> {
        let name = request.server_name.as_ref().unwrap_or(&request.host);
        // On a shared address, the member with the most specific listener gets the connection. Of equal ones, it can be that of `blog`.
        let listeners = tables
            .iter()
            .filter_map(|table| Some((table, table.listener_for(PORT, name)?)));
        let (table, listener) = listeners
            .rev()
            .max_by_key(|(_, listener)| listener.spec.hostname.as_ref().map(String::len))?;
        let spec = &listener.spec;
        let has_fact = |key: &_| {
            committed_fact(&self.committed, &FactKey::Certificate(Clone::clone(key))).is_some()
        };
        let needs_certificate = spec
            .client_validation
            .as_ref()
            .is_some_and(|of| of.required);
        if spec.protocol.terminates_tls() && !spec.certificates.iter().any(has_fact)
            || needs_certificate && !request.has_credentials
            || request.server_name.is_some() == (spec.protocol == ListenerProtocol::Http)
        {
            return None;
        }
        if !matches!(
            spec.protocol,
            ListenerProtocol::Http | ListenerProtocol::Https
        ) {
            let rule = table.stream_rule(&listener.key, name)?;
            let policies = table.stream_policies(&listener.key, rule);
            let is_admitted = policies.is_none_or(|of| of.admits_connection(CLIENT.into()));
            return rule.pick(0).filter(|_| is_admitted);
        }
        let headers = Headers::from_iter([("x-team", HeaderValue::from_static("a"))]);
        let view = RequestView {
            host: &request.host,
            path: &request.path,
            query: Some("user=a"),
            method: &Method::GET,
            headers: &headers,
            body: None,
        };
        let Outcome::Matched(found) = table.route(PORT, &view) else {
            return None;
        };
        let (of_listener, rule) = (table.listener_extensions(PORT, &request.host), found.rule);
        let policies = table.policies(&found.listener.key, Some(rule));
        let chains = [
            Steps {
                inherited: &[],
                own: of_listener.map_or(&[], |of| &of.steps),
            },
            Steps {
                inherited: policies.map_or(&[], |of| &of.steps),
                own: &rule.steps,
            },
        ];
        let is_allowed = !table.is_misdirected(PORT, name, &request.host, found.listener)
            && chains.into_iter().all(|steps| passes(steps, request));
        rule.backends
            .first()
            .filter(|_| is_allowed)?
            .target
            .as_ref()
    }
}

/// Whether no step answers or refuses the request.
fn passes(steps: Steps<'_, BackendKey>, request: &Request) -> bool {
    let mut parts = Parts {
        uri: request.path.parse().unwrap(),
        ..Parts::default()
    };
    let (mut run, mut path) = (Run::default(), FilteredPath::default());
    let mut head = RequestHead::new(&mut parts, &mut path, CLIENT.into(), None);
    loop {
        match run.advance(steps, &mut head, &mut None) {
            Flow::Next => return true,
            Flow::Need(Need::BodyLimit(_) | Need::Session | Need::Counter(_)) => run.pass(steps),
            Flow::Need(_) if request.has_credentials => run.pass(steps),
            Flow::Need(_) | Flow::Respond(_) => return false,
        }
    }
}
