//! Random sets of paths select the same backend in Shardway as in nginx with the locations that ingress-nginx writes.

use std::cmp::Reverse;
use std::process::Command;

use rand::SeedableRng;
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom, SliceRandom};
use serde_json::json;

use super::nginx::Nginx;
use super::{Migrated, full_name, ingress, output_of, service};

const HOSTS: usize = 24;
const PATHS_OF_HOST: usize = 6;
const TYPES: [&str; 3] = ["Exact", "Prefix", "ImplementationSpecific"];
const LITERALS: &str = "/ /a /ab /a/b /a/bc /a/b/c /a.b /b /b/a /abc";
const EXPRESSIONS: &str =
    r"/a(/|$)(.*) /.*/c /[ab]+$ /b|/c /a/. /.* /(a|b)/b /a\.b /u/.{1,3}/c /u/[a-z@.]+/c /u/[^@]+$";
const REQUESTS: &str = "/ /a /A /a/ /ab /abc /abcd /a/b /a/b/ /a/bc /a/bcd /a/b/c /A/B/C/d /a.b /axb /b /b/a /b/b /c /x/c /u/a%20b/c /u/ab%20c/c /u/%C3%A9/c /u/a%40b.t/c /u/a%2Bb";

/// The type, the path and the Service.
type Path = (&'static str, &'static str, String);

#[test]
fn paths_have_the_precedence_of_nginx() {
    let mut random = StdRng::seed_from_u64(32);
    let (mut ingresses, mut servers) = (Vec::new(), Vec::new());
    for number in 0..HOSTS {
        let (host, uses_regex) = (format!("h{number}"), number % 2 == 0);
        let mut texts = Vec::from_iter(
            LITERALS
                .split(' ')
                .chain(EXPRESSIONS.split(' ').filter(|_| uses_regex)),
        );
        texts.shuffle(&mut random);
        let paths = (0..PATHS_OF_HOST).map(|index| {
            (
                *TYPES.choose(&mut random).unwrap(),
                texts[index],
                format!("s{index}"),
            )
        });
        let paths = Vec::from_iter(paths);
        // With one Ingress for each path, the order of rules within a route cannot decide.
        for (type_, path, service) in &paths {
            let annotations = json!({"use-regex": (uses_regex && service == "s0").to_string()});
            ingresses.push(ingress(
                &format!("{host}-{service}"),
                &host,
                &[&format!("{type_} {path} {service}")],
                &annotations,
            ));
        }
        servers.push(server(&host, paths, uses_regex));
    }
    let migrated = Migrated::start(
        &ingresses,
        &Vec::from_iter((0..PATHS_OF_HOST).map(|index| service(&format!("s{index}")))),
    );
    let Some(nginx) = Nginx::start(migrated.folder.path(), &servers.concat()) else {
        return;
    };
    for (number, server) in servers.iter().enumerate() {
        let host = full_name(&format!("h{number}"));
        let expected = backends(&mut nginx.curl(), &host);
        assert!(
            expected.iter().any(|(_, backend)| backend.starts_with('s')),
            "{expected:?}"
        );
        assert_eq!(backends(&mut migrated.curl(), &host), expected, "{server}");
    }
}

fn server(host: &str, mut paths: Vec<Path>, uses_regex: bool) -> String {
    paths.sort_by_key(|(_, path, _)| Reverse((path.len(), *path)));
    let locations = paths.iter().flat_map(|(type_, path, service)| {
        let patterns = match *type_ {
            _ if uses_regex => vec![format!("~* \"^{path}\"")],
            "Exact" => vec![format!("= {path}")],
            "Prefix" if *path != "/" => vec![format!("{path}/"), format!("= {path}")],
            _ => vec![(*path).to_owned()],
        };
        patterns.into_iter().map(move |pattern| {
            format!("location {pattern} {{ return 200 '\"backend\":\"{service}\"'; }}\n")
        })
    });
    format!(
        "server {{ listen unix:socket; server_name {};\n{}}}\n",
        full_name(host),
        String::from_iter(locations)
    )
}

/// For each request: the Service that answers, or else the status.
fn backends(curl: &mut Command, host: &str) -> Vec<(&'static str, String)> {
    let urls = REQUESTS
        .split(' ')
        .map(|path| format!("http://{host}{path}"));
    let output = output_of(curl.args(["-w", "%{http_code}END"]).args(urls));
    let backends = output.split_terminator("END").map(|response| {
        match response.split_once(r#""backend":""#) {
            Some((_, rest)) => rest[..2].to_owned(),
            None => response[response.len() - 3..].to_owned(),
        }
    });
    REQUESTS.split(' ').zip(backends).collect()
}
