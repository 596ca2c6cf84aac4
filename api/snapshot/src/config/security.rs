//! The fields of SecurityPolicies. They contain no secret: Secrets are facts.

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{AddressRange, BackendTarget, ExternalAuth, NameValue};
use crate::policy_facts::PolicyDataKey;

/// The part of an issuer that differs between its tenants. Entra ID writes it into its discovery document.
pub const TENANT_ID: &str = "{tenantid}";

/// `basicAuth` (RFC 7617).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct BasicAuth {
    /// The users and the hashes of their passwords.
    #[n(0)]
    pub users: PolicyDataKey,
    /// Printable ASCII without quotes and backslashes.
    #[n(1)]
    pub realm: String,
    /// The header in which the backend gets the user, lower-case.
    #[n(2)]
    pub user_header: Option<String>,
}

/// `apiKey`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ApiKeyAuth {
    /// The clients and the digests of their keys.
    #[n(0)]
    pub keys: PolicyDataKey,
    /// The first place that has a value counts.
    #[n(1)]
    pub from: Vec<CredentialPlace>,
    /// The header in which the backend gets the client's name, lower-case.
    #[n(2)]
    pub user_header: Option<String>,
}

/// Where a request has its key or its token.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum CredentialPlace {
    /// A header, after a prefix that is compared without case.
    #[n(0)]
    Header {
        /// Lower-case.
        #[n(0)]
        name: String,
        /// Can be empty.
        #[n(1)]
        prefix: String,
    },
    /// A query parameter.
    #[n(1)]
    Query(#[n(0)] String),
    /// A cookie.
    #[n(2)]
    Cookie(#[n(0)] String),
}

/// `jwt` (RFC 7519).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct JwtAuth {
    /// The claim `iss` selects one. Their issuers differ.
    #[n(0)]
    pub providers: Vec<JwtProvider>,
    /// The first place that has a value counts.
    #[n(1)]
    pub from: Vec<CredentialPlace>,
    /// Tolerance for `exp` and `nbf`.
    #[n(2)]
    pub clock_skew_secs: u32,
    /// Whether a request without a token passes. One with an invalid token never does.
    #[n(3)]
    pub is_optional: bool,
}

/// An issuer of tokens.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct JwtProvider {
    /// The claim `iss`.
    #[n(0)]
    pub issuer: String,
    /// The claim `aud` must contain one of them. Empty if it is not checked.
    #[n(1)]
    pub audiences: Vec<String>,
    /// Its public keys.
    #[n(2)]
    pub keys: KeySource,
    /// Permitted values of `alg`. Empty for all with a public key.
    #[n(3)]
    pub algorithms: Vec<String>,
    /// Claims that the backend gets.
    #[n(4)]
    pub claim_headers: Vec<ClaimHeader>,
    /// The values of the claim `tid` that can replace [`TENANT_ID`] in the issuer, or `*`. It needs level 4.
    #[n(5)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tenants: Option<Vec<String>>,
}

/// Where a JSON Web Key Set comes from.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum KeySource {
    /// A key of a ConfigMap.
    #[n(0)]
    Data(#[n(0)] PolicyDataKey),
    /// Each shard fetches it.
    #[n(1)]
    Remote {
        /// `None`: the URL in the discovery document of the issuer.
        #[n(0)]
        url: Option<String>,
        /// Gets the calls instead of the host in the URL.
        #[n(1)]
        backend: Option<BackendTarget>,
    },
}

/// A claim that the backend gets in a header.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct ClaimHeader {
    /// A name, or a path with dots.
    #[n(0)]
    pub claim: String,
    /// Lower-case.
    #[n(1)]
    pub header: String,
}

/// `oidc`: the authorization code flow of OpenID Connect.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct OidcLogin {
    /// The URL of the issuer.
    #[n(0)]
    pub issuer: String,
    /// Gets the calls instead of the hosts in the issuer's URLs.
    #[n(1)]
    pub backend: Option<BackendTarget>,
    /// The ID and the secret of the client. `None` for a public client.
    #[n(2)]
    pub client: Option<PolicyDataKey>,
    /// They include `openid`.
    #[n(3)]
    pub scopes: Vec<String>,
    /// The path to which the issuer sends the browser back.
    #[n(4)]
    pub callback_path: String,
    /// The path that ends a session.
    #[n(5)]
    pub logout_path: String,
    /// Time after which the browser passes through the issuer again.
    #[n(6)]
    pub lifetime_secs: u32,
    /// Claims that the backend gets.
    #[n(7)]
    pub claim_headers: Vec<ClaimHeader>,
    /// Whether the backend gets the access token.
    #[cbor(n(8), default)]
    pub forwards_access_token: bool,
    /// Replaces the logout page of the issuer.
    #[n(9)]
    pub logout_url: Option<String>,
    /// The settings that need level 4.
    #[cbor(n(10), skip_if = "LoginOptions::is_default")]
    #[serde(skip_serializing_if = "LoginOptions::is_default")]
    pub options: LoginOptions,
}

