//! A browser logs in at the two examples that need an identity provider.

use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};

use perf_e2e::wait_for;

use super::Demo;
use super::issuer::Issuer;

impl Demo {
    /// The flags with which curl keeps cookies, and asks for a page.
    fn browser(&self) -> String {
        let jar = self.up.data.join("cookies");
        format!("-H 'Accept: text/html' -b {0} -c {0}", jar.display())
    }

    /// Opens a page, follows the login, and returns all responses.
    fn log_in(&self, target: &str) -> String {
        let flags = format!("{} -L --max-redirs 8", self.browser());
        let responses = self.curl(&flags, &format!("{}{target}", self.origin));
        assert!(
            responses.starts_with("HTTP/1.1 302")
                && responses.contains(&format!("\"path\":\"{target}\"")),
            "{responses}"
        );
        responses
    }
}

#[test]
fn a_session_of_oidc_works_on_each_shard_and_after_a_restart() {
    let (mut demo, issuer) = (Demo::start(&[]), Issuer::start());
    demo.add("oidc.yaml", |text| {
        text.replace("http://127.0.0.1:5556", &issuer.url)
    });
    demo.wait_for_status("", "/wiki", 401);
    let responses = demo.log_in("/wiki/page?a=b");
    assert!(
        responses.contains("\"x-email\":\"ann@demo.test\""),
        "{responses}"
    );

    let has_session = |demo: &Demo| {
        demo.shards().map(|shard| {
            let host = &demo.origin["http://".len()..];
            let flags = format!(
                "{} --connect-to {host}:{}",
                demo.browser(),
                &shard["http://".len()..]
            );
            demo.curl(&flags, &format!("{}/wiki", demo.origin))
                .starts_with("HTTP/1.1 200")
        })
    };
    assert_eq!(has_session(&demo), [true; 2]);
    demo.assert_hidden(&["secret-of-wiki"]);

    demo.up.stop();
    demo.up.run();
    demo.add("body-size.yaml", |text| text);
    demo.wait_for_status("", "/comments", 200);
    assert_eq!(has_session(&demo), [true; 2]);

    demo.curl(&demo.browser(), &format!("{}/oauth2/logout", demo.origin));
    assert_eq!(has_session(&demo), [false; 2]);
}

struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn oauth2_proxy_logs_a_browser_in() {
    let Some(program) = perf_testing::Counterpart::Oauth2Proxy.find() else {
        return;
    };
    let (demo, issuer) = (Demo::start(&[]), Issuer::start());
    let address = TcpListener::bind((demo.up.address(200), 0))
        .unwrap()
        .local_addr()
        .unwrap();
    let mut command = Command::new(program);
    command
        .env_clear()
        .args([
            "--provider=oidc",
            "--client-id=wiki",
            "--client-secret=example-secret-of-wiki",
            "--email-domain=*",
        ])
        .args([
            "--cookie-secret=0123456789abcdef",
            "--cookie-secure=false",
            "--set-xauthrequest",
        ])
        .arg(format!("--oidc-issuer-url={}", issuer.url))
        .arg(format!("--http-address={address}"))
        .arg(format!(
            "--whitelist-domain={}",
            &demo.origin["http://".len()..]
        ))
        .arg(format!("--redirect-url={}/oauth2/callback", demo.origin));
    let _running = Running(command.stdout(Stdio::null()).spawn().unwrap());
    wait_for("oauth2-proxy", || TcpStream::connect(address).ok());
    demo.add("oauth2-proxy.yaml", |text| {
        text.replace("127.0.0.1:4180", &address.to_string())
    });
    demo.wait_for_status("-H 'X-Auth-Request-Email: root'", "/reports", 401);

    let responses = demo.log_in("/reports/2?a=b&c=d");
    assert!(
        responses.contains("\"x-auth-request-email\":\"ann@demo.test\""),
        "{responses}"
    );
}
