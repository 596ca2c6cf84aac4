//! An OpenID provider at which one user is always logged in.

use std::collections::HashMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD as BASE64};
use serde_json::{Value, json};

/// The client in `oidc.yaml`.
const CLIENT: [&str; 2] = ["wiki", "example-secret-of-wiki"];

pub(super) struct Issuer {
    pub(super) url: String,
    key: EcdsaKeyPair,
}

impl Issuer {
    /// It serves until the process ends.
    pub(super) fn start() -> Arc<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let issuer = Arc::new(Self {
            url: format!("http://{}", listener.local_addr().unwrap()),
            key: EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).unwrap(),
        });
        let server = Arc::clone(&issuer);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let _ = server.serve(&stream);
            }
        });
        issuer
    }

    fn serve(&self, mut stream: &TcpStream) -> io::Result<()> {
        stream.set_read_timeout(Some(perf_e2e::TIMEOUT))?;
        let (mut reader, mut head) = (BufReader::new(stream), String::new());
        while reader.read_line(&mut head)? > 2 {}
        let lower = head.to_lowercase();
        let length = lower
            .lines()
            .find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |text| text.parse().unwrap())];
        reader.read_exact(&mut body)?;
        let target = head.split(' ').nth(1).unwrap_or_default();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let form = form_urlencoded::parse(query.as_bytes()).chain(form_urlencoded::parse(&body));
        let form = form.map(|(name, value)| (name.into_owned(), value.into_owned()));
        let (status, json) = self.answer(path, &head, &form.collect());
        write!(
            stream,
            "HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{json}",
            json.to_string().len()
        )
    }

    /// The status with further headers, and the body.
    fn answer(&self, path: &str, head: &str, form: &HashMap<String, String>) -> (String, Value) {
        let url = &self.url;
        let has_secret = head.contains(&STANDARD.encode(CLIENT.join(":")))
            || form
                .get("client_secret")
                .is_some_and(|secret| secret == CLIENT[1]);
        let json = match path {
            "/.well-known/openid-configuration" => json!({
                "issuer": url,
                "authorization_endpoint": format!("{url}/login"),
                "token_endpoint": format!("{url}/token"),
                "jwks_uri": format!("{url}/keys"),
                "id_token_signing_alg_values_supported": ["ES256"],
            }),
            "/keys" => {
                let (x, y) = self.key.public_key().as_ref()[1..].split_at(32);
                json!({"keys": [{"kty": "EC", "crv": "P-256", "kid": "1", "x": BASE64.encode(x), "y": BASE64.encode(y)}]})
            }
            "/login" => {
                // The code contains the nonce, so that the issuer needs no state.
                let code = format!("code-{}", form.get("nonce").map_or("", String::as_str));
                let query = form_urlencoded::Serializer::new(String::new())
                    .extend_pairs([("code", &code), ("state", &form["state"])])
                    .finish();
                return (
                    format!("302 Found\r\nLocation: {}?{query}", form["redirect_uri"]),
                    json!({}),
                );
            }
            "/token" if has_secret => {
                let token = self.token(&form["code"]["code-".len()..]);
                json!({"token_type": "Bearer", "access_token": "access", "id_token": token})
            }
            _ => return ("400 Bad Request".into(), json!({"error": "invalid_client"})),
        };
        ("200 OK".into(), json)
    }

    fn token(&self, nonce: &str) -> String {
        let claims = json!({"iss": self.url, "aud": CLIENT[0], "sub": "ann", "email": "ann@demo.test", "nonce": nonce, "exp": u32::MAX});
        let parts = [json!({"alg": "ES256", "kid": "1"}), claims]
            .map(|part| BASE64.encode(part.to_string()));
        let signed = parts.join(".");
        let signature = self
            .key
            .sign(&SystemRandom::new(), signed.as_bytes())
            .unwrap();
        format!("{signed}.{}", BASE64.encode(signature))
    }
}
