//! `logs` shows and follows the requests of one tenant, namespace or route.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use perf_e2e::{Up, bin, wait_for};
use serde_json::Value;

use super::run;

#[test]
fn only_the_selected_requests_are_shown_and_followed() {
    let up = Up::start_with("quickstart", vec![("SHARDWAY_ACCESS_LOG", "true".into())]);
    let request = |(namespace, gateway, port): (&str, &str, u16), host: &str, path: &str| {
        let (address, port, _) = up.binding(namespace, gateway, port);
        up.shell(&format!(
            "curl -s -H 'Host: {host}' http://{address}:{port}{path}"
        ));
    };
    let (web, api) = (("team-a", "web", 80), ("team-b", "api", 8080));
    request(web, "shop.team-a.test", "/own");
    request(web, "typo.team-a.test", "/unrouted");
    // More lines than the tail of both shards.
    for _ in 0..5 {
        request(api, "api.team-b.test", "/other");
    }
    for (flags, expected) in [
        ("--tenant team-b", &["/other"][..]),
        ("-n team-a", &["/own", "/unrouted"]),
        ("--route team-a/shop", &["/own"]),
    ] {
        wait_for(flags, || {
            let text = run(&up, &format!("logs {flags} --tail 2 -o json")).unwrap();
            let mut paths: Vec<String> = text.lines().map(path).collect();
            paths.sort();
            paths.dedup();
            (paths == expected).then_some(())
        });
    }
    let silent = up.shell(&format!(
        "{} logs --route team-a/typo 2>&1",
        super::shardway(&up)
    ));
    assert!(
        silent.starts_with("note: no recent request matches"),
        "{silent}"
    );

    let mut follower = follow(&up.data, "--route team-a/shop");
    let mut lines = BufReader::new(follower.stdout.take().unwrap()).lines();
    let first = lines.next();
    request(api, "api.team-b.test", "/other");
    request(web, "shop.team-a.test", "/live");
    let paths = [first, lines.next()].map(|line| path(&line.unwrap().unwrap()));
    up.shell(&format!("kill {}", follower.id()));
    follower.wait().unwrap();
    assert_eq!(paths, ["/own", "/live"]);
}

/// The process ends by itself, so a missing line fails the test.
fn follow(data: &Path, flags: &str) -> std::process::Child {
    let mut command = Command::new("timeout");
    command.arg("120").arg(bin().join("shardway"));
    command
        .args(["logs", "-f", "-o", "json", "--data"])
        .arg(data);
    command.args(flags.split(' ')).stdout(Stdio::piped());
    command.spawn().unwrap()
}

fn path(line: &str) -> String {
    let fields: Value = serde_json::from_str(line).unwrap();
    assert!(
        fields["status"].is_u64() && fields["program"].is_string(),
        "{line}"
    );
    fields["path"].as_str().unwrap().to_owned()
}
