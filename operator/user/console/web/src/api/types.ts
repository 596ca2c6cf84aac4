// Generated from api/admin and operator/user/explain by operator/user/console/tests/typescript.rs. Do not edit.

/**
 * What happened to an object.
 */
export type Action = "created" | "changed" | "deleted";

/**
 * The way of a request through one Gateway.
 */
export type Answer = {
/**
 * `NAMESPACE/NAME`.
 */
gateway: string,
/**
 * The revision that its shards serve.
 */
revision: number,
/**
 * Port of the listener.
 */
port: number,
/**
 * Port to which clients connect.
 */
publicPort: number,
/**
 * Whether the port refuses connections without a header of the PROXY protocol.
 */
requiresProxyProtocol: boolean,
/**
 * `None` if no listener takes the request.
 */
listener: string | null,
/**
 * Of ClientPolicies.
 */
policies: Array<Field>,
/**
 * The filters that run before a rule is matched.
 */
listenerFilters: Array<string>,
/**
 * The path that is matched, if it differs from the path in the URL.
 */
matchedPath: string | null,
/**
 * `None` if no rule matches.
 */
rule: Rule | null,
/**
 * Of SecurityPolicies and TrafficPolicies: for the rule, or for the listener if no rule matches.
 */
requestPolicies: Array<Field>,
/**
 * What must be true for the outcomes, but depends on more than the request.
 */
assumptions: Array<string>,
/**
 * One, or one for each backend with a weight.
 */
outcomes: Array<Share>,
/**
 * From the statuses of the route, the listener and the policies, and of routes that the Gateway does not serve.
 */
problems: Array<string>,
/**
 * The records of the Gateway, the route and the policies, if an earlier version is served.
 */
versions: Array<VersionRecord>,
/**
 * Why other rules are not selected, the closest first.
 */
similarRules: Array<SimilarRule>,
/**
 * Number of matches for other hosts or listeners that `similar_rules` omits.
 */
matchesForOtherHosts: number, };

/**
 * A backend of a rule.
 */
export type Backend = {
/**
 * `NAMESPACE/NAME:PORT`; `None` if the reference does not resolve.
 */
name: string | null,
/**
 * Its weight.
 */
weight: number,
/**
 * Empty also if the reader may not see its namespace.
 */
endpoints: Array<Endpoint>,
/**
 * Of its BackendPolicy.
 */
policies: Array<Field>,
/**
 * Its filters and other settings.
 */
steps: Array<Step>, };

/**
 * A port of a backend.
 */
export type BackendNode = {
/**
 * A Service or an XBackend.
 */
object: ObjectRef,
/**
 * Its port.
 */
port: number | null,
/**
 * Whether a served rule refers to it. Always true outside the reader's namespaces.
 */
resolved: boolean,
/**
 * Endpoints that get requests; `None` outside the reader's namespaces.
 */
readyEndpoints: number | null,
/**
 * All endpoints; `None` outside the reader's namespaces.
 */
endpoints: number | null,
/**
 * Whether many requests of one of the reader's routes fail for it.
 */
isFailing: boolean, };

/**
 * The requests of a route that were meant for one backend.
 */
export type BackendResponses = {
/**
 * A Service or an XBackend.
 */
object: ObjectRef,
/**
 * Its port.
 */
port: number,
/**
 * Their number.
 */
requests: number,
/**
 * Those that count against the objective for availability.
 */
failed: number,
/**
 * `None` without requests.
 */
latency: Latency | null,
/**
 * Empty outside the reader's namespaces.
 */
ejected: Array<EjectedEndpoint>, };

/**
 * The error budgets of the last 30 days.
 */
export type Budget = {
/**
 * The requests in this time.
 */
requests: number,
/**
 * The part of the allowed failures that remains: at most 1, negative if there were more.
 */
availabilityRemaining: number,
/**
 * The same for slow requests.
 */
latencyRemaining: number,
/**
 * The requests that must not fail.
 */
availabilityPercent: number,
/**
 * The requests that must not be slow.
 */
latencyPercent: number,
/**
 * The latency above which a request is slow.
 */
latencyMs: number, };

/**
 * The causes of an earlier version.
 */
export type Cause = "Pinned" | "Reverted" | "Staged" | "BatchIncomplete" | "KeptRules" | "LastCertificate" | "LastValid" | "Unread" | "Fallback" | "PreviousTargets";

/**
 * A certificate of a listener.
 */
export type Certificate = {
/**
 * The Secret.
 */
secret: ObjectRef,
/**
 * The end of its validity, in seconds since the Unix epoch.
 */
notAfter: number, };

/**
 * A certificate that listeners serve.
 */
export type CertificateRow = {
/**
 * Its Secret and its expiry.
 */
certificate: Certificate,
/**
 * Its first 16 DNS names.
 */
dnsNames: Array<string>,
/**
 * Gateways and ListenerSets.
 */
usedBy: UsedBy, };

/**
 * A revision that changed objects.
 */
export type Change = {
/**
 * Its number.
 */
revision: number,
/**
 * Whether a backup has brought it from an earlier epoch. Its number then means nothing to a diff or a Rollback.
 */
isRestored: boolean,
/**
 * When the operator saw the change, in milliseconds since the Unix epoch.
 */
atMs: number,
/**
 * The reader's objects among the first 16.
 */
objects: Array<ChangedObject>,
/**
 * The number of further objects; always 0 for a reader of some namespaces.
 */
moreObjects: number,
/**
 * The reader's Gateways whose configuration it changed.
 */
gateways: Array<ObjectRef>, };

/**
 * An object in a [`Change`].
 */
export type ChangedObject = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * What happened to it.
 */
action: Action,
/**
 * The field manager that made the change: `kubectl-edit`, `argocd-controller`, or `shardway-console:USER`. A client chooses this name
 * itself. A deletion and a change in a folder have none.
 */
author: string | null,
/**
 * In a folder: the file that has the object now.
 */
file: string | null, };

/**
 * The values for the fields of a form. Each list has at most 500 items, and a user can always type another value.
 */
export type Choices = {
/**
 * The Gateways of the namespace, and those that serve its routes.
 */
gateways: Array<ParentChoice>,
/**
 * Its Services; empty if the user may not list them.
 */
services: Array<ServiceChoice>,
/**
 * The names of its Secrets of the type `kubernetes.io/tls`; empty if the user may not list them.
 */
certificates: Array<string>,
/**
 * The GatewayClasses of this installation.
 */
classes: Array<string>,
/**
 * Those of them that have a shared address.
 */
sharedClasses: Array<string>,
/**
 * Those of HTTPRoute, Gateway, SecurityPolicy, TrafficPolicy, Secret and RoleBinding that the user may create here. The console adds them.
 */
creatable: Array<string>, };

