//! oauth2-proxy as the authorizer: a browser logs in, and gets the renewed cookie of its session.

use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};

use api_snapshot::config::{AuthProtocol, BackendTarget, ExternalAuth, Filter};
use api_snapshot::facts::BackendProtocol::Http1;

use crate::support::{Scripted, Shard, backend_key, own_address, read_message, rule, wait_for};

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Stands in for the identity provider: it accepts each login, code and token.
fn provider(callback: String) -> Scripted {
    Scripted::new(move |_, stream, _| {
        while let Some(request) = read_message(stream) {
            let state = request
                .split(['&', '?', ' '])
                .find(|part| part.starts_with("state="));
            let body = r#"{"access_token": "token", "email": "ann@a.test"}"#;
            let head = state.map_or_else(
                || "200 OK\r\nContent-Type: application/json".to_owned(),
                |state| format!("302 Found\r\nLocation: {callback}?code=c&{state}"),
            );
            let _ = write!(
                stream,
                "HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            );
        }
    })
}

#[test]
fn a_browser_logs_in_and_its_session_is_renewed() {
    let Some(program) = perf_testing::Counterpart::Oauth2Proxy.find() else {
        return;
    };
    let check = Filter::ExternalAuth(Box::new(ExternalAuth {
        target: BackendTarget::Backend(backend_key("auth")),
        protocol: AuthProtocol::Http {
            path_prefix: String::new(),
            response_headers: vec!["x-auth-request-email".into()],
        },
        request_headers: vec!["cookie".into()],
        body_bytes_max: 0,
        copies_only_listed: false,
    }));
    let rules = vec![
        rule("/", &[("a", 1)], vec![check]),
        rule("/oauth2", &[("auth", 1)], vec![]),
    ];
    let (shard, backend) = (Shard::with(rules, |_| {}), Scripted::ok());
    let (address, callback) = (
        SocketAddr::new(own_address(), 4180),
        format!("http://{}/oauth2/callback", shard.address),
    );
    let provider = provider(callback.clone());
    let urls = ["login", "redeem", "profile", "validate"]
        .map(|name| format!("--{name}-url=http://{}/{name}", provider.address));
    let mut command = Command::new(program);
    command
        .env_clear()
        .args([
            "--provider=keycloak",
            "--client-id=a",
            "--client-secret=b",
            "--email-domain=*",
            "--skip-provider-button",
        ])
        .args([
            "--cookie-secret=0123456789abcdef",
            "--cookie-secure=false",
            "--cookie-refresh=2s",
        ])
        .args(["--upstream=static://200", "--set-xauthrequest"])
        .args([
            format!("--http-address={address}"),
            format!("--redirect-url={callback}"),
        ])
        .args(urls);
    let _running = Running(command.stdout(Stdio::null()).spawn().unwrap());
    wait_for(|| TcpStream::connect(address).ok());
    shard.backend("a", Http1, &[backend.address]);
    shard.backend("auth", Http1, &[address]);
    drop(shard.connect());

    let folder = tempfile::tempdir().unwrap();
    let jar = folder.path().join("cookies");
    let browse = || {
        let mut curl = Command::new("curl");
        curl.args(["-qsiL", "--noproxy", "*", "-m", "30", "-b"])
            .arg(&jar)
            .arg("-c")
            .arg(&jar);
        let output = curl
            .arg(format!("http://{}/page", shard.address))
            .output()
            .unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let login = browse();
    assert!(
        login.starts_with("HTTP/1.1 302") && login.ends_with("ok"),
        "{login}"
    );
    let renewal = wait_for(|| {
        Some(browse()).filter(|response| response.contains("set-cookie: _oauth2_proxy="))
    });
    assert!(renewal.starts_with("HTTP/1.1 200"), "{renewal}");
    let request = backend.seen().pop().unwrap();
    assert!(
        request.contains("x-auth-request-email: ann@a.test") && !request.contains("set-cookie"),
        "{request}"
    );
}
