//! Compares `explain -o json` with the responses of a shard, for random routes and requests.

use std::collections::BTreeMap;
use std::fs;

use perf_e2e::Up;
use rand::SeedableRng;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use super::generate::{Generator, NAMESPACE, PORT, SERVICES, object};
use super::wire::{Head, Request, backend};

/// Each seed is one Gateway. `SHARDWAY_SEEDS=FIRST..END` selects others.
const SEEDS: &str = "0..6";
const REQUESTS_PER_SEED: usize = 100;

#[test]
fn explain_predicts_the_responses_to_random_requests() {
    let up = Up::start("quickstart");
    let services = SERVICES.map(|name| {
        let mut service = object("Service", name, json!({"ports": [{"port": 80}]}));
        service["metadata"]["annotations"] =
            json!({"shardway.dev/endpoints": backend(format!("{NAMESPACE}/{name}:80"))});
        service
    });
    let seeds = std::env::var("SHARDWAY_SEEDS").unwrap_or(SEEDS.into());
    let (first, end) = seeds.split_once("..").unwrap();
    let mut seen: BTreeMap<String, usize> = BTreeMap::new();
    for seed in first.parse::<u64>().unwrap()..end.parse().unwrap() {
        let mut generator = Generator(StdRng::seed_from_u64(seed));
        let name = format!("seed{seed}");
        let objects = [&services[..], &generator.objects(&name)].concat();
        let manifest = String::from_iter(objects.iter().map(|object| format!("---\n{object}\n")));
        let address = serve(&up, &name, &manifest);
        for _ in 0..REQUESTS_PER_SEED {
            let request = generator.request();
            let (answer, response) = (explain(&up, &address, &request), request.send(&address));
            let mut outcomes = answer["outcomes"].as_array().unwrap().iter();
            let found =
                outcomes.find(|outcome| agrees(outcome, &answer["rule"], &request, &response));
            let Some(outcome) = found else {
                panic!(
                    "SHARDWAY_SEEDS={seed}..{}\n{request:?}\n{response:?}\n{answer:#}\n{manifest}",
                    seed + 1
                );
            };
            let class = [&outcome["flag"], &outcome["reason"], &outcome["action"]]
                .into_iter()
                .find_map(Value::as_str);
            *seen.entry(class.unwrap().to_owned()).or_default() += 1;
        }
    }
    if seeds == SEEDS {
        for class in [
            "forward", "redirect", "NR", "NFCF", "IB", "NB", "AP", "IP", "DPE", "NSV", "LD", "OD",
        ] {
            assert!(seen.contains_key(class), "no request got {class}: {seen:?}");
        }
    }
}

/// Replaces the Gateway of the last seed. Returns the address when all shards serve the routes.
fn serve(up: &Up, name: &str, manifest: &str) -> String {
    let temporary = up.folder.join(".random");
    fs::write(&temporary, manifest).unwrap();
    fs::rename(temporary, up.folder.join("random.yaml")).unwrap();
    for (kind, condition) in [
        ("httproute", "Propagated"),
        ("gateway", "Programmed"),
        ("clientpolicy", "Accepted"),
    ] {
        up.shardway(&["wait", kind, "--all", "-n", NAMESPACE, "--for", condition])
            .unwrap();
    }
    let (address, port, _) = up.binding(NAMESPACE, name, PORT);
    format!("{address}:{port}")
}

fn explain(up: &Up, address: &str, request: &Request) -> Value {
    let url = format!("http://{address}{}", request.target);
    let mut arguments = vec!["explain", "-o", "json", request.method, &url];
    arguments.extend(request.headers.iter().flat_map(|header| ["-H", header]));
    let mut answer: Value = serde_json::from_str(&up.shardway(&arguments).unwrap()).unwrap();
    assert_eq!(
        answer["gateways"].as_array().unwrap().len(),
        1,
        "{answer:#}"
    );
    answer["gateways"][0].take()
}

fn agrees(outcome: &Value, rule: &Value, request: &Request, response: &Head) -> bool {
    let header = |name: &str| json!(response.headers.get(name));
    let id = rule["route"]["name"]
        .as_str()
        .map(|route| format!("{route}/{}", rule["index"]));
    let status: u16 = response.words[1].parse().unwrap();
    // The text of an error identifies its cause. The parser's own errors may have none.
    let may_lack_text =
        request.method == "HEAD" || outcome["flag"].is_null() || outcome["flag"] == "DPE";
    let has_reason = |reason: &str| {
        reason.starts_with(response.text.trim_end()) && (may_lack_text || !response.text.is_empty())
    };
    header("x-rule") == json!(id)
        && [
            ("backend", "x-backend"),
            ("host", "x-host"),
            ("target", "x-target"),
            ("location", "location"),
        ]
        .iter()
        .all(|(field, name)| outcome[field] == header(name))
        && outcome["status"].as_u64().unwrap_or(200) == u64::from(status)
        && outcome["reason"].as_str().is_none_or(has_reason)
}