/**
 * An edit whose object someone else has changed, created or deleted.
 */
export type Conflict = {
/**
 * The object of the edit.
 */
object: ObjectRef,
/**
 * Its version now; `None` if it is deleted, and for a Secret.
 */
current: Document | null, };

/**
 * The objects of the Gateway API for an Ingress, and for those of its namespace that share a host with it.
 */
export type Converted = {
/**
 * The converted Ingresses.
 */
ingresses: Array<ObjectRef>,
/**
 * Whether the manifests can have values from ConfigMaps of their namespace.
 */
hasOwnConfigMaps: boolean,
/**
 * One manifest for each object, in the order in which they must be applied. The operator writes JSON, the console YAML.
 */
manifests: Array<string>, };

/**
 * An object as the user edits it.
 */
export type Document = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * One YAML document, with its comments, without the status and the metadata that a server assigns.
 */
yaml: string,
/**
 * Changes with each edit of the object, but not with its status.
 */
version: string,
/**
 * The tool that would overwrite an edit. The page then offers a patch instead.
 */
managedBy: Manager | null,
/**
 * Why the console cannot save it.
 */
readOnly: string | null,
/**
 * In a folder: its file.
 */
file: string | null, };

/**
 * The change of one object. It has no `Debug`, because it can contain a Secret.
 */
export type Edit = {
/**
 * The object. `yaml` must define it. A Secret, a Namespace or a RoleBinding can only be created.
 */
object: ObjectRef,
/**
 * The new document; `None` deletes the object.
 */
yaml: string | null,
/**
 * The version on which the edit is based; `None` creates the object.
 */
version: string | null, };

/**
 * The changes of one save, at most 16, in any order.
 */
export type Edits = {
/**
 * One for each object.
 */
edits: Array<Edit>, };

/**
 * A field of a policy that is in effect.
 */
export type EffectiveField = {
/**
 * Its name in the spec.
 */
field: string,
/**
 * A summary; empty if the policy is outside the reader's namespaces.
 */
value: string,
/**
 * The summary with the units that users write, if it differs.
 */
text?: string,
/**
 * The policy or the Ingress. Outside the reader's namespaces, its namespace and name are empty.
 */
source: ObjectRef,
/**
 * For an Ingress: the annotations that set it.
 */
annotations: string | null,
/**
 * Whether a policy of the route cannot replace it.
 */
isEnforced: boolean,
/**
 * `all rules`, some rules or listeners, or a backend.
 */
appliesTo: string, };

/**
 * An endpoint that shards pass over while the backend has a healthy one.
 */
export type EjectedEndpoint = {
/**
 * `HOST:PORT`.
 */
address: string,
/**
 * The shards that have ejected it.
 */
shards: Array<number>, };

/**
 * An endpoint of a backend.
 */
export type Endpoint = {
/**
 * `HOST:PORT`.
 */
address: string,
/**
 * Whether it gets new requests.
 */
ready: boolean, };

/**
 * Why a request has failed.
 */
export type Error = {
/**
 * The kind of failure.
 */
code: ErrorCode,
/**
 * The cause and the fix, in English.
 */
message: string, };

/**
 * A kind of failure, with its HTTP status.
 */
export type ErrorCode = "invalid" | "unauthenticated" | "forbidden" | "notFound" | "unavailable";

/**
 * A request without its host.
 */
export type ExampleRequest = {
/**
 * Its method.
 */
method: string,
/**
 * Its path with the query.
 */
target: string,
/**
 * Each as `name: value`.
 */
headers: Array<string>, };

/**
 * A request to explain. It is not sent. It has no `Debug`, because its headers can contain credentials.
 */
export type ExplainRequest = {
/**
 * The method.
 */
method: string,
/**
 * Its host and port select the Gateway. Schemes: http (default), https, tcp, tls, udp.
 */
url: string,
/**
 * `NAME: VALUE`.
 */
headers: Array<string>,
/**
 * For rules with a `bodyMatch`.
 */
body?: string,
/**
 * `NAMESPACE/NAME`, if the URL does not select one. It is required with `edits`.
 */
gateway?: string,
/**
 * The client's address, for policies with lists of addresses; default: 127.0.0.1.
 */
from?: string,
/**
 * Drafts that count as saved.
 */
edits?: Array<Edit>, };

/**
 * The answers of all Gateways that a request can reach.
 */
export type Explanation = {
/**
 * At least one.
 */
gateways: Array<Answer>,
/**
 * The number of further Gateways that take the request equally.
 */
omittedGateways: number, };

/**
 * A request or a connection with an error. It has no query, no header and no body.
 */
export type FailedRequest = {
/**
 * Its end, in milliseconds since the Unix epoch.
 */
atMs: number,
/**
 * `NAMESPACE/NAME`.
 */
gateway: string,
/**
 * `_OTHER` for an unusual one; empty for a connection.
 */
method: string,
/**
 * A segment of the path that can be a credential is `*`. A connection has `tls`, `tcp` or `udp`, its server name and its port.
 */
url: string,
/**
 * The client IP, as policies see it.
 */
client: string,
/**
 * The time until the response headers.
 */
latencyMs: number,
/**
 * What the client got.
 */
response: Response,
/**
 * The policy that has refused it. Outside the reader's namespaces, its namespace and name are empty.
 */
policy: ObjectRef | null,
/**
 * The error that has ended a connection.
 */
error: string | null, };

/**
 * A field of a policy that is in effect. Its value can name a Secret, but never has the content of one.
 */
export type Field = {
/**
 * Its name in the spec.
 */
field: string,
/**
 * A summary; empty if the reader may not see the policy.
 */
value: string,
/**
 * The summary with the units that users write, if it differs.
 */
text?: string,
/**
 * `KIND NAMESPACE/NAME`; only the kind if the reader may not see the policy.
 */
from: string,
/**
 * Whether the policy has the strategy Overrides. Only the entries of SecurityPolicies and TrafficPolicies say so.
 */
overrides?: boolean, };

/**
 * A mistake in a draft.
 */
export type FieldError = {
/**
 * The object of the edit.
 */
object: ObjectRef,
/**
 * `spec.rules[0].backendRefs[1].port`; empty for the whole object.
 */
field: string,
/**
 * For a syntax error: the line in `yaml`, from 1.
 */
line: number | null,
/**
 * The cause and the fix.
 */
message: string, };

