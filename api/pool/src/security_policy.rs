//! The SecurityPolicy and its CRD.
#![allow(clippy::duplicated_attributes)] // several columns have the same type

use kube::{CustomResource, KubeSchema};
use serde::{Deserialize, Serialize};

use crate::Size;
use crate::policy::{BackendRef, ConfigMapRef, PolicyStatus, SecretRef, TargetRef, TargetSelector};
use crate::processor::Processor;
use crate::route_filter::LongHeader;
use crate::schema::{ADDRESS_OR_CIDR, DURATION, HEADER_NAME, PATH, URL};

/// Each field is merged separately, and as a whole. After an invalid edit, the last valid version applies. Without one, the targets refuse all requests.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, CustomResource, KubeSchema)]
#[kube(
    group = "shardway.dev",
    version = "v1alpha1",
    kind = "SecurityPolicy",
    plural = "securitypolicies",
    shortname = "secp",
    category = "shardway",
    namespaced,
    status = "PolicyStatus",
    label("gateway.networking.k8s.io/policy", "Inherited"),
    doc = "Which clients can send requests.",
    printcolumn(
        name = "First target",
        type_ = "string",
        json_path = ".spec.targetRefs[0].name"
    ),
    printcolumn(
        name = "Accepted",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Accepted\")].reason"
    ),
    printcolumn(
        name = "Programmed",
        type_ = "string",
        json_path = ".status.ancestors[0].conditions[?(@.type==\"Programmed\")].reason"
    ),
    printcolumn(
        name = "Age",
        type_ = "date",
        json_path = ".metadata.creationTimestamp"
    )
)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.disable) || has(self.clientIPs) || has(self.cors) || has(self.csrf) || has(self.basicAuth) || has(self.apiKey) || has(self.jwt) || has(self.oidc) || has(self.authorization) || has(self.extAuth) || has(self.removeHeaders) || has(self.processors)", "set or disable at least one field"))]
#[x_kube(validation = ("!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetRefs) || self.targetRefs.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))", "a policy on a route cannot have the strategy Overrides; remove strategy"))]
#[x_kube(validation = ("!has(self.strategy) || self.strategy != 'Overrides' || !has(self.targetSelectors) || self.targetSelectors.all(t, !(t.kind in ['HTTPRoute', 'GRPCRoute']))", "a policy that selects routes cannot have the strategy Overrides; remove strategy"))]
#[x_kube(validation = ("has(self.targetRefs) || has(self.targetSelectors)", "set targetRefs or targetSelectors"))]
#[x_kube(validation = ("!has(self.targetRefs) || !has(self.targetSelectors) || size(self.targetRefs) + size(self.targetSelectors) <= 16", "targetRefs and targetSelectors can have 16 entries together; split the policy"))]
pub struct SecurityPolicySpec {
    /// Objects in this namespace. A policy in the operator's namespace can also target a GatewayClass or a Tenant.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub target_refs: Vec<TargetRef>,
    /// Objects in this namespace, by their labels. A route that is renamed keeps such a policy.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub target_selectors: Vec<TargetSelector>,
    /// Defaults (default): policies on more specific targets win. Overrides: this policy wins over them. Additive: its fields apply in addition to those of all other policies; cors is a default.
    #[schemars(extend("enum" = ["Defaults", "Overrides", "Additive"]))]
    pub strategy: Option<String>,
    /// Inherited fields that do not apply to the targets. Those from a policy with the strategy Overrides or Additive still apply.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 16),
        inner(pattern(
            "^(clientIPs|cors|csrf|basicAuth|apiKey|jwt|oidc|authorization|extAuth|removeHeaders|processors)$"
        ))
    )]
    pub disable: Vec<String>,
    /// All (default), or Any: a client must pass only one of clientIPs.allow, basicAuth, apiKey, jwt, oidc and extAuth of this policy.
    #[schemars(extend("enum" = ["All", "Any"]))]
    pub satisfy: Option<String>,
    /// Allowed and denied clients. Others get 403. It also applies to the TLS, TCP and UDP listeners of a target.
    #[serde(rename = "clientIPs")]
    pub client_ips: Option<ClientIps>,
    /// Which pages of other origins can read responses.
    pub cors: Option<Cors>,
    /// Refuses requests from pages of other origins with 403, except GET, HEAD and OPTIONS.
    pub csrf: Option<Csrf>,
    /// Basic authentication.
    pub basic_auth: Option<BasicAuth>,
    /// Authentication by a key, which the backend does not get.
    pub api_key: Option<ApiKey>,
    /// Authentication by a JSON Web Token. With oidc in the same policy, a client needs only one of the two.
    pub jwt: Option<Jwt>,
    /// A login for browsers with OpenID Connect.
    pub oidc: Option<Oidc>,
    /// Which requests pass after the authentication. Others get 403.
    pub authorization: Option<Authorization>,
    /// A service that must allow each request.
    pub ext_auth: Option<ExtAuth>,
    /// Headers that clients cannot send, because backends trust them. They are removed before all checks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(pattern(HEADER_NAME)))]
    pub remove_headers: Vec<String>,
    /// External processors, such as a web application firewall. They get each request in this order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 4))]
    pub processors: Vec<Processor>,
}

