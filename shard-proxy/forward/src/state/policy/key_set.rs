//! A JSON Web Key Set (RFC 7517), and the verification of a token with it (RFC 7519, RFC 8725).

use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{
    Algorithm, AlgorithmFamily, DecodingKey, Validation, dangerous, decode, decode_header,
};
use serde_json::Value;
use shard_proxy_table::step::names_issuer;

use super::unix_time;

/// Keys that one token can try. A token without `kid` would otherwise cost a verification for each key.
const TRIED_MAX: usize = 4;

/// Public keys for signatures.
pub(crate) struct KeySet(Vec<Key>);

struct Key {
    id: Option<String>,
    /// `alg`, if the key states it.
    algorithm: Option<String>,
    key: DecodingKey,
}

/// What a token must satisfy beside its signature.
pub(crate) struct Expected<'a> {
    pub(crate) issuer: &'a str,
    /// See [`names_issuer`].
    pub(crate) tenants: Option<&'a [String]>,
    /// False for a signed response of the UserInfo endpoint.
    pub(crate) needs_expiry: bool,
    /// Empty if `aud` is not checked.
    pub(crate) audiences: &'a [String],
    /// Empty for all with a public key.
    pub(crate) algorithms: &'a [String],
    pub(crate) skew_secs: u64,
}

/// Why a token is not valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TokenError {
    /// The issuer may have a newer set.
    UnknownKey,
    /// The issuer may have replaced the key without changing its `kid`.
    WrongSignature,
    /// With the part that is wrong, for the client.
    Invalid(&'static str),
}

impl KeySet {
    /// # Errors
    /// If it has no usable key. Such a set must not replace a good one.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, &'static str> {
        let keys = api_key_set::signing_keys(text)?
            .into_iter()
            .filter_map(|json| {
                let algorithm = json["alg"].as_str().map(str::to_owned);
                let jwk: Jwk = serde_json::from_value(json).ok()?;
                Some(Key {
                    key: DecodingKey::from_jwk(&jwk).ok()?,
                    id: jwk.common.key_id,
                    algorithm,
                })
            });
        let keys = Vec::from_iter(keys);
        (!keys.is_empty())
            .then_some(Self(keys))
            .ok_or("has no public key for signatures")
    }

    /// The claims of a valid token, and the Unix time at which it ends.
    pub(crate) fn verify(
        &self,
        token: &[u8],
        expected: &Expected<'_>,
    ) -> Result<(Value, u64), TokenError> {
        let header =
            decode_header(token).map_err(|_| TokenError::Invalid("the token is malformed"))?;
        let is_named = |name: &String| {
            name.parse::<Algorithm>()
                .is_ok_and(|named| named == header.alg)
        };
        let is_permitted =
            expected.algorithms.is_empty() || expected.algorithms.iter().any(is_named);
        if header.alg.family() == AlgorithmFamily::Hmac || !is_permitted {
            return Err(TokenError::Invalid("the algorithm is not permitted"));
        }
        if header.crit.is_some() {
            return Err(TokenError::Invalid("the header crit is not supported"));
        }
        // `check_claims` has our clock, and says what is wrong.
        let mut validation = Validation::new(header.alg);
        validation.required_spec_claims.clear();
        (validation.validate_exp, validation.validate_aud) = (false, false);
        let candidates = self.0.iter().filter(|key| {
            (header.kid.is_none() || key.id.is_none() || key.id == header.kid)
                && key.key.family() == header.alg.family()
                && key.algorithm.as_ref().is_none_or(is_named)
        });
        let mut error = TokenError::UnknownKey;
        for key in candidates.take(TRIED_MAX) {
            if let Ok(token) = decode::<Value>(token, &key.key, &validation) {
                let until = check_claims(&token.claims, expected, unix_time())
                    .map_err(TokenError::Invalid)?;
                return Ok((token.claims, until));
            }
            if header.kid.is_some() && key.id.is_some() {
                error = TokenError::WrongSignature;
            }
        }
        Err(error)
    }
}

/// The claims of a token that is not verified yet, if it has an issuer. They only select the keys.
pub(crate) fn unverified_claims(token: &[u8]) -> Option<Value> {
    let claims: Value = dangerous::insecure_decode_claims(token).ok()?;
    claims.get("iss").is_some().then_some(claims)
}

fn check_claims(claims: &Value, expected: &Expected<'_>, now: u64) -> Result<u64, &'static str> {
    if !names_issuer(claims, expected.issuer, expected.tenants) {
        return Err("the issuer is wrong");
    }
    let is_expected = |audience: &Value| expected.audiences.iter().any(|own| audience == own);
    let has_audience = match &claims["aud"] {
        Value::Array(audiences) => audiences.iter().any(is_expected),
        audience => is_expected(audience),
    };
    if !expected.audiences.is_empty() && !has_audience {
        return Err("the audience is wrong");
    }
    // A NumericDate can have a fraction.
    let time = |name: &str| claims[name].as_f64().map(|seconds| seconds as u64);
    let until = time("exp")
        .or((!expected.needs_expiry).then_some(u64::MAX))
        .ok_or("the token has no exp")?
        .saturating_add(expected.skew_secs);
    if now >= until {
        return Err("the token has expired");
    }
    if claims.get("nbf").is_some() && time("nbf").is_none_or(|from| from > now + expected.skew_secs)
    {
        return Err("the token is not valid yet");
    }
    Ok(until)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_skew_applies_in_both_directions() {
        let expected = Expected {
            issuer: "a",
            tenants: None,
            needs_expiry: true,
            audiences: &[],
            algorithms: &[],
            skew_secs: 60,
        };
        let claims = json!({"iss": "a", "nbf": 1000, "exp": 2000});
        let is_valid = |now| check_claims(&claims, &expected, now).is_ok();
        assert_eq!(
            [939, 941, 2059, 2061].map(is_valid),
            [false, true, true, false]
        );
    }
}