/**
 * A reason why requests do not get what the manifests intend.
 */
export type Finding = {
/**
 * What happens, and why.
 */
cause: string,
/**
 * What to do.
 */
fix: string,
/**
 * The object that the fix concerns, unless it is the route.
 */
object: ObjectRef | null,
/**
 * One of the requests.
 */
request: FailedRequest | null,
/**
 * Whether it can be harmless, as slow responses or requests for an unknown host can.
 */
isWarning: boolean,
/**
 * The cause that it can share with other objects.
 */
group: ProblemCause, };

/**
 * One Gateway, from its listeners to its endpoints.
 */
export type GatewayDetail = {
/**
 * As in the list.
 */
gateway: GatewayRow,
/**
 * The name of its GatewayClass.
 */
class: string | null,
/**
 * The shards that serve it.
 */
shards: Array<number>,
/**
 * The reader's policies on it.
 */
policies: Array<ObjectRef>,
/**
 * The routes that the query selects: first those with a problem, then the busiest.
 */
routes: Page<RouteNode>,
/**
 * The backends of the routes on this page.
 */
backends: Array<BackendNode>,
/**
 * The last 5 minutes, oldest first. A new leader begins with none.
 */
history: Array<Sample>,
/**
 * For each listener of the reader with recent clients or samples: what no route has counted.
 */
responses: Array<ListenerResponses>, };

/**
 * A Gateway in a list.
 */
export type GatewayRow = {
/**
 * The Gateway.
 */
object: ObjectRef,
/**
 * Whether it is outside the reader's namespaces, and is listed because it serves their routes. Then it has only its addresses and the
 * listeners of these routes.
 */
foreign: boolean,
/**
 * Whether it stands for a host of Ingresses, and so has no manifest.
 */
derived: boolean,
/**
 * `tenant/NAME` or `namespace/NAME`.
 */
tenant: string | null,
/**
 * From its status.
 */
addresses: Array<string>,
/**
 * Its own listeners, then those of the reader's ListenerSets; at most 64.
 */
listeners: Array<Listener>,
/**
 * The reader's routes that name it as a parent.
 */
routes: number,
/**
 * Those of them that have a problem.
 */
failingRoutes: number,
/**
 * Its state.
 */
health: Health | null,
/**
 * Its error budgets.
 */
budget: Budget | null,
/**
 * The last minute.
 */
rates: Rates | null, };

/**
 * A [`State`] with its reasons.
 */
export type Health = {
/**
 * The state.
 */
state: State,
/**
 * Each problem with its fix, or what a pending object waits for. Most begin with the path of a field.
 */
messages: Array<string>,
/**
 * Set for a route that shards serve. For a Gateway or a policy, it is set only in the response to a receipt.
 */
rollout: Rollout | null,
/**
 * Set if an earlier version is served on purpose.
 */
hold: Hold | null,
/**
 * Set if an earlier version is served for any cause, or if a hold has ended.
 */
version?: VersionRecord,
/**
 * The problems that its traffic and its shards show. The response to a receipt has none.
 */
findings: Array<Finding>,
/**
 * Whether many of its clients fail, or none of its shards reports.
 */
isFailing: boolean, };

/**
 * An object with the reason of its condition.
 */
export type HeldObject = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * For example `Pinned`, `Staged`, `Reverted` or `BatchIncomplete`.
 */
reason: string,
/**
 * The cause, and what to do.
 */
message: string, };

/**
 * Why the newest version of an object is held back.
 */
export type Hold = {
/**
 * `Pinned`, `Staged`, `Reverted` or `BatchIncomplete`.
 */
reason: string,
/**
 * The Rollback that pins it.
 */
rollback: ObjectRef | null, };

/**
 * Requests that get another route, or begin or cease to have one.
 */
export type HostChange = {
/**
 * The Gateway.
 */
gateway: ObjectRef,
/**
 * A hostname, which can have a wildcard; `*` for all.
 */
host: string,
/**
 * The port of the listener.
 */
port: number,
/**
 * The match, such as `/api` or `GET /api x-canary: true`.
 */
requests: string,
/**
 * The route that has them now. A route outside the user's namespaces has an empty namespace and name.
 */
from: ObjectRef | null,
/**
 * The route that would have them, in the same form.
 */
to: ObjectRef | null, };

/**
 * The reader's problems that have the same cause at the same time.
 */
export type Incident = {
/**
 * Their cause.
 */
cause: ProblemCause,
/**
 * When the leader first saw one of them, in milliseconds since the Unix epoch.
 */
sinceMs: number,
/**
 * When it last saw one; `None` while the incident is open.
 */
endedMs: number | null,
/**
 * Whether it is open, although no problem shows at this moment.
 */
isRecovering: boolean,
/**
 * The last text of each problem, the current ones first; at most 20.
 */
problems: Array<ObjectProblem>,
/**
 * The number of further problems.
 */
moreProblems: number,
/**
 * The last change in their namespaces within the 15 minutes before it began.
 */
change: Change | null, };

/**
 * An Ingress of any class.
 */
export type IngressRow = {
/**
 * The Ingress.
 */
object: ObjectRef,
/**
 * Its class.
 */
class: string | null,
/**
 * Its first 16 hosts.
 */
hosts: Array<string>,
/**
 * The worst of its settings, with `Ignored` as `Equal`; `None` if Shardway does not serve its class.
 */
verdict: Verdict | null,
/**
 * The worst first; at most 64.
 */
settings: Array<IngressSetting>, };

/**
 * An annotation or another field of an Ingress, or a key of the ConfigMap of ingress-nginx.
 */
export type IngressSetting = {
/**
 * The field or the key; an annotation without its prefix.
 */
name: string,
/**
 * What happens to it.
 */
verdict: Verdict,
/**
 * The difference, or the cause and the fix.
 */
message: string, };

/**
 * Percentiles of the time until the response headers, in milliseconds. Each is off by at most a quarter.
 */
export type Latency = { p50: number, p90: number, p99: number, };

/**
 * The query of a list. A list ignores the fields that do not apply to it.
 */