/// Addresses and ranges. A ClientPolicy decides where the address of a client comes from.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.allow) || has(self.deny)", "set allow or deny"))]
pub struct ClientIps {
    /// Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 1000), inner(pattern(ADDRESS_OR_CIDR)))]
    pub allow: Vec<String>,
    /// It wins over allow.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 1000), inner(pattern(ADDRESS_OR_CIDR)))]
    pub deny: Vec<String>,
}

/// The fields of the filter CORS of an HTTPRoute.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cors {
    /// For example https://example.com, https://*.example.com or *.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 253)))]
    pub allow_origins: Vec<String>,
    /// Whether requests can have cookies and other credentials.
    pub allow_credentials: Option<bool>,
    /// Methods, or *.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 9), inner(length(max = 32)))]
    pub allow_methods: Vec<String>,
    /// Headers of requests, or *.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 256)))]
    pub allow_headers: Vec<String>,
    /// Headers of responses that scripts can read, or *.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 256)))]
    pub expose_headers: Vec<String>,
    /// Seconds for which a browser keeps the answer to a preflight request; default: 5.
    #[schemars(range(min = 1))]
    pub max_age: Option<i32>,
    /// The labels for which a * in a host stands: Any (default), or One, as in ingress-nginx.
    #[schemars(extend("enum" = ["Any", "One"]))]
    pub wildcard_labels: Option<String>,
}

/// Protection against cross-site request forgery.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Csrf {
    /// Other origins whose pages can send any request, for example https://admin.example.com.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 253)))]
    pub trusted_origins: Vec<String>,
}

/// Basic authentication.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct BasicAuth {
    /// A file of htpasswd under the key auth, .htpasswd or users; or a key for each user, with a hash. Hashes: bcrypt up to cost 14, apr1, MD5-crypt, SHA-crypt, {SHA}, {SSHA} and {PLAIN}.
    pub secret_ref: PasswordsRef,
    /// Default: Restricted.
    #[schemars(pattern(r"^[ !#-\[\]-~]{1,128}$"))]
    pub realm: Option<String>,
    /// The header in which the backend gets the user.
    #[schemars(pattern(HEADER_NAME))]
    pub user_header: Option<String>,
}

/// A Secret with passwords.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PasswordsRef {
    /// Name.
    #[schemars(length(min = 1, max = 253))]
    pub name: String,
    /// Default: that of the policy. Another one needs a ReferenceGrant.
    #[schemars(length(max = 63), pattern("^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"))]
    pub namespace: Option<String>,
}

/// Authentication by a key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApiKey {
    /// Each key of the Secret is the name of a client, and its value is the API key.
    pub secret_ref: SecretRef,
    /// The first place that has a value counts. Default: the header X-API-Key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 8))]
    pub from: Vec<Place>,
    /// The header in which the backend gets the name of the client.
    #[schemars(pattern(HEADER_NAME))]
    pub user_header: Option<String>,
}

/// Where a request has a key or a token.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("self.type == 'Header' || !has(self.prefix)", "only a Header has a prefix"))]
pub struct Place {
    /// Header, Query or Cookie.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["Header", "Query", "Cookie"]))]
    pub type_: String,
    /// Name.
    #[schemars(pattern(HEADER_NAME))]
    pub name: String,
    /// Text before the value, for example "Bearer ".
    #[schemars(pattern("^[ -~]{1,64}$"))]
    pub prefix: Option<String>,
}

