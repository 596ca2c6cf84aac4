//! Who has sent a request.

use std::borrow::Cow;

use api_snapshot::config::ClaimHeader;
use http::header::AUTHORIZATION;
use http::{HeaderName, HeaderValue};
use serde_json::Value;

use crate::filter::header_name;
use crate::invalid::InvalidValue;

/// The result of an authentication.
#[derive(Debug, Default)]
pub struct Identity {
    /// The user of a password, the client of a key, or the claim `sub`.
    pub user: Option<String>,
    /// Those of a token or a session.
    pub claims: Value,
    /// Identifies the policies for which a session has all claims. `None` for other credentials.
    pub coverage: Option<Vec<u64>>,
    pub(super) headers: Vec<(HeaderName, HeaderValue)>,
}

impl Identity {
    /// A user without claims.
    pub fn of_user(user: &str, header: Option<&HeaderName>) -> Self {
        let header = header
            .cloned()
            .zip(HeaderValue::from_bytes(user.as_bytes()).ok());
        Self {
            user: Some(user.to_owned()),
            claims: Value::Null,
            coverage: None,
            headers: Vec::from_iter(header),
        }
    }

    /// The subject of verified claims. A claim with a control character gets no header.
    pub fn of_claims(claims: Value, headers: &ClaimHeaders) -> Self {
        let headers = headers.0.iter().filter_map(|(claim, name)| {
            let separator = if is_scope(claim) { " " } else { "," };
            let text = match find(&claims, claim)? {
                Value::Null => return None,
                object @ Value::Object(_) => object.to_string(),
                _ => Vec::from_iter(claim_values(&claims, claim)).join(separator),
            };
            Some((name.clone(), HeaderValue::from_bytes(text.as_bytes()).ok()?))
        });
        Self {
            headers: headers.collect(),
            user: claims["sub"].as_str().map(str::to_owned),
            claims,
            coverage: None,
        }
    }

    /// The user of a session. The backend also gets the access token, if there is one.
    pub fn of_session(
        claims: Value,
        coverage: Vec<u64>,
        headers: &ClaimHeaders,
        access_token: Option<&str>,
    ) -> Self {
        let mut identity = Self::of_claims(claims, headers);
        identity.coverage = Some(coverage);
        if let Some(Ok(mut value)) =
            access_token.map(|token| HeaderValue::try_from(format!("Bearer {token}")))
        {
            value.set_sensitive(true);
            identity.headers.push((AUTHORIZATION, value));
        }
        identity
    }
}

/// The claims that a backend gets, with their headers.
#[derive(Debug)]
pub struct ClaimHeaders(pub(crate) Vec<(String, HeaderName)>);

impl ClaimHeaders {
    pub(super) fn compile(specs: &[ClaimHeader]) -> Result<Self, InvalidValue> {
        let pairs = specs.iter().cloned();
        let pairs = pairs.map(|spec| Ok((spec.claim, header_name(spec.header)?)));
        pairs.collect::<Result<_, _>>().map(Self)
    }
}

/// The values of a claim as text: its elements if it is a list, its keys if it is an object, as the roles of Zitadel are, and the words of a scope (RFC 8693 section 4.2).
pub fn claim_values<'c>(
    claims: &'c Value,
    name: &str,
) -> impl Iterator<Item = Cow<'c, str>> + use<'c> {
    let claim = find(claims, name);
    let keys = claim
        .and_then(Value::as_object)
        .into_iter()
        .flat_map(|object| object.keys());
    let (words, elements) = match claim {
        Some(Value::String(text)) if is_scope(name) => (text.as_str(), &[][..]),
        Some(Value::Array(elements)) => ("", elements.as_slice()),
        Some(single) => ("", std::slice::from_ref(single)),
        None => ("", &[][..]),
    };
    let elements = elements.iter().filter_map(|element| match element {
        Value::String(text) => Some(Cow::Borrowed(text.as_str())),
        Value::Bool(_) | Value::Number(_) => Some(Cow::Owned(element.to_string())),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    });
    words
        .split_whitespace()
        .chain(keys.map(String::as_str))
        .map(Cow::Borrowed)
        .chain(elements)
}

/// A dot can separate two keys or belong to one, as in `kubernetes.io.namespace` and in URLs. The longest key comes first.
pub(super) fn find<'c>(claims: &'c Value, name: &str) -> Option<&'c Value> {
    let nested = || {
        name.rmatch_indices('.')
            .find_map(|(at, _)| find(claims.get(&name[..at])?, &name[at + 1..]))
    };
    claims.get(name).or_else(nested)
}

/// Lists the claims that the user has but the token omits (OpenID Connect Core 1.0 section 5.6.2). Entra ID omits more than 200 groups.
pub(super) const WITHHELD: &str = "_claim_names";

/// Whether the values of a claim are unknown.
pub(super) fn is_withheld(claims: &Value, name: &str) -> bool {
    // In the tokens of some flows, Entra ID has this claim instead.
    let has_groups = name == "groups"
        && matches!(
            claim_values(claims, "hasgroups").next().as_deref(),
            Some("true")
        );
    (has_groups || claims[WITHHELD].get(name).is_some()) && find(claims, name).is_none()
}

fn is_scope(name: &str) -> bool {
    matches!(name, "scope" | "scp")
}