export type ListQuery = {
/**
 * Words that must all occur in the namespace, the name, a hostname, a path or a backend. Case is ignored. A URL selects the routes for its host and path.
 */
q?: string,
/**
 * Only this namespace.
 */
namespace?: string,
/**
 * Only what belongs to this Gateway, `NAMESPACE/NAME`.
 */
gateway?: string,
/**
 * Only this route, or only the changes of this object; `KIND/NAMESPACE/NAME`.
 */
object?: string,
/**
 * Only the Gateways, routes, changes or problems of this tenant, `tenant/NAME` or `namespace/NAME`.
 */
tenant?: string,
/**
 * Only objects with a problem, or only open incidents.
 */
failing?: boolean,
/**
 * Of the problems, only the notes or only the errors.
 */
notes?: boolean,
/**
 * The position of the first item; default: 0.
 */
offset?: number,
/**
 * The number of items; default: 50, at most 500.
 */
limit?: number,
/**
 * By default, items with a problem come first.
 */
sort?: SortKey,
/**
 * Reverses the order of `sort`.
 */
descending?: boolean, };

/**
 * A listener of a Gateway or a ListenerSet.
 */
export type Listener = {
/**
 * Its name; for a listener of a ListenerSet, with the namespace and the name of that.
 */
name: string,
/**
 * `HTTP`, `HTTPS`, `TLS`, `TCP` or `UDP`.
 */
protocol: string,
/**
 * The port in the manifest.
 */
port: number,
/**
 * The port to which clients connect. It differs if `shardway up` cannot bind a port below 1024.
 */
publicPort: number,
/**
 * The UDP port on which it serves HTTP/3, if any.
 */
http3Port: number | null,
/**
 * `None` for all hosts.
 */
hostname: string | null,
/**
 * Whether shards serve it.
 */
served: boolean,
/**
 * The certificates that it serves.
 */
certificates: Array<Certificate>, };

/**
 * The clients of a listener that have reached no route, and its TLS handshakes.
 */
export type ListenerResponses = {
/**
 * As in [`Listener`](crate::Listener); `None` for the clients whose host has no listener, or is not known.
 */
listener: string | null,
/**
 * What they have got.
 */
responses: Responses, };

/**
 * The ways to log in. Both are false without a login.
 */
export type LoginOptions = {
/**
 * A user can paste a token.
 */
token: boolean,
/**
 * `/oauth2/start?next=PATH` begins a login at an OpenID Connect issuer.
 */
oidc: boolean, };

/**
 * What becomes of a restriction, from the worst to the least bad.
 */
export type LossEffect = "opened" | "removed" | "weakened" | "changed";

/**
 * A restriction that requests have now, and would not have in full.
 */
export type LostRestriction = {
/**
 * The requests.
 */
requests: Requests,
/**
 * Its field or filter, such as `clientIPs`.
 */
restriction: string,
/**
 * The policy, the route or the Gateway that has it.
 */
source: ObjectRef,
/**
 * What becomes of it.
 */
effect: LossEffect,
/**
 * For `clientIPs`, an address that gains access.
 */
client: string | null, };

/**
 * A tool that applies objects from its own source.
 */
export type Manager = "argoCd" | "flux" | "helm" | "flagger";

/**
 * A subject with one role in one namespace.
 */
export type Member = {
/**
 * `Group`, `ServiceAccount` or `User`.
 */
kind: string,
/**
 * For a ServiceAccount, `NAMESPACE/NAME`.
 */
name: string,
/**
 * The namespace of the RoleBinding.
 */
namespace: string,
/**
 * The name of the Role or ClusterRole.
 */
role: string, };

/**
 * The subjects of the RoleBindings in a tenant's namespaces. A folder has none.
 */
export type Members = {
/**
 * At most 200, sorted.
 */
items: Array<Member>,
/**
 * The namespaces in which the reader may not list RoleBindings.
 */
forbidden: Array<string>,
/**
 * The namespaces in which the reader may create RoleBindings.
 */
changeable: Array<string>,
/**
 * Whether a limit has cut the list. Only the first 16 namespaces are read.
 */
isIncomplete: boolean, };

/**
 * The Ingresses of a reader.
 */
export type Migration = {
/**
 * Whether the installation serves Ingresses.
 */
isEnabled: boolean,
/**
 * The number of selected Ingresses for each worst verdict. `None` stands for those that are not served.
 */
counts: Array<[Verdict | null, number]>,
/**
 * The worst first.
 */
ingresses: Page<IngressRow>, };

/**
 * Where the console reads and writes objects.
 */
export type Mode = "folder" | "kubeconfig" | "login";

/**
 * A request for the manifest of a Secret whose content a browser cannot compute. Nothing is written.
 */
export type NewSecret = {
/**
 * Its namespace.
 */
namespace: string,
/**
 * Its name.
 */
name: string,
/**
 * What it contains.
 */
content: SecretContent, };

/**
 * How two versions of an object differ.
 */
export type ObjectDiff = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * What has happened to it.
 */
action: Action,
/**
 * A sentence for each host, rule, backend or other field. They quote the object.
 */
lines: Array<string>, };

/**
 * An object with its health.
 */
export type ObjectHealth = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * Its health.
 */
health: Health, };

/**
 * One line of the list of problems.
 */
export type ObjectProblem = {
/**
 * `None` for a problem of the installation, or of a file that cannot be read.
 */
object: ObjectRef | null,
/**
 * `FILE:LINE`, for a problem that is found while a folder is read.
 */
location: string | null,
/**
 * The cause and the fix.
 */
message: string,
/**
 * False for a note.
 */
error: boolean,
/**
 * Whether it is about the requests of the last minute. The manifest can be valid.
 */
isTraffic: boolean,
/**
 * Set for a problem of a namespace that has no object.
 */
namespace: string | null,
/**
 * The cause that it can share with other problems.
 */
group: ProblemCause, };

/**
 * An object of one of the kinds that Shardway reads.
 */
export type ObjectRef = {
/**
 * `HTTPRoute`.
 */
kind: string,
/**
 * Empty for a cluster-scoped kind.
 */
namespace: string,
/**
 * Its name.
 */
name: string, };

/**
 * The totals of the reader's namespaces.
 */
export type Overview = {
/**
 * The number of tenants.
 */
tenants: number,
/**
 * The number of Gateways.
 */
gateways: number,
/**
 * The number of routes and Ingresses.
 */
routes: number,
/**
 * Their requests.
 */
traffic: Traffic,
/**
 * The 6 tenants with the most requests in the last minute, the busiest first.
 */
busiest: Array<TenantSummary>, };

/**
 * A part of a list.
 */
export type Page<T> = {
/**
 * The items from `offset` on.
 */
items: Array<T>,
/**
 * The position of the first item.
 */
offset: number,
/**
 * The number of all items that the query selects.
 */
total: number, };