/// Authentication by a JSON Web Token.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Jwt {
    /// The claim iss of a token selects one.
    #[schemars(length(min = 1, max = 16))]
    pub providers: Vec<JwtProvider>,
    /// The first place that has a value counts. Default: the header Authorization, after "Bearer ".
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 8))]
    pub from: Vec<Place>,
    /// Tolerance for the claims exp and nbf; default: 60s, at most 10m.
    #[schemars(pattern(DURATION))]
    pub clock_skew: Option<String>,
    /// Whether a request without a token passes. One with an invalid token never does.
    pub optional: Option<bool>,
}

/// An issuer of tokens.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct JwtProvider {
    /// The claim iss.
    #[schemars(length(min = 1, max = 1024))]
    pub issuer: String,
    /// For an issuer with {tenantid}, as that of Entra ID: the permitted values of the claim tid, or * for all. It needs jwks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 256), inner(length(min = 1, max = 64)))]
    pub tenants: Vec<String>,
    /// The claim aud must contain one of them. The single value * accepts tokens for any audience.
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 1024)))]
    pub audiences: Vec<String>,
    /// Its public keys. Default: the URL in the discovery document of the issuer.
    pub jwks: Option<Jwks>,
    /// Default: all of these.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(min = 1, max = 9),
        inner(pattern("^((RS|PS)(256|384|512)|ES256|ES384|EdDSA)$"))
    )]
    pub algorithms: Vec<String>,
    /// Claims that the backend gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub claim_headers: Vec<ClaimHeader>,
}

/// The source of a JSON Web Key Set.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.configMapRef) != (has(self.uri) || has(self.backendRef))", "set either configMapRef, or uri and/or backendRef"))]
pub struct Jwks {
    /// A URL with https, or with http if backendRef is set.
    #[schemars(length(max = 1024), pattern(URL))]
    pub uri: Option<String>,
    /// Gets the calls instead of the host in the URL. Use it for an issuer in the cluster, or with a private certificate authority.
    pub backend_ref: Option<BackendRef>,
    /// The key set itself.
    pub config_map_ref: Option<ConfigMapRef>,
}

/// A claim that the backend gets. Clients cannot send this header.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ClaimHeader {
    /// A name, or a path with dots.
    #[schemars(length(min = 1, max = 256))]
    pub claim: String,
    /// Name of the header.
    #[schemars(pattern(HEADER_NAME))]
    pub header: String,
}

/// The authorization code flow of OpenID Connect, with PKCE.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.secretRef) || has(self.clientID)", "set secretRef; for a client without a secret, set clientID"))]
#[x_kube(validation = ("!(has(self.discoveryURL) && has(self.endpoints))", "set either discoveryURL or endpoints"))]
pub struct Oidc {
    /// The URL of the issuer, with https, or with http if backendRef is set.
    #[schemars(length(max = 1024), pattern(URL))]
    pub issuer: String,
    /// Gets the calls of the shards instead of the hosts in the URLs of the issuer.
    pub backend_ref: Option<BackendRef>,
    /// The discovery document, if it is not below the issuer, as with Azure AD B2C.
    #[serde(rename = "discoveryURL")]
    #[schemars(length(max = 1024), pattern(URL))]
    pub discovery_url: Option<String>,
    /// They replace the discovery document.
    pub endpoints: Option<Endpoints>,
    /// For an issuer with {tenantid}, as that of Entra ID: the permitted values of the claim tid, or * for all. It needs discoveryURL or endpoints.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 256), inner(length(min = 1, max = 64)))]
    pub tenants: Vec<String>,
    /// It has the keys client-id and client-secret.
    pub secret_ref: Option<SecretRef>,
    /// It replaces the key client-id. Without secretRef, the client is public.
    #[serde(rename = "clientID")]
    #[schemars(pattern("^[ -~]{1,256}$"))]
    pub client_id: Option<String>,
    /// Further parameters of the authorization request, such as access_type, audience or prompt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub parameters: Vec<Parameter>,
    /// Scopes in addition to openid; default: profile and email.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(pattern(r"^[!#-\[\]-~]{1,256}$")))]
    pub scopes: Vec<String>,
    /// The path to which the issuer sends the browser back; default: /oauth2/callback.
    #[schemars(length(max = 256), pattern(PATH))]
    pub callback_path: Option<String>,
    /// The path that ends a session; default: /oauth2/logout.
    #[schemars(length(max = 256), pattern(PATH))]
    pub logout_path: Option<String>,
    /// Where the browser goes after logoutPath. Default: end_session_endpoint of the issuer, with the parameter client_id.
    #[serde(rename = "logoutURL")]
    #[schemars(length(max = 1024), pattern("^(https?://|/)[!-~]*$"))]
    pub logout_url: Option<String>,
    /// Time after which the browser passes through the issuer again; default: 8h, from 1m to 720h.
    #[schemars(pattern(DURATION))]
    pub session_lifetime: Option<String>,
    /// Claims of the ID token that the backend gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub claim_headers: Vec<ClaimHeader>,
    /// Whether the backend gets the user's access token in the header Authorization. Shards renew it with the refresh token.
    pub forward_access_token: Option<bool>,
    /// Whether shards use the refresh token to update the claims of a session also without forwardAccessToken.
    pub refresh_claims: Option<bool>,
    /// Whether the session keeps the ID token, and the logout page of the issuer gets it as id_token_hint.
    #[serde(rename = "logoutWithIDToken")]
    pub logout_with_id_token: Option<bool>,
}

