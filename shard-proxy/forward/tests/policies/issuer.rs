//! Signing keys, and a small OpenID provider.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard};

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{self, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Value, json};

use crate::passwords::basic;
use crate::site::{Message, response, server};
use crate::support::Scripted;

pub(crate) const CLIENT: &str = "shop";
pub(crate) const CLIENT_SECRET: &str = "client-s3cret";

/// It does not use the library with which the shard verifies.
pub(crate) struct Key {
    id: &'static str,
    pair: Pair,
}

enum Pair {
    Ec(EcdsaKeyPair),
    Ed(Ed25519KeyPair),
    Rsa(RsaKeyPair),
}

impl Key {
    pub(crate) fn ec(id: &'static str) -> Self {
        let pair = EcdsaKeyPair::generate(&signature::ECDSA_P256_SHA256_FIXED_SIGNING);
        Self {
            id,
            pair: Pair::Ec(pair.unwrap()),
        }
    }

    pub(crate) fn ed(id: &'static str) -> Self {
        Self {
            id,
            pair: Pair::Ed(Ed25519KeyPair::generate().unwrap()),
        }
    }

    pub(crate) fn rsa(id: &'static str) -> Self {
        let pair = RsaKeyPair::generate(aws_lc_rs::rsa::KeySize::Rsa2048);
        Self {
            id,
            pair: Pair::Rsa(pair.unwrap()),
        }
    }

    pub(crate) fn public(&self) -> &[u8] {
        match &self.pair {
            Pair::Ec(pair) => pair.public_key().as_ref(),
            Pair::Ed(pair) => pair.public_key().as_ref(),
            Pair::Rsa(pair) => pair.public_key().as_ref(),
        }
    }

    pub(crate) fn jwk(&self) -> Value {
        let (kid, public) = (self.id, self.public());
        match self.pair {
            Pair::Ec(_) => {
                json!({"kid": kid, "kty": "EC", "crv": "P-256", "x": base64(&public[1..33]), "y": base64(&public[33..])})
            }
            Pair::Ed(_) => json!({"kid": kid, "kty": "OKP", "crv": "Ed25519", "x": base64(public)}),
            // In DER, the modulus of 2048 bits follows 9 bytes.
            Pair::Rsa(_) => {
                json!({"kid": kid, "kty": "RSA", "use": "sig", "n": base64(&public[9..265]), "e": "AQAB"})
            }
        }
    }

    pub(crate) fn sign(&self, claims: &Value) -> String {
        let algorithm = match self.pair {
            Pair::Ec(_) => "ES256",
            Pair::Ed(_) => "EdDSA",
            Pair::Rsa(_) => "RS256",
        };
        self.sign_with(&json!({"alg": algorithm, "kid": self.id}), claims)
    }

    pub(crate) fn sign_with(&self, header: &Value, claims: &Value) -> String {
        let random = SystemRandom::new();
        token(header, claims, |text| match &self.pair {
            Pair::Ec(pair) => pair.sign(&random, text).unwrap().as_ref().to_vec(),
            Pair::Ed(pair) => pair.sign(text).as_ref().to_vec(),
            Pair::Rsa(pair) => {
                let mut bytes = vec![0; 256];
                pair.sign(&signature::RSA_PKCS1_SHA256, &random, text, &mut bytes)
                    .unwrap();
                bytes
            }
        })
    }
}

pub(crate) fn token(header: &Value, claims: &Value, sign: impl FnOnce(&[u8]) -> Vec<u8>) -> String {
    let text = [header, claims]
        .map(|part| base64(part.to_string()))
        .join(".");
    format!("{text}.{}", base64(sign(text.as_bytes())))
}

pub(crate) fn key_set(keys: &[&Key]) -> String {
    json!({"keys": Vec::from_iter(keys.iter().map(|key| key.jwk()))}).to_string()
}

pub(crate) fn base64(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

pub(crate) fn now() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_secs()
}

/// `base` with the members of `changes`. Null removes a member.
pub(crate) fn merged(mut base: Value, changes: &Value) -> Value {
    let members = base.as_object_mut().unwrap();
    members.extend(changes.as_object().unwrap().clone());
    members.retain(|_, value| !value.is_null());
    base
}

/// The parameters of a query or a form.
pub(crate) fn parameters(text: &str) -> HashMap<String, String> {
    let query = text.split_once('?').map_or(text, |(_, query)| query);
    form_urlencoded::parse(query.as_bytes())
        .into_owned()
        .collect()
}

/// It checks the client, the redirect URI and PKCE, and redeems each code and each refresh token once.
pub(crate) struct Provider {
    pub(crate) server: Scripted,
    pub(crate) url: String,
    state: Arc<Mutex<State>>,
}

pub(crate) struct State {
    pub(crate) key: Key,
    pub(crate) key_set: String,
    /// Replaces all responses.
    pub(crate) fault: Option<String>,
    /// Changes of the discovery document.
    pub(crate) discovery: Value,
    /// Changes of each ID token.
    pub(crate) claims: Value,
    pub(crate) user_info: Value,
    /// Changes of each response with tokens.
    pub(crate) tokens: Value,
    /// Whether the client has no secret.
    pub(crate) is_client_public: bool,
    pub(crate) signs_user_info: bool,
    /// The number in the only refresh token that is valid.
    pub(crate) refreshes: u32,
    /// The parameters of each login, by its code.
    codes: HashMap<String, HashMap<String, String>>,
}