/**
 * A Gateway to which a route can attach.
 */
export type ParentChoice = {
/**
 * The Gateway.
 */
object: ObjectRef,
/**
 * As in the list of Gateways.
 */
listeners: Array<Listener>, };

/**
 * A user of `basicAuth`.
 */
export type Password = {
/**
 * The name, without a colon.
 */
user: string,
/**
 * 1 to 72 bytes.
 */
password: string, };

/**
 * A policy or a RouteFilter.
 */
export type PolicyRow = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * The names of its settings.
 */
fields: Array<string>,
/**
 * Its targets; for a RouteFilter, the objects that refer to it.
 */
usedBy: UsedBy,
/**
 * Its state.
 */
health: Health, };

/**
 * The pool of shards.
 */
export type Pool = {
/**
 * The ShardPool, whose `spec.drainedShards` drains a shard. A folder may have none.
 */
object: ObjectRef | null,
/**
 * `None` until the leader has sized the pool.
 */
size: PoolSize | null,
/**
 * The newest committed revision.
 */
revision: number,
/**
 * All pools, the main one first. `object` and `size` are those of the main one.
 */
pools: Array<PoolPlacement>,
/**
 * Each shard of each pool.
 */
shards: Array<ShardRow>,
/**
 * The console adds them, because it asks each one.
 */
replicas: Array<Replica>, };

/**
 * One pool.
 */
export type PoolPlacement = {
/**
 * The name of its ShardPool; `default` for a folder without one.
 */
name: string,
/**
 * The ShardPool, whose `spec.drainedShards` drains a shard.
 */
object: ObjectRef | null,
/**
 * The number of its first shard. Its other shards have the next numbers.
 */
firstShard: number,
/**
 * `None` until the leader has sized the pool.
 */
size: PoolSize | null,
/**
 * The number of its Gateways.
 */
gateways: number,
/**
 * The zones of its usable shards.
 */
zones: Array<string>, };

/**
 * The size of a pool.
 */
export type PoolSize = {
/**
 * The number of shards.
 */
shards: number,
/**
 * CPU that the common shards use or lack, in percent of their capacity.
 */
loadPercent: number,
/**
 * Why it has this size.
 */
reason: string,
/**
 * Why it is smaller than necessary, and the fix.
 */
shortage: string | null, };

/**
 * What a save would do. Nothing is written.
 */
export type Preview = {
/**
 * Mistakes that prevent the save.
 */
errors: Array<FieldError>,
/**
 * They also prevent the save.
 */
conflicts: Array<Conflict>,
/**
 * The problems that the statuses would report, such as a missing Service. They do not prevent the save.
 */
warnings: Array<FieldError>,
/**
 * Requests that would get another route; at most 50.
 */
hostChanges: Array<HostChange>,
/**
 * Matches that no request would reach, of the draft or because of it; at most 50.
 */
shadowed: Array<ShadowedMatch>,
/**
 * Restrictions that requests would lose; at most 50.
 */
lostRestrictions: Array<LostRestriction>,
/**
 * Why the last four lists may be incomplete, for example because the operator does not answer.
 */
incomplete: string | null, };

/**
 * What several problems can have in common.
 */
export type ProblemCause = {
/**
 * One line without numbers.
 */
title: string,
/**
 * Whether only the platform team can remove it.
 */
isPlatform: boolean,
/**
 * The name of a page in `runbooks/`, such as `undo-a-change.md`.
 */
runbook: string, };

/**
 * A limit for the number of objects.
 */
export type Quota = {
/**
 * The field in `spec.quota`.
 */
name: string,
/**
 * The objects that count.
 */
used: number,
/**
 * The limit.
 */
limit: number, };

/**
 * HTTP requests for each second, as the mean of a period.
 */
export type Rates = {
/**
 * All requests.
 */
requests: number,
/**
 * Those that count against the objective for availability.
 */
failed: number,
/**
 * Those that count against the objective for latency.
 */
slow: number, };

/**
 * A replica of the operator.
 */
export type Replica = {
/**
 * Its pod or its address.
 */
name: string,
/**
 * `leader`, `follower`, `candidate`, `learner`, `non-member` or `stalled`; `None` if it does not answer.
 */
role: string | null,
/**
 * Its version.
 */
version: string | null,
/**
 * The revision that it has applied.
 */
revision: number | null, };

/**
 * A class of requests.
 */
export type Requests = {
/**
 * Their Gateway.
 */
gateway: ObjectRef,
/**
 * A hostname, which can have a wildcard; `*` for all.
 */
host: string,
/**
 * The port of the listener.
 */
port: number,
/**
 * Their conditions, such as `/api` or `GET /api x-canary: true`. Empty for connections.
 */
matches: string,
/**
 * The method of an example. Empty for a connection.
 */
method: string,
/**
 * The URL of that example.
 */
url: string,
/**
 * Its headers, each as `name: value`.
 */
headers: Array<string>, };

/**
 * What a client has got.
 */
export type Response = {
/**
 * 499 if the client left before the response; 0 for a connection.
 */
status: number,
/**
 * Set for a gRPC call that has not succeeded.
 */
grpcStatus: number | null,
/**
 * The response flag or the connection flag, if the shard has answered or ended it.
 */
flag: string | null,
/**
 * `NAMESPACE/NAME:PORT`; `None` if the request was not meant for a backend yet.
 */
backend: string | null,
/**
 * Whether it counts against the objective for availability.
 */
isFailure: boolean,
/**
 * Why; `None` for a success.
 */
cause: string | null,
/**
 * What to do; `None` if nothing is known to help.
 */
fix: string | null, };

/**
 * The number of equal responses.
 */
export type ResponseCount = {
/**
 * One of them.
 */
response: Response,
/**
 * Their number.
 */
count: number, };

/**
 * The responses of the last minute, and the last requests with errors. A new leader begins with none.
 */
export type Responses = {
/**
 * All requests or connections. At a limit, `counts` has fewer.
 */
requests: number,
/**
 * `None` without requests.
 */
latency: Latency | null,
/**
 * The most frequent first; at most 50.
 */
counts: Array<ResponseCount>,
/**
 * The backends that had requests or have an ejected endpoint.
 */
backends: Array<BackendResponses>,
/**
 * From the last hour, the newest first; at most 20.
 */
failedRequests: Array<FailedRequest>, };

/**
 * `/api/v1/diff?from=41&to=44`. Without `to`, it compares with the newest revision.
 */
