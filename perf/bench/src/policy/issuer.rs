//! An OpenID provider at which one user is always logged in. It is called only before a measurement.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use anyhow::bail;
use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::rsa::KeySize;
use aws_lc_rs::signature::{KeyPair, RSA_PKCS1_SHA256, RsaKeyPair};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use serde_json::{Value, json};

/// The audience of all tokens, and the id of the client.
pub(super) const AUDIENCE: &str = "shop";
const MODULUS_BYTES: usize = 256;
/// Position of the modulus in the DER of a public key of this size (RFC 8017, A.1.1).
const MODULUS_AT: usize = 9;
const LIFETIME_SECS: u64 = 24 * 3600;

pub(super) struct Issuer {
    pub(super) address: SocketAddr,
    key: RsaKeyPair,
}

impl Issuer {
    /// It serves until the process ends.
    pub(super) fn start() -> anyhow::Result<Arc<Self>> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let issuer = Arc::new(Self {
            address: listener.local_addr()?,
            key: RsaKeyPair::generate(KeySize::Rsa2048)?,
        });
        let server = Arc::clone(&issuer);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                if let Err(error) = server.serve(&stream) {
                    eprintln!("issuer: {error:#}");
                }
            }
        });
        Ok(issuer)
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    pub(super) fn key_set(&self) -> Value {
        let modulus = &self.key.public_key().as_ref()[MODULUS_AT..][..MODULUS_BYTES];
        json!({"keys": [{"kty": "RSA", "alg": "RS256", "kid": "1", "e": "AQAB", "n": BASE64.encode(modulus)}]})
    }

    /// A token with the usual claims. Its size matters, because a cache must read all of it.
    pub(super) fn token(&self, nonce: &str) -> anyhow::Result<String> {
        let now = UNIX_EPOCH.elapsed()?.as_secs();
        let claims = json!({
            "iss": self.url(), "aud": AUDIENCE, "iat": now, "exp": now + LIFETIME_SECS, "nonce": nonce,
            "sub": "6f1c2a9e-3b7d-4e58-9a04-c5d8e2f1b736", "email": "ann@shop.test", "email_verified": true,
            "scope": "openid email profile orders:read orders:write", "groups": ["staff", "sales", "europe"],
        });
        let head = json!({"alg": "RS256", "typ": "JWT", "kid": "1"});
        let signed = [head, claims]
            .map(|part| BASE64.encode(part.to_string()))
            .join(".");
        let mut signature = [0; MODULUS_BYTES];
        self.key.sign(
            &RSA_PKCS1_SHA256,
            &SystemRandom::new(),
            signed.as_bytes(),
            &mut signature,
        )?;
        Ok(format!("{signed}.{}", BASE64.encode(signature)))
    }

    fn serve(&self, mut stream: &TcpStream) -> anyhow::Result<()> {
        stream.set_read_timeout(Some(Duration::from_secs(10)))?;
        let (mut reader, mut head) = (BufReader::new(stream), String::new());
        while reader.read_line(&mut head)? > 2 {}
        let lower = head.to_lowercase();
        let length = lower
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(Ok(0), str::parse)?];
        reader.read_exact(&mut body)?;
        let target = head.split(' ').nth(1).unwrap_or_default();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let form = [query.as_bytes(), &body]
            .into_iter()
            .flat_map(|part| form_urlencoded::parse(part).into_owned());
        let (status, json) = self.answer(path, &form.collect())?;
        let length = json.to_string().len();
        let response = format!(
            "HTTP/1.1 {status}\r\ncontent-type: application/json\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{json}"
        );
        Ok(stream.write_all(response.as_bytes())?)
    }

    /// The status with further headers, and the body.
    fn answer(
        &self,
        path: &str,
        form: &HashMap<String, String>,
    ) -> anyhow::Result<(String, Value)> {
        let url = self.url();
        let field = |name: &str| form.get(name).map_or("none", String::as_str);
        let json = match path {
            "/.well-known/openid-configuration" => json!({
                "issuer": url,
                "authorization_endpoint": format!("{url}/login"),
                "token_endpoint": format!("{url}/token"),
                "jwks_uri": format!("{url}/keys"),
            }),
            "/keys" => self.key_set(),
            "/login" => {
                // The code is the nonce, so that the issuer needs no state.
                let query = form_urlencoded::Serializer::new(String::new())
                    .extend_pairs([("code", field("nonce")), ("state", field("state"))])
                    .finish();
                return Ok((
                    format!("302 Found\r\nlocation: {}?{query}", field("redirect_uri")),
                    json!({}),
                ));
            }
            "/token" => {
                json!({"token_type": "Bearer", "access_token": "opaque", "expires_in": LIFETIME_SECS, "id_token": self.token(field("code"))?})
            }
            _ => bail!("unknown path {path}"),
        };
        Ok(("200 OK".into(), json))
    }
}