/// The URLs of an issuer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Endpoints {
    /// The login page.
    #[schemars(length(max = 1024), pattern(URL))]
    pub authorization: String,
    /// The token endpoint.
    #[schemars(length(max = 1024), pattern(URL))]
    pub token: String,
    /// The public keys.
    #[schemars(length(max = 1024), pattern(URL))]
    pub jwks: String,
    /// The UserInfo endpoint.
    #[schemars(length(max = 1024), pattern(URL))]
    pub user_info: Option<String>,
    /// The logout page.
    #[schemars(length(max = 1024), pattern(URL))]
    pub end_session: Option<String>,
}

/// A parameter of a URL.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Parameter {
    /// Name.
    #[schemars(pattern("^[-A-Za-z0-9_.]{1,64}$"))]
    pub name: String,
    /// The value, without escapes.
    #[schemars(length(max = 1024))]
    pub value: String,
}

/// Authorization by claim, user, method and path.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Authorization {
    /// The first rule that matches decides.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub rules: Vec<AuthorizationRule>,
    /// For requests that match no rule: Deny (default) or Allow.
    #[schemars(extend("enum" = ["Allow", "Deny"]))]
    pub default: Option<String>,
}

/// It matches if each of its fields matches.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("has(self.methods) || has(self.paths) || has(self.users) || has(self.claims) || has(self.clientIPs)", "set methods, paths, users, claims or clientIPs; use authorization.default for all other requests"))]
pub struct AuthorizationRule {
    /// Allow or Deny.
    #[schemars(extend("enum" = ["Allow", "Deny"]))]
    pub action: String,
    /// One of them must match.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(pattern("^[A-Z]{1,32}$")))]
    pub methods: Vec<String>,
    /// One of them must match.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 32))]
    pub paths: Vec<Path>,
    /// Users of basicAuth, clients of apiKey, or values of the claim sub. One of them must match.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 256), inner(length(min = 1, max = 256)))]
    pub users: Vec<String>,
    /// All of them must match.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16))]
    pub claims: Vec<Claim>,
    /// Addresses and ranges. One of them must contain the client IP.
    #[serde(default, rename = "clientIPs", skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 64), inner(pattern(ADDRESS_OR_CIDR)))]
    pub client_ips: Vec<String>,
}

/// A path, as in an HTTPRoute.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Path {
    /// PathPrefix (default) or Exact.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["PathPrefix", "Exact"]))]
    pub type_: Option<String>,
    /// The path.
    #[schemars(length(max = 1024), pattern(PATH))]
    pub value: String,
}

/// A condition on a claim.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct Claim {
    /// A name, or a path with dots.
    #[schemars(length(min = 1, max = 256))]
    pub name: String,
    /// Exact (default), or Wildcard: each * in a value stands for any text.
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["Exact", "Wildcard"]))]
    pub type_: Option<String>,
    /// The claim, or one of its elements, must have one of these values.
    #[schemars(length(min = 1, max = 64), inner(length(min = 1, max = 256)))]
    pub values: Vec<String>,
}