export type RevisionDiff = {
/**
 * The first objects that differ.
 */
objects: Array<ObjectDiff>,
/**
 * The number of all.
 */
total: number, };

/**
 * `/api/v1/rollback-plan?revision=41`, optionally with `tenant=NAME` and with `target=KIND/NAMESPACE/NAME`: what Rollbacks would do.
 */
export type RollbackPlan = {
/**
 * For `spec.epoch`.
 */
epoch: string,
/**
 * Each needs a Rollback.
 */
namespaces: Array<string>,
/**
 * From the served versions to the earlier ones.
 */
diff: RevisionDiff,
/**
 * The restrictions that would be lost. With any, the Rollbacks need `force`.
 */
lost: Array<string>,
/**
 * The changes that stay, and the backends that no longer exist.
 */
notes: Array<string>, };

/**
 * The shards that serve a version.
 */
export type Rollout = {
/**
 * Shards that have acknowledged it.
 */
serving: number,
/**
 * All shards of the Gateway.
 */
total: number,
/**
 * The revision that contains it.
 */
revision: number,
/**
 * From the change to the last acknowledgement, if this leader has seen both.
 */
tookMs: number | null, };

/**
 * `/api/v1/rollouts`. Only the leader has the lists.
 */
export type Rollouts = {
/**
 * The history of the revisions.
 */
epoch: string,
/**
 * The oldest revision to which all selected namespaces can go back.
 */
oldestRevision: number | null,
/**
 * The running stages, then the last ones of this leader, newest first.
 */
stages: Array<StageReport>,
/**
 * The first objects whose newest version is not served everywhere.
 */
held: Array<HeldObject>,
/**
 * The number of all such objects.
 */
heldTotal: number,
/**
 * The Rollbacks, each with the reason and the message of its condition Accepted.
 */
rollbacks: Array<HeldObject>,
/**
 * The first objects that are served in an earlier version for any cause, with the held ones.
 */
earlier: Array<VersionRecord>,
/**
 * The number of all such objects.
 */
earlierTotal: number,
/**
 * The objects whose hold has ended in the last 24 hours, the latest first.
 */
ended: Array<VersionRecord>, };

/**
 * A backend of a route.
 */
export type RouteBackend = {
/**
 * A Service or an XBackend.
 */
object: ObjectRef,
/**
 * Its port.
 */
port: number | null,
/**
 * Its share by weight, in the last rule in which it has other backends beside it; `None` without such a rule.
 */
percent: number | null, };

/**
 * One route.
 */
export type RouteDetail = {
/**
 * As in the list.
 */
route: RouteRow,
/**
 * The Gateways that serve it, directly or through a ListenerSet.
 */
gateways: Array<ObjectRef>,
/**
 * The last 5 minutes, oldest first. A new leader begins with none.
 */
history: Array<Sample>,
/**
 * The rules that shards serve; at most 64.
 */
rules: Array<RouteRule>,
/**
 * The fields of policies that apply to them, also the inherited ones.
 */
effectiveFields: Array<EffectiveField>,
/**
 * What its clients have got.
 */
responses: Responses,
/**
 * Causes of errors that its status does not report.
 */
findings: Array<Finding>,
/**
 * Only for an Ingress.
 */
settings: Array<IngressSetting>, };

/**
 * A route in the picture of a Gateway.
 */
export type RouteNode = {
/**
 * The route, with its rates on this Gateway.
 */
route: RouteRow,
/**
 * The names of the listeners that serve it.
 */
listeners: Array<string>, };

/**
 * A route in a list.
 */
export type RouteRow = {
/**
 * The route.
 */
object: ObjectRef,
/**
 * `spec.hostnames`.
 */
hostnames: Array<string>,
/**
 * The Gateways and ListenerSets in `spec.parentRefs`.
 */
parents: Array<ObjectRef>,
/**
 * Each backend once, at most 16.
 */
backends: Array<RouteBackend>,
/**
 * The reader's policies that target it.
 */
policies: Array<ObjectRef>,
/**
 * Its state.
 */
health: Health,
/**
 * The last minute.
 */
rates: Rates,
/**
 * The paths that its rules match, each once; at most 16. As in nginx, an exact path begins with `=`, and a regular expression with `~`.
 */
paths: Array<string>,
/**
 * Why many of its requests had errors in the last minute. `health` is only about the configuration.
 */
trafficProblems: Array<string>, };

/**
 * A rule as shards serve it.
 */
export type RouteRule = {
/**
 * `rules[0]`; for an Ingress, the field with the path.
 */
field: string,
/**
 * Its position in `spec.rules`. For an Ingress, that in a derived route.
 */
position: number,
/**
 * The name of the rule.
 */
name: string | null,
/**
 * Its first 16 hostnames; empty for all.
 */
hosts: Array<string>,
/**
 * Each as `GET /api x-canary: true`. Empty for connections.
 */
matches: Array<string>,
/**
 * Its own filters, timeouts and retries, and those of its backends.
 */
steps: Array<string>,
/**
 * These steps with the units that users write, if they differ.
 */
stepTexts?: Array<string>,
/**
 * Its backendRefs in their order, also those that do not resolve.
 */
backends: Array<RouteBackend>,
/**
 * Whether its backends differ in their own filters.
 */
hasDifferentFilters: boolean,
/**
 * A request that it matches, if one is known.
 */
example: ExampleRequest | null, };

/**
 * The rule that gets the request.
 */
export type Rule = {
/**
 * Its route.
 */
route: ObjectRef,
/**
 * Its position in `spec.rules`.
 */
index: number,
/**
 * Its name; for an Ingress, the field with its path.
 */
name: string | null,
/**
 * `None` for the rules of connections.
 */
matchIndex: number | null,
/**
 * Its filters and other settings.
 */
steps: Array<Step>,
/**
 * Its backends.
 */
backends: Array<Backend>, };

/**
 * The rates of 10 seconds.
 */
export type Sample = {
/**
 * The start of the period, in seconds since the Unix epoch.
 */
at: number,
/**
 * Its rates.
 */
rates: Rates, };

/**
 * The result of a save. It is complete if `errors` and `conflicts` are empty.
 */
export type Saved = {
/**
 * The objects that were written. All edits are checked before the first write, so a failed save rarely has any.
 */
saved: Array<SavedObject>,
/**
 * As in a [`Preview`].
 */
errors: Array<FieldError>,
/**
 * As in a [`Preview`].
 */
conflicts: Array<Conflict>, };

/**
 * An object that was written or deleted.
 */