impl Provider {
    pub(crate) fn start() -> Self {
        let key = Key::ec("first");
        let state = Arc::new(Mutex::new(State {
            key_set: key_set(&[&key]),
            key,
            fault: None,
            discovery: json!({}),
            claims: json!({}),
            user_info: json!({"sub": "ann"}),
            tokens: json!({}),
            is_client_public: false,
            signs_user_info: false,
            refreshes: 0,
            codes: HashMap::new(),
        }));
        let shared = Arc::clone(&state);
        let server = server(move |request| shared.lock().unwrap().answer(request));
        Self {
            url: format!("http://{}", server.address),
            server,
            state,
        }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// The number of requests for a path.
    pub(crate) fn calls(&self, path: &str) -> usize {
        let seen = self.server.seen();
        seen.iter()
            .filter(|text| Message::of_head(text).target() == path)
            .count()
    }

    /// Logs the user in at the URL to which a browser was sent. Returns the URL of the callback.
    pub(crate) fn authorize(&self, url: &str) -> String {
        assert!(
            url.starts_with(&format!("{}/authorize?", self.url)),
            "{url}"
        );
        let login = parameters(url);
        let fixed = [
            "response_type",
            "client_id",
            "scope",
            "code_challenge_method",
        ];
        assert_eq!(
            fixed.map(|name| &login[name]),
            ["code", CLIENT, "openid email", "S256"]
        );
        let code = format!("code-{}", login["nonce"]);
        let back = format!(
            "{}?code={code}&state={}",
            login["redirect_uri"], login["state"]
        );
        self.state().codes.insert(code, login);
        back
    }
}

impl State {
    fn answer(&mut self, request: &Message) -> String {
        if let Some(fault) = &self.fault {
            return fault.clone();
        }
        let scheme = request.header("x-forwarded-proto").unwrap();
        let url = format!("{scheme}://{}", request.header("host").unwrap());
        let body = match request.target() {
            "/.well-known/openid-configuration" | "/flow/configuration" => {
                let document = json!({
                    "issuer": url,
                    "jwks_uri": format!("{url}/keys"),
                    "authorization_endpoint": format!("{url}/authorize"),
                    "token_endpoint": format!("{url}/token"),
                    "userinfo_endpoint": format!("{url}/user"),
                });
                merged(document, &self.discovery)
            }
            "/keys" if request.header("accept").unwrap().contains("jwk-set+json") => {
                return response(200, &[], &self.key_set);
            }
            "/token" => match self.redeem(request, &url) {
                Ok(token) => merged(token, &self.tokens),
                Err(error) => {
                    // Some issuers quote the request.
                    let secret = parameters(request.body_text()).remove("client_secret");
                    let description = format!("code 7000215 for {}", secret.unwrap_or_default());
                    let body = json!({"error": error, "error_description": description});
                    return response(400, &[], &body.to_string());
                }
            },
            "/user" if self.user_info.is_null() => return response(401, &[], ""),
            "/user" if self.signs_user_info => {
                let user = merged(json!({"iss": url, "aud": CLIENT}), &self.user_info);
                return response(
                    200,
                    &[("content-type", "application/jwt")],
                    &self.key.sign(&user),
                );
            }
            "/user"
                if request
                    .header("authorization")
                    .is_some_and(|value| value.starts_with("Bearer access")) =>
            {
                self.user_info.clone()
            }
            _ => return response(404, &[], ""),
        };
        response(200, &[], &body.to_string())
    }

    fn redeem(&mut self, request: &Message, url: &str) -> Result<Value, &'static str> {
        let form = parameters(request.body_text());
        let is_client = match self.discovery.get("token_endpoint_auth_methods_supported") {
            _ if self.is_client_public => {
                form["client_id"] == CLIENT
                    && !form.contains_key("client_secret")
                    && request.header("authorization").is_none()
            }
            Some(_) => form
                .get("client_secret")
                .is_some_and(|secret| secret == CLIENT_SECRET),
            None => request.header("authorization") == Some(&basic(CLIENT, CLIENT_SECRET)),
        };
        is_client.then_some(()).ok_or("invalid_client")?;
        if form["grant_type"] == "refresh_token" {
            (form["refresh_token"] == format!("refresh-{}", self.refreshes))
                .then_some(())
                .ok_or("invalid_grant")?;
            self.refreshes += 1;
            let [access, refresh] =
                ["access", "refresh"].map(|kind| format!("{kind}-{}", self.refreshes));
            let claims = json!({"iss": url, "aud": CLIENT, "sub": "ann", "email": "ann@a.test", "exp": now() + 600});
            let token = self.key.sign(&merged(claims, &self.claims));
            return Ok(
                json!({"id_token": token, "access_token": access, "refresh_token": refresh}),
            );
        }
        let login = self.codes.remove(&form["code"]).ok_or("invalid_grant")?;
        let challenge = base64(digest(&SHA256, form["code_verifier"].as_bytes()));
        if challenge != login["code_challenge"] || form["redirect_uri"] != login["redirect_uri"] {
            return Err("invalid_grant");
        }
        let claims = json!({
            "iss": url, "aud": CLIENT, "sub": "ann", "email": "ann@a.test", "exp": now() + 600, "nonce": login["nonce"],
        });
        let token = self.key.sign(&merged(claims, &self.claims));
        Ok(
            json!({"id_token": token, "access_token": "access", "refresh_token": format!("refresh-{}", self.refreshes)}),
        )
    }
}