impl OidcLogin {
    /// Whether a session has the access token and the refresh token.
    pub fn keeps_tokens(&self) -> bool {
        self.forwards_access_token || self.options.refreshes_claims
    }
}

/// What only some issuers need.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct LoginOptions {
    /// Further parameters of the authorization request.
    #[n(0)]
    pub parameters: Vec<NameValue>,
    /// `None`: the well-known path below the issuer.
    #[n(1)]
    pub discovery_url: Option<String>,
    /// They replace the discovery document.
    #[n(2)]
    pub endpoints: Option<IssuerEndpoints>,
    /// As [`JwtProvider::tenants`].
    #[n(3)]
    pub tenants: Option<Vec<String>>,
    /// The ID of the client, if no Secret has it.
    #[n(4)]
    pub client_id: Option<String>,
    /// `refreshClaims`.
    #[n(5)]
    pub refreshes_claims: bool,
    /// Whether a session keeps its ID token for the logout.
    #[n(6)]
    pub keeps_id_token: bool,
}

impl LoginOptions {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The URLs of an issuer.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct IssuerEndpoints {
    /// The login page.
    #[n(0)]
    pub authorization: String,
    /// The token endpoint.
    #[n(1)]
    pub token: String,
    /// The public keys.
    #[n(2)]
    pub keys: String,
    /// The UserInfo endpoint.
    #[n(3)]
    pub user_info: Option<String>,
    /// The logout page.
    #[n(4)]
    pub logout: Option<String>,
}

/// `authorization`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Authorization {
    /// The first one that matches decides.
    #[n(0)]
    pub rules: Vec<AuthorizationRule>,
    /// Whether requests pass that match no rule.
    #[n(1)]
    pub allows_others: bool,
}

/// It matches if each list that is not empty has a matching element. All conditions on claims must match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct AuthorizationRule {
    /// Whether matching requests pass.
    #[n(0)]
    pub allows: bool,
    /// Upper-case.
    #[n(1)]
    pub methods: Vec<String>,
    /// Exact paths and prefixes, in normal form.
    #[n(2)]
    pub paths: Vec<super::PathMatch>,
    /// Users of `basicAuth`, clients of `apiKey`, or values of the claim `sub`.
    #[n(3)]
    pub users: Vec<String>,
    /// Each claim, with the values of which it must have one.
    #[n(4)]
    pub claims: Vec<(String, Vec<String>)>,
    /// As `claims`, but a `*` stands for any text. Like `clients`, it needs level 4.
    #[n(5)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wildcard_claims: Option<Vec<(String, Vec<String>)>>,
    /// The addresses of the client.
    #[n(6)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clients: Option<Vec<AddressRange>>,
}

/// `extAuth`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct PolicyAuthorizer {
    /// The fields that the filter ExternalAuth has too.
    #[n(0)]
    pub filter: ExternalAuth,
    /// The other fields.
    #[n(1)]
    pub options: AuthorizerOptions,
}

/// What only the authorizer of a policy can have.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct AuthorizerOptions {
    /// The path and query of each call, which is then a GET with the original request in headers, as with `auth_request` of nginx.
    #[n(0)]
    pub exact_target: Option<String>,
    /// Whether each status from 200 to 299 allows the request, and not only 200.
    #[n(1)]
    pub allows_any_success: bool,
    /// Where a browser is sent after status 401. `{url}` stands for the URL of its request.
    #[n(2)]
    pub sign_in_url: Option<String>,
    /// Headers of the authorizer that the client gets also if the request is allowed, lower-case.
    #[n(3)]
    pub client_headers: Vec<String>,
    /// Time for all attempts.
    #[n(4)]
    pub timeout_ms: u32,
    /// Whether requests pass while the authorizer fails.
    #[n(5)]
    pub allows_on_failure: bool,
    /// `None`: each request causes a call.
    #[n(6)]
    pub cache: Option<AuthorizerCache>,
    /// Replaces the header Host of each call.
    #[n(7)]
    pub host: Option<String>,
    /// Headers of each call, with templates as values. Needs level 4, as do variables in `exact_target` and `sign_in_url`.
    #[n(8)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub call_headers: Option<Vec<NameValue>>,
    /// Whether scripts are sent to `sign_in_url` too. Needs level 4.
    #[n(9)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signs_in_all: Option<bool>,
    /// Replaces 503 while the authorizer fails. Needs level 4.
    #[n(10)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_status: Option<u16>,
}

/// `extAuth.cache`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct AuthorizerCache {
    /// Requests share a decision only if all of these have equal values.
    #[n(0)]
    pub by: Vec<CredentialPlace>,
    /// Time for which a decision is reused.
    #[n(1)]
    pub ttl_secs: u32,
    /// Whether a decision also applies to other methods, paths and queries.
    #[n(2)]
    pub covers_host: bool,
}