export type SavedObject = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * Its new version; `None` if it was deleted, and for a Secret.
 */
document: Document | null,
/**
 * With this, `/api/v1/health/KIND/NAMESPACE/NAME?receipt=` reports the state of this version. `None` if there is no state to wait for.
 */
receipt: string | null, };

/**
 * The content of a [`NewSecret`].
 */
export type SecretContent = { "passwords": Array<Password> } | { "changedPasswords": {
/**
 * The name of the stored Secret, in the same namespace.
 */
secret: string,
/**
 * The users to add, or whose passwords change.
 */
passwords: Array<Password>, } } | { "selfSigned": Array<string> };

/**
 * A Service that a route can use.
 */
export type ServiceChoice = {
/**
 * Its name.
 */
name: string,
/**
 * Its TCP ports.
 */
ports: Array<number>, };

/**
 * A port of a Service or of an XBackend that a route or a policy refers to.
 */
export type ServiceRow = {
/**
 * The port, with its endpoints.
 */
backend: BackendNode,
/**
 * `TCP` or `UDP`.
 */
transport: string,
/**
 * The policies that target the Service.
 */
policies: Array<ObjectRef>,
/**
 * The routes that refer to the Service.
 */
usedBy: UsedBy, };

/**
 * The user of the console.
 */
export type Session = {
/**
 * Where objects are.
 */
mode: Mode,
/**
 * The name that the API server gives the user; `None` for a folder.
 */
user: string | null,
/**
 * Whether the user sees tenants, shards and the problems of the installation.
 */
admin: boolean,
/**
 * Whether the user sees all namespaces.
 */
allNamespaces: boolean,
/**
 * The user's namespaces, sorted; at most 1,000.
 */
namespaces: Array<string>,
/**
 * Whether the console still asks the API server about further namespaces.
 */
discovering: boolean,
/**
 * The folder of manifests, or the address of the API server.
 */
source: string,
/**
 * With `shardway up`: a browser opens the host of a route as `http://HOST.localhost:PORT`, or without the suffix if the host has it.
 */
browserPort: number | null,
/**
 * The chart's ClusterRoles are called `PREFIX-tenant-publisher` and so on.
 */
rolePrefix: string,
/**
 * The console's version.
 */
version: string, };

/**
 * A match whose requests all go to another rule.
 */
export type ShadowedMatch = {
/**
 * Its route.
 */
route: ObjectRef,
/**
 * Its position in `spec.rules`.
 */
rule: number,
/**
 * Its position in `matches`.
 */
position: number,
/**
 * The host for which it is shadowed; `*` for all.
 */
host: string,
/**
 * The route that gets its requests. A route outside the user's namespaces has an empty namespace and name.
 */
by: ObjectRef,
/**
 * The rule of that route; `None` outside the user's namespaces.
 */
byRule: number | null, };

/**
 * The last report of a shard.
 */
export type ShardRow = {
/**
 * Its number.
 */
shard: number,
/**
 * The name of its pool.
 */
pool: string,
/**
 * Whether it reports.
 */
state: ShardState,
/**
 * Whether `spec.drainedShards` lists it. The drain is complete when it has no Gateway.
 */
drained: boolean,
/**
 * Gateways on it, including those that join or leave.
 */
gateways: number,
/**
 * It has processed all messages up to this revision.
 */
revision: number | null,
/**
 * Its version; empty before the first report.
 */
version: string,
/**
 * Its topology zone.
 */
zone: string | null,
/**
 * CPU, in percent of its capacity.
 */
cpuPercent: number,
/**
 * Resident memory.
 */
memoryBytes: number,
/**
 * Memory, in percent of its limit; 0 without a limit.
 */
memoryPercent: number,
/**
 * Open connections of clients.
 */
connections: number,
/**
 * Requests in the last second.
 */
requestsPerSec: number, };

/**
 * Whether a shard reports.
 */
export type ShardState = "connected" | "silent" | "disconnected";

/**
 * An outcome with its probability.
 */
export type Share = {
/**
 * Up to 100.
 */
percent: number, } & ({ "action": "forward",
/**
 * `NAMESPACE/NAME:PORT`.
 */
backend: string,
/**
 * The Host header of a request, after all filters.
 */
host: string | null,
/**
 * Its path with the query, after all filters.
 */
target: string | null, } | { "action": "respond",
/**
 * The status.
 */
status: number,
/**
 * The response flag of an error.
 */
flag: string | null,
/**
 * Why.
 */
reason: string,
/**
 * The target of a redirect.
 */
location: string | null, } | { "action": "close",
/**
 * Why.
 */
reason: string, } | { "action": "hidden",
/**
 * What the reader may know.
 */
reason: string, });

/**
 * A match that is not selected.
 */
export type SimilarRule = {
/**
 * `HTTPRoute NAMESPACE/NAME rules[0].matches[1]`.
 */
candidate: string,
/**
 * The first reason.
 */
reason: string, };

/**
 * The column by which a list is sorted. A list without this column is sorted by name.
 */
export type SortKey = "name" | "requests" | "errors" | "expiry" | "endpoints";

/**
 * Changes of one tenant on their first shard.
 */
export type StageReport = {
/**
 * The revision that is tried.
 */
revision: number,
/**
 * The first objects.
 */
objects: Array<ObjectRef>,
/**
 * The number of all.
 */
objectsTotal: number,
/**
 * The first shard of each Gateway, without duplicates.
 */
shards: Array<number>,
/**
 * Its result.
 */
state: StageState,
/**
 * The figures, or the cause.
 */
message: string, };

/**
 * The result of a stage.
 */
export type StageState = "running" | "passed" | "noVerdict" | "reverted" | "interrupted";

/**
 * The state of the newest version of an object.
 */
export type State = "live" | "pending" | "degraded" | "failed";

/**
 * A filter or another setting of a rule or a backend.
 */
export type Step = {
/**
 * `filter`, `action`, `cors`, `timeout`, `retry`, `mirror`, `session`, `tls`, `wake` or `mode`.
 */
type: string,
/**
 * What it does.
 */
description: string,
/**
 * The description with the units that users write, if it differs.
 */
text?: string, };

/**
 * One tenant. A reader must see at least one of its namespaces, or all namespaces.
 */
