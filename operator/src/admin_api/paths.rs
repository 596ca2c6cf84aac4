//! The list of paths, for `/api/v1` and for 404.

use api_telemetry::admin::Reply;
use serde_json::{Value, json};

/// Path, format and content. Field names in JSON are camelCase.
#[rustfmt::skip]
const PUBLIC: &[(&str, &str, &str)] = &[
    ("/healthz", "text", "whether the process works"),
    ("/readyz", "text", "whether this replica can serve shards"),
    ("/metrics", "text", "metrics for Prometheus"),
    ("/api/v1", "json", "this list"),
    ("/api/v1/info", "json", "version, revision, numbers of objects, Raft"),
    ("/api/v1/problems", "json", "errors and notes"),
    ("/api/v1/statuses", "json", "the status of each object; ?kind=, ?namespace= and ?name= select objects, and can be repeated"),
    ("/api/v1/attached", "json", "the number of accepted routes of each Gateway and ListenerSet; with the same parameters"),
    ("/api/v1/links", "json", "the ListenerSets, routes and backends of Gateways and ListenerSets, and the routes of backends; with the same parameters"),
    ("/api/v1/failing", "json", "the problems of objects, and of the routes that name them as parents; with the same parameters"),
    ("/api/v1/objects", "json", "uid, generation and file of each object in the folder; with the same parameters"),
    ("/api/v1/objects/GROUP/KIND/NAMESPACE/NAME", "json", "these and the status of one object; core and - stand for no group and no namespace"),
    ("/api/v1/bindings", "json", "addresses, ports and shards of each Gateway"),
    ("/api/v1/revisions", "json", "the last 1,000 revisions; ?last=N for fewer, ?changes=true for those that change objects or routing"),
    ("/api/v1/shards", "json", "the last report of each shard"),
    ("/api/v1/placement", "json", "the shards of tenants and Gateways; ?of= selects a tenant or a Gateway, and ?gateways=false omits the Gateways"),
    ("/api/v1/rebalance", "json", "the moves that a rebalance would cause"),
    ("/api/v1/usage", "json", "usage of tenants; ?from=YYYY-MM-DD&to=YYYY-MM-DD&daily=true&of=TENANT"),
    ("/api/v1/slo", "json", "error budgets; with the parameters of /api/v1/placement"),
    ("/api/v1/gateways", "json", "a page of Gateways with their state, budget and rates; ?q= searches, ?offset= and ?limit= select the page, ?visible= lists the reader's namespaces"),
    ("/api/v1/gateways/NAMESPACE/NAME", "json", "one Gateway with a page of its routes, and their backends"),
    ("/api/v1/routes", "json", "a page of routes; with the parameters of /api/v1/gateways"),
    ("/api/v1/routes/KIND/NAMESPACE/NAME", "json", "one route or Ingress with its rules, effective policies, recent responses and failed requests"),
    ("/api/v1/policies", "json", "a page of policies and RouteFilters with their targets; with the parameters of /api/v1/gateways"),
    ("/api/v1/services", "json", "a page of backends with their endpoints and routes; with the same parameters"),
    ("/api/v1/certificates", "json", "a page of certificates with their expiry and Gateways; with the same parameters"),
    ("/api/v1/migration", "json", "a page of Ingresses with the verdicts for their annotations; with the same parameters"),
    ("/api/v1/migration/NAMESPACE/NAME", "json", "the objects of the Gateway API for an Ingress"),
    ("/api/v1/held/KIND/NAMESPACE/NAME", "json", "how the newest version of a held object, or those that a Rollback pins, differ from the served one"),
    ("/api/v1/health/KIND/NAMESPACE/NAME", "json", "whether all shards serve the newest version of an object, and the problems of its clients"),
    ("/api/v1/changes", "json", "a page of changes with their authors, newest first"),
    ("/api/v1/diff", "json", "the objects that differ between two revisions; from=REVISION, to=REVISION"),
    ("/api/v1/manifests/KIND/NAMESPACE/NAME", "json", "an object as it was served; revision=REVISION"),
    ("/api/v1/rollback-plan", "json", "what a rollback would undo; revision=REVISION, tenant=NAME, target=KIND/NAMESPACE/NAME"),
    ("/api/v1/plan", "json", "what unsaved objects would do to requests; object=JSON, delete=KIND/NAMESPACE/NAME, secret=Secret/NAMESPACE/NAME"),
    ("/api/v1/rollouts", "json", "stages, held objects, Rollbacks, earlier versions and ended holds"),
    ("/api/v1/versions", "json", "the served and the newest generation of objects, with the causes; object=KIND/NAMESPACE/NAME"),
    ("/api/v1/specs", "json", "the served version of each object"),
    ("/api/v1/object-problems", "json", "a page of problems, each with its object; notes=true or false"),
    ("/api/v1/incidents", "json", "a page of the problems of the last day, grouped by cause; failing=true for the open ones"),
    ("/api/v1/choices/NAMESPACE", "json", "the Gateways, Services and classes for a route"),
    ("/api/v1/namespaces", "json", "the names of all namespaces"),
    ("/api/v1/namespaces/NAMESPACE", "json", "whether a namespace has a manifest or an object"),
    ("/api/v1/tenants", "json", "a page of tenants with quotas and budgets, the worst first"),
    ("/api/v1/tenants/namespace/NAMESPACE", "json", "the health, limits, traffic and usage of a namespace without a Tenant; for a Tenant, use tenants/tenant/NAME"),
    ("/api/v1/overview", "json", "totals, traffic and the busiest tenants"),
    ("/api/v1/pool", "json", "the shards with their load"),
];

/// These show the snapshot in its own types, which can change in each version.
#[rustfmt::skip]
const INTERNAL: &[(&str, &str, &str)] = &[
    ("/dump", "json", "the whole snapshot without secrets, for bug reports"),
    ("/api/v1/reach?address=&port=&host=[&tls=true][&udp=true]", "cbor", "the Gateways that a request can reach, for shardway explain"),
    ("/api/v1/entries/NAMESPACE/NAME[?host=]", "cbor", "the entries of a Gateway, for shardway explain"),
    ("/api/v1/backends/NAMESPACE/NAME/PORT[/UDP|/XBackend]", "cbor", "the endpoints of a backend, for shardway explain"),
    ("/api/v1/receipt?object=KIND/NAMESPACE/NAME/VERSION&since=[&until=]", "json", "whether shards serve objects without a status, for shardway apply"),
    ("/api/v1/draft?object=[&delete=][&secret=][&host=]", "cbor", "the entries that unsaved objects would cause, for the console"),
];

pub(super) fn index() -> Value {
    let paths = [(PUBLIC, false), (INTERNAL, true)].into_iter().flat_map(|(paths, internal)| {
        paths.iter().map(move |(path, format, content)| json!({"path": path, "format": format, "description": content, "internal": internal}))
    });
    json!({"paths": Vec::from_iter(paths)})
}

pub(super) fn not_found() -> Reply {
    Reply::not_found(&Vec::from_iter(PUBLIC.iter().map(|(path, ..)| *path)))
}