/// External authorization.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
#[x_kube(validation = ("!(has(self.path) && has(self.pathPrefix))", "set either path or pathPrefix"))]
#[x_kube(validation = ("!has(self.protocol) || self.protocol == 'HTTP' || !(has(self.path) || has(self.pathPrefix) || has(self.allowStatuses) || has(self.allowedResponseHeaders) || has(self.clientHeaders))", "path, pathPrefix, allowStatuses, allowedResponseHeaders and clientHeaders are only for the protocol HTTP"))]
#[x_kube(validation = ("has(self.path) || !has(self.setHeaders)", "setHeaders needs path"))]
#[x_kube(validation = ("!(has(self.path) && has(self.forwardBody))", "a call with path is a GET without a body; use pathPrefix"))]
#[x_kube(validation = ("!(has(self.cache) && has(self.forwardBody))", "a decision about a body cannot be cached; remove cache or forwardBody"))]
pub struct ExtAuth {
    /// The authorizer.
    pub backend_ref: BackendRef,
    /// HTTP (default), or GRPC for the protocol ext_authz of Envoy.
    #[schemars(extend("enum" = ["HTTP", "GRPC"]))]
    pub protocol: Option<String>,
    /// The path and query of each call, as with auth-url of ingress-nginx. The call is a GET with the original request in headers. The query can have the variables of a RouteFilter's actions.
    #[schemars(length(max = 1024), pattern("^/[!$-;=?-Z_a-{}~]*$"))]
    pub path: Option<String>,
    /// The header Host of each call, for an authorizer behind a proxy. Default for HTTP: the host of the request.
    #[schemars(
        length(max = 260),
        pattern("^[a-z0-9]([-a-z0-9.]*[a-z0-9])?(:[0-9]{1,5})?$")
    )]
    pub host: Option<String>,
    /// Precedes the path of the request, as in Envoy. It can end with the start of a query, such as ?path=. The call has the method of the request.
    #[schemars(length(max = 1024), pattern("^/[-A-Za-z0-9/._~!$&'()*+,;=:@%?]*$"))]
    pub path_prefix: Option<String>,
    /// The statuses that allow a request: Only200, or Any2xx, which is the default with path.
    #[schemars(extend("enum" = ["Only200", "Any2xx"]))]
    pub allow_statuses: Option<String>,
    /// Headers of the request that the authorizer gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(pattern(HEADER_NAME)))]
    pub allowed_headers: Vec<String>,
    /// Further headers of each call with path. The values can have the variables of a RouteFilter's actions; an empty result removes the header.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub set_headers: Vec<LongHeader>,
    /// Headers of the authorizer that the backend gets. Clients cannot send them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(pattern(HEADER_NAME)))]
    pub allowed_response_headers: Vec<String>,
    /// Headers of the authorizer that the client gets with an allowed request; default with path: Set-Cookie.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), inner(pattern(HEADER_NAME)))]
    pub client_headers: Vec<String>,
    /// Sends the body to the authorizer.
    pub forward_body: Option<ForwardBody>,
    /// Where a browser is sent after status 401. {url} stands for the escaped URL of its request. It can also have the variables of a RouteFilter's actions.
    #[serde(rename = "signInURL")]
    #[schemars(length(max = 1024), pattern("^(https?://|/)[!-~]*$"))]
    pub sign_in_url: Option<String>,
    /// The clients that are sent to signInURL: Browsers (default) that load a page, or All, as in ingress-nginx.
    #[schemars(extend("enum" = ["Browsers", "All"]))]
    pub sign_in_for: Option<String>,
    /// The status for requests that are refused because the authorizer fails. Default: 503.
    #[schemars(range(min = 400, max = 599))]
    pub failure_status: Option<i32>,
    /// Default: 10s, at most 1m.
    #[schemars(pattern(DURATION))]
    pub timeout: Option<String>,
    /// While the authorizer fails: Deny (default) or Allow.
    #[schemars(extend("enum" = ["Deny", "Allow"]))]
    pub on_failure: Option<String>,
    /// Reuses decisions that have allowed a request. Default: each request causes a call.
    pub cache: Option<AuthorizerCache>,
}

/// The decisions of an authorizer that shards remember.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuthorizerCache {
    /// All places of credentials that the authorizer reads. A decision is reused only for equal values, and for one host and client address.
    #[schemars(length(min = 1, max = 8))]
    pub by: Vec<Place>,
    /// Time for which a decision is reused, from 1s to 1h.
    #[schemars(pattern(DURATION))]
    pub ttl: String,
    /// URL (default): a decision applies to one method, path and query. Host: to all of them, for an authorizer that ignores them.
    #[schemars(extend("enum" = ["URL", "Host"]))]
    pub scope: Option<String>,
}

/// The body for an authorizer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct ForwardBody {
    /// Larger bodies get 413. At most 1Mi.
    pub max_size: Size,
}