export type TenantDetail = {
/**
 * As in the overview.
 */
tenant: TenantSummary,
/**
 * The first 64 of its namespaces that the reader sees.
 */
namespaces: Array<string>,
/**
 * The number of its namespaces that the reader sees.
 */
namespaceCount: number,
/**
 * `spec.hostnames` of its Tenant.
 */
hostnames: Array<string>,
/**
 * Where its users ask for a higher quota.
 */
contact: string | null,
/**
 * `Shuffle`, `Shared` or `Dedicated`.
 */
tier: string,
/**
 * The shards that serve its Gateways.
 */
shards: Array<number>,
/**
 * The requests of the reader's namespaces.
 */
traffic: Traffic,
/**
 * The limits for its traffic that are set.
 */
rateLimits: Array<TenantRateLimit>,
/**
 * `None` unless the reader sees all its namespaces.
 */
totals: TenantTotals | null, };

/**
 * The health of a tenant's Gateways and routes; for an administrator, also of its Tenant.
 */
export type TenantHealth = {
/**
 * The worst state. `None` without objects, and instead of `live` if some are unchecked.
 */
state: State | null,
/**
 * The number of objects that are not live.
 */
affected: number,
/**
 * The number of objects beyond the first 500 Gateways and the first 500 routes. Routes with a
 * problem are checked first.
 */
unchecked: number,
/**
 * The first 8 objects that are not live, the worst first.
 */
worst: Array<ObjectHealth>, };

/**
 * A limit for the traffic of a tenant.
 */
export type TenantRateLimit = {
/**
 * The field in `spec.budget`.
 */
name: string,
/**
 * Its value.
 */
limit: number,
/**
 * The current use, 0 to 100, rounded down to 10. `None` without a Tenant, and unless the
 * reader sees all namespaces of the tenant.
 */
usedPercent: number | null, };

/**
 * A Tenant, or a namespace with Gateways that no Tenant selects. The list begins with the smallest remaining budget.
 */
export type TenantRow = {
/**
 * `tenant/NAME` or `namespace/NAME`.
 */
id: string,
/**
 * The first 8 of its namespaces.
 */
namespaces: Array<string>,
/**
 * The number of all its namespaces.
 */
namespaceCount: number,
/**
 * `Shuffle`, `Shared` or `Dedicated`.
 */
tier: string,
/**
 * The shards that serve it.
 */
shards: Array<number>,
/**
 * Its blast radius: the other tenants that have no shard left if its shards fail.
 */
tenantsOnAllShards: number,
/**
 * The other tenants that lose some of their shards then.
 */
tenantsOnSomeShards: number,
/**
 * Each quota with its use.
 */
quotas: Array<Quota>,
/**
 * The sum of its Gateways; `None` without a Gateway.
 */
budget: Budget | null,
/**
 * Its Gateways without a remaining budget.
 */
exhaustedGateways: number,
/**
 * The last minute of its routes, also on the Gateways of others.
 */
rates: Rates,
/**
 * The messages of the conditions of its Tenant that are False.
 */
problems: Array<string>, };

/**
 * The part of a tenant that is in the reader's namespaces.
 */
export type TenantSummary = {
/**
 * `tenant/NAME` or `namespace/NAME`.
 */
id: string,
/**
 * The number of its Gateways.
 */
gateways: number,
/**
 * The number of its routes and Ingresses.
 */
routes: number,
/**
 * The health of these objects.
 */
health: TenantHealth,
/**
 * The last minute.
 */
rates: Rates, };

/**
 * The figures that the operator has only for a whole tenant.
 */
export type TenantTotals = {
/**
 * Each quota with its use.
 */
quotas: Array<Quota>,
/**
 * Its error budgets.
 */
budget: Budget | null,
/**
 * The days with traffic among the last 100, oldest first.
 */
usage: Array<UsageDay>, };

/**
 * A login with a pasted token. It has no `Debug`, so that no log can get it.
 */
export type TokenLogin = {
/**
 * A bearer token that the API server accepts.
 */
token: string, };

/**
 * The HTTP requests of some namespaces. A request counts for the namespace of its route, and
 * without a route for that of its Gateway. A new leader begins with none.
 */
export type Traffic = {
/**
 * The last minute.
 */
rates: Rates,
/**
 * The last 5 minutes, oldest first.
 */
history: Array<Sample>,
/**
 * The last 24 hours in periods of 15 minutes, oldest first. The last one is incomplete.
 */
day: Array<Sample>, };

/**
 * The traffic of a tenant on one day.
 */
export type UsageDay = {
/**
 * The start of the day in UTC, in seconds since the Unix epoch.
 */
at: number,
/**
 * HTTP and gRPC requests, including refused ones.
 */
requests: number,
/**
 * Bodies, tunnels and datagrams from clients.
 */
receivedBytes: number,
/**
 * Bodies, tunnels and datagrams to clients.
 */
sentBytes: number,
/**
 * CPU time of the shards; an estimate.
 */
cpuSeconds: number, };

/**
 * The reader's objects that use another one.
 */
export type UsedBy = {
/**
 * The first 16.
 */
objects: Array<ObjectRef>,
/**
 * The number of all.
 */
total: number, };

/**
 * What happens to a setting, from the best to the worst.
 */
export type Verdict = "equal" | "ignored" | "changed" | "omitted" | "refused";

/**
 * One reason why the newest version of an object is not served.
 */
export type VersionCause = {
/**
 * The kind of the reason.
 */
cause: Cause,
/**
 * The details, and what to do.
 */
message: string,
/**
 * Whether the owner of the object must act.
 */
isProblem: boolean,
/**
 * The Rollback that pins the object.
 */
rollback: ObjectRef | null, };

/**
 * The record of an object that is served in an earlier version, or whose hold has ended.
 *
 * `/api/v1/versions?object=KIND/NAMESPACE/NAME` returns a list of them. An object without a
 * record has no earlier version in service.
 */
export type VersionRecord = {
/**
 * The object.
 */
object: ObjectRef,
/**
 * False if the object is held and has no earlier version, such as a new member of a batch.
 */
isServed: boolean,
/**
 * The generation that shards serve, except the canary shard of a stage. `None` if it is not
 * known, and for a kind without generations.
 */
servedGeneration: number | null,
/**
 * `None` if the newest version is deleted or unread, and for a kind without generations.
 */
newestGeneration: number | null,
/**
 * When the first cause began, or else when the hold ended, in milliseconds since the Unix
 * epoch. It is exact to a second, and `None` if it is not known.
 */
sinceMs: number | null,
/**
 * Why the newest version is not served. A hold comes first. Empty if that version is served.
 */
causes: Array<VersionCause>,
/**
 * Why the last hold has ended, until the object changes again. `None` while there are causes
 * that hold the object.
 */
endOfHold: string | null, };
