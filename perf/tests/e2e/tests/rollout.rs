//! Stages, Rollbacks, batches and diffs, with requests to each shard.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use perf_e2e::{Up, wait_for};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::explain::wire::{Request, backend};

const V1: &str = "backendRefs: [{name: v1, port: 80}]";
const V2: &str = "backendRefs: [{name: v2, port: 80}]";
/// 20 requests a second.
const INTERVAL: Duration = Duration::from_millis(50);

/// The Tenant `acme` has the namespaces `shop` and `blog`; `other` is its own tenant. All routes use the Gateway `shop/web`.
struct Site {
    up: Up,
    shards: [String; 2],
    /// For manifests that are not served.
    drafts: TempDir,
}

/// An HTTPRoute `NAMESPACE/NAME` for the host `NAME.test`, with one rule.
fn route(key: &str, rule: &str) -> String {
    let (namespace, name) = key.split_once('/').unwrap();
    format!(
        "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: {name}, namespace: {namespace}}}\n\
         spec: {{parentRefs: [{{name: web, namespace: shop}}], hostnames: [{name}.test], rules: [{{{rule}}}]}}\n"
    )
}

/// One route in each namespace.
fn three_routes(rule: &str) -> String {
    ["shop/a", "blog/b", "other/c"]
        .map(|key| route(key, rule))
        .concat()
}

fn annotated(manifests: &str, annotations: &str) -> String {
    manifests.replace(
        "metadata: {",
        &format!("metadata: {{annotations: {{{annotations}}}, "),
    )
}

#[track_caller]
fn assert_has(text: &str, part: &str) {
    assert!(text.contains(part), "{part:?} is not in:\n{text}");
}

impl Site {
    /// `routes` is the file that tests change.
    fn start(rollout: &str, routes: &str, others: &str) -> Self {
        let mut base = format!(
            "apiVersion: gateway.networking.k8s.io/v1\nkind: GatewayClass\nmetadata: {{name: shardway}}\n\
             spec: {{controllerName: shardway.dev/gateway-controller}}\n---\n\
             apiVersion: shardway.dev/v1alpha1\nkind: Tenant\nmetadata: {{name: acme}}\n\
             spec: {{namespaces: {{matchLabels: {{tenant: acme}}}}, rollout: {rollout}}}\n---\n\
             apiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {{name: web, namespace: shop}}\n\
             spec: {{gatewayClassName: shardway, listeners: [{{name: http, port: 8080, protocol: HTTP, allowedRoutes: {{namespaces: {{from: All}}}}}}]}}\n{others}"
        );
        let backends = ["v1", "v2"].map(|name| (name, backend(name.into())));
        for (namespace, tenant) in [("shop", "acme"), ("blog", "acme"), ("other", "none")] {
            base += &format!(
                "---\napiVersion: v1\nkind: Namespace\nmetadata: {{name: {namespace}, labels: {{tenant: {tenant}}}}}\n"
            );
            for (name, address) in backends {
                base += &format!(
                    "---\napiVersion: v1\nkind: Service\nspec: {{ports: [{{port: 80}}]}}\n\
                     metadata: {{name: {name}, namespace: {namespace}, annotations: {{shardway.dev/endpoints: '{address}'}}}}\n"
                );
            }
        }
        let drafts = tempfile::tempdir().unwrap();
        let files = [("base.yaml", &*base), ("routes.yaml", routes)].map(|(name, text)| {
            let path = drafts.path().join(name);
            fs::write(&path, text).unwrap();
            path
        });
        let up = Up::start_with_files(&files);
        let (.., port) = up.binding("shop", "web", 8080);
        let shards = [0, 1].map(|shard| format!("{}:{port}", up.shard_address(shard)));
        let site = Self { up, shards, drafts };
        site.run("wait httproute --all -A").unwrap();
        site
    }

    /// A hundred routes, of which tests change `shop/a`.
    fn staged() -> Self {
        let others: String = (1..100)
            .map(|number| route(&format!("shop/r{number}"), V1))
            .collect();
        Self::start("Staged", &route("shop/a", V1), &others)
    }

    fn run(&self, line: &str) -> Result<String, String> {
        self.up.shardway(&Vec::from_iter(line.split(' ')))
    }

    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} -o json")).unwrap()).unwrap()
    }

    fn revision(&self) -> u64 {
        self.json("revisions --last 1")[0]["revision"]
            .as_u64()
            .unwrap()
    }

    /// The sizes of the later revisions that have changed rules.
    fn entries_after(&self, revision: u64) -> Vec<u64> {
        let all = self.json("revisions");
        let later = all
            .as_array()
            .unwrap()
            .iter()
            .filter(|one| one["revision"].as_u64() > Some(revision));
        later
            .filter_map(|one| one["entries"].as_u64())
            .filter(|entries| *entries > 0)
            .collect()
    }

    fn write(&self, routes: &str) {
        self.up.edit("routes.yaml", |_| routes.into());
    }

    /// Returns the path of the file.
    fn draft(&self, text: &str) -> String {
        let path = self.drafts.path().join("draft.yaml");
        fs::write(&path, text).unwrap();
        path.display().to_string()
    }

    /// The name of the backend, or else the status.
    fn answer(&self, shard: usize, name: &str) -> String {
        let request = Request {
            method: "GET",
            target: "/".into(),
            headers: vec![format!("Host: {name}.test")],
        };
        let head = request.send(&self.shards[shard]);
        head.headers
            .get("x-backend")
            .unwrap_or(&head.words[1])
            .clone()
    }

    /// The answers for the [`three_routes`] on each shard.
    fn answers(&self) -> [String; 2] {
        [0, 1].map(|shard| {
            ["a", "b", "c"]
                .map(|name| self.answer(shard, name))
                .join(" ")
        })
    }

    fn wait_for_answers(&self, expected: &str) {
        wait_for(expected, || (self.answers() == [expected; 2]).then_some(()));
    }

    fn wait_for_output(&self, line: &str, part: &str) -> String {
        wait_for(part, || {
            self.run(line).ok().filter(|text| text.contains(part))
        })
    }

    /// Sends requests for a second, to the shards in turns. Returns the shards and their answers for `a` that are not from `v1`.
    fn traffic(&self) -> BTreeSet<(usize, String)> {
        let began = Instant::now();
        let answers = (1..=20).map(|turn| {
            std::thread::sleep((INTERVAL * turn).saturating_sub(began.elapsed()));
            let shard = turn as usize % 2;
            assert_eq!(self.answer(shard, &format!("r{turn}")), "v1");
            (shard, self.answer(shard, "a"))
        });
        answers.filter(|(_, answer)| answer != "v1").collect()
    }

    /// Changes `a` under traffic. Returns the finished stage, and the results of [`Site::traffic`] until then.
    fn stage(&self, rule: &str) -> (Value, Vec<BTreeSet<(usize, String)>>) {
        let before = self.revision();
        assert_eq!(self.traffic(), BTreeSet::new());
        self.write(&route("shop/a", rule));
        let mut seconds = Vec::new();
        let stage = wait_for("the end of the stage", || {
            seconds.push(self.traffic());
            Some(self.json("rollout")["stages"][0].clone()).filter(|stage| {
                stage["revision"].as_u64() > Some(before) && stage["state"] != "running"
            })
        });
        (stage, seconds)
    }
}

fn only_on_canary(stage: &Value, answer: &str) -> BTreeSet<(usize, String)> {
    [(
        stage["shards"][0].as_u64().unwrap() as usize,
        answer.to_owned(),
    )]
    .into()
}

#[test]
fn a_bad_staged_change_reaches_one_shard_and_is_reverted() {
    for (rule, status) in [
        ("backendRefs: []", "500"),
        (
            &*format!("matches: [{{path: {{value: /typo}}}}], {V1}"),
            "404",
        ),
    ] {
        let site = Site::staged();
        let (stage, mut seconds) = site.stage(rule);
        assert_eq!(stage["state"], "reverted", "{stage}");
        assert!(seconds.len() <= 15, "{seconds:?}");
        wait_for("a second without failures", || {
            seconds.push(site.traffic());
            seconds.last()?.is_empty().then_some(())
        });
        assert_eq!(
            BTreeSet::from_iter(seconds.into_iter().flatten()),
            only_on_canary(&stage, status)
        );
        assert_has(
            &site.run("wait httproute/a -n shop").unwrap_err(),
            "was reverted",
        );
        assert_has(&site.run("rollout").unwrap(), "HTTPRoute shop/a   Reverted");

        let insisting = site.draft(&annotated(
            &route("shop/a", rule),
            "shardway.dev/rollout: Direct",
        ));
        site.run(&format!("apply -f {insisting}")).unwrap();
        assert_eq!([0, 1].map(|shard| site.answer(shard, "a")), [status; 2]);
    }
}

#[test]
fn a_good_staged_change_reaches_one_shard_and_then_all() {
    let site = Site::staged();
    let (stage, mut seconds) = site.stage(V2);
    assert_eq!(stage["state"], "passed", "{stage}");
    // The stage has ended during the last second.
    seconds.pop();
    assert_eq!(
        BTreeSet::from_iter(seconds.into_iter().flatten()),
        only_on_canary(&stage, "v2")
    );
    assert_has(
        &site.run("wait httproute/a -n shop").unwrap(),
        "its stage passed",
    );
    assert_eq!([0, 1].map(|shard| site.answer(shard, "a")), ["v2"; 2]);
}

#[test]
fn a_stuck_canary_does_not_pass_its_stage() {
    let site = Site::staged();
    let before = site.revision();
    site.write(&route("shop/a", V2));
    let stage = || {
        let stage = site.json("rollout")["stages"][0].clone();
        (stage["revision"].as_u64() > Some(before)).then_some(stage)
    };
    let canary = wait_for("the stage", stage)["shards"][0].clone();
    wait_for("its third second", || {
        let message = stage()?["message"].as_str()?.to_owned();
        let seconds = message.strip_prefix("after ")?.split(' ').next()?;
        (seconds.parse::<u32>().ok()? >= 3).then_some(())
    });
    let canary = site.up.children(&format!("--id {canary}"))[0];
    if perf_e2e::stop_thread(canary, "traffic-0").is_none() {
        return;
    }
    let ended = wait_for("its end", || {
        stage().filter(|stage| stage["state"] != "running")
    });
    assert_eq!(ended["state"], "reverted", "{ended}");
}

#[test]
fn a_rollback_pins_one_tenant_across_a_restart_until_its_release() {
    let site = Site::start("Direct", &three_routes(V1), "");
    let good = site.revision();
    site.write(&three_routes(V2));
    site.wait_for_answers("v2 v2 v2");
    let command = format!("rollback {good} --tenant acme");
    assert_eq!(
        site.json(&format!("{command} --dry-run"))["namespaces"],
        json!(["blog", "shop"])
    );
    assert_eq!(site.json("get rollbacks")["items"], json!([]));

    let output = site.run(&command).unwrap();
    assert_eq!(site.answers(), ["v1 v1 v2"; 2]);
    assert_has(&output, "backends changed from v2:80 to v1:80");
    assert_has(&output, &format!("shardway {command} --release"));
    assert_has(&site.run("get rollbacks").unwrap(), "Pinned");
    assert_has(
        &site.run("describe rollbacks -n shop").unwrap(),
        &format!("pinned to revision {good}"),
    );
    assert_has(
        &site.run("revisions").unwrap(),
        &format!("Rollback to-{good}"),
    );

    site.up
        .shell(&format!("kill -9 {}", site.up.operator().unwrap()["pid"]));
    // Only the next operator can serve this change of the other tenant.
    site.write(&three_routes("backendRefs: []"));
    wait_for("the next operator", || {
        let answers = site.answers();
        assert!(
            answers.iter().all(|one| one.starts_with("v1 v1")),
            "{answers:?}"
        );
        (answers == ["v1 v1 500"; 2]).then_some(())
    });
    site.run("wait rollback --all -A").unwrap();
    assert_has(
        &site.run("wait httproute/a -n shop").unwrap_err(),
        "delete the Rollback",
    );

    site.json(&format!("rollback {good} --route other/c"));
    assert_eq!(site.answers(), ["v1 v1 v1"; 2]);
    site.write(&three_routes(V2));
    site.run(&format!("{command} --release")).unwrap();
    site.wait_for_answers("v2 v2 v1");
    site.run("rollback --release --route other/c").unwrap();
    site.wait_for_answers("v2 v2 v2");
    assert_eq!(fs::read_dir(&site.up.folder).unwrap().count(), 2);
}

#[test]
fn a_rollback_needs_a_known_revision_and_force_to_lose_a_restriction_and_expires() {
    let site = Site::start("Direct", &three_routes(V1), "");
    let (good, history) = (site.revision(), site.json("rollout"));
    site.write(&three_routes(
        "filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]",
    ));
    site.wait_for_answers("302 302 302");
    let too_old = history["oldestRevision"].as_u64().unwrap() - 1;
    for (arguments, cause) in [
        (
            format!("{good}"),
            "lost restriction: HTTPRoute shop/a: the filter RequestRedirect",
        ),
        (format!("{too_old} --force"), "is too old"),
        ("999999 --force".into(), "does not exist"),
        (format!("{good} --force --tenant typo"), "nothing to undo"),
        ("--release".into(), "no Rollback matches"),
    ] {
        assert_has(
            &site.run(&format!("rollback {arguments}")).unwrap_err(),
            cause,
        );
    }
    // The operator refuses the same without the command.
    for (spec, cause) in [
        (
            json!({"revision": good, "epoch": history["epoch"]}),
            "spec.force",
        ),
        (
            json!({"revision": too_old, "epoch": history["epoch"], "force": true}),
            "is too old",
        ),
        (
            json!({"revision": good, "epoch": "0123456789abcdef", "force": true}),
            "another history",
        ),
    ] {
        let object = json!({"apiVersion": "shardway.dev/v1alpha1", "kind": "Rollback", "metadata": {"name": "own", "namespace": "shop"}, "spec": spec});
        assert_has(
            &site
                .run(&format!("apply -f {}", site.draft(&object.to_string())))
                .unwrap_err(),
            cause,
        );
        assert_eq!(site.answers(), ["302 302 302"; 2]);
    }

    site.run(&format!(
        "rollback {good} --gateway shop/web --force --for 10m"
    ))
    .unwrap();
    assert_eq!(site.answers(), ["v1 v1 v1"; 2]);
    site.wait_for_output("describe rollbacks -n blog", "Expiring");
    site.run("rollback --release").unwrap();
    site.wait_for_answers("302 302 302");

    site.run(&format!("rollback {good} --force --for 5s"))
        .unwrap();
    assert_eq!(site.answers(), ["v1 v1 v1"; 2]);
    site.wait_for_answers("302 302 302");
    site.wait_for_output("get rollbacks", "Expired");
}

#[test]
fn a_batch_is_served_in_one_revision_or_not_at_all() {
    let site = Site::start("Direct", &three_routes(V1), "");
    let before = site.revision();
    let member = |key| {
        annotated(
            &route(key, V2),
            "shardway.dev/batch: one, shardway.dev/batch-size: '2'",
        )
    };
    site.write(&[member("shop/a"), route("blog/b", V1), route("other/c", V1)].concat());
    site.wait_for_output("rollout", "1 of 2 objects have arrived");
    assert_eq!(site.answers(), ["v1 v1 v1"; 2]);
    let untouched = route("shop/d", V1) + "# A comment.\n";
    let complete = [member("shop/a"), member("blog/b"), route("other/c", V1)].concat();
    site.write(&complete);
    site.wait_for_answers("v2 v2 v1");
    assert_eq!(site.entries_after(before), [2]);

    site.write(&format!("{complete}{untouched}"));
    site.run("wait httproute/d -n shop").unwrap();
    let (before, file) = (site.revision(), || {
        fs::read_to_string(site.up.folder.join("routes.yaml")).unwrap()
    });
    let apply = |rule| {
        format!(
            "apply --batch -f {}",
            site.draft(&(three_routes(V1) + &route("shop/new", rule)))
        )
    };
    for invalid in [
        "backendRef: []",
        "matches: [{path: {type: RegularExpression, value: '('}}]",
    ] {
        assert_has(
            &site.run(&apply(invalid)).unwrap_err(),
            "nothing was changed",
        );
        assert_eq!(file(), format!("{complete}{untouched}"));
    }
    let result = site.json(&apply(V2));
    assert_eq!(site.answers(), ["v1 v1 v1"; 2]);
    assert_eq!(site.answer(0, "new"), "v2");
    assert_eq!(
        [0, 1].map(|at| result["batches"][at]["size"].as_u64()),
        [Some(1), Some(3)]
    );
    assert_eq!(site.json(&apply(V2)), result);
    assert_eq!(site.entries_after(before), [3]);
    assert!(file().ends_with(&untouched), "{}", file());
}

#[test]
fn a_diff_names_the_changes_and_has_the_exit_codes_of_kubectl() {
    let site = Site::start("Direct", &three_routes(V1), &route("shop/d", V1));
    let diff = |manifests: &str| {
        let mut command = Command::new(perf_e2e::bin().join("shardway"));
        let output = command
            .arg("--data")
            .arg(&site.up.data)
            .args(["diff", "-f", &site.draft(manifests)])
            .output()
            .unwrap();
        (
            output.status.code().unwrap(),
            String::from_utf8(output.stdout).unwrap(),
        )
    };
    let change = "~ HTTPRoute shop/a\n    rule /: backends changed from v1:80 to v2:80\n";
    let notes = ["Gateway shop/web", "HTTPRoute shop/d"]
        .map(|object| format!("note: {object} is served, but is not in the manifests\n"))
        .concat();
    assert_eq!(
        diff(&route("shop/a", V1)),
        (0, format!("no differences\n{notes}"))
    );
    assert_eq!(diff(&route("shop/a", V2)), (1, format!("{change}{notes}")));
    assert_eq!(diff(&route("shop/a", "typo: 1")), (2, String::new()));
    assert_eq!(diff(""), (2, String::new()));
    let (_, text) = diff(&annotated(
        &route("shop/new", V1),
        r#"shardway.dev/rollout: "\e[2J\nerror: x""#,
    ));
    assert!(
        text.starts_with("+ HTTPRoute shop/new\n")
            && !text.contains('\u{1b}')
            && !text.contains("\nerror"),
        "{text}"
    );

    let before = site.revision();
    site.write(&three_routes(V2));
    site.wait_for_answers("v2 v2 v2");
    let after = site.revision();
    assert_eq!(site.run(&format!("diff {before} -n shop")).unwrap(), change);
    assert_eq!(site.json(&format!("diff {before} {after}"))["total"], 3);
    assert_eq!(
        site.run(&format!("diff {after}")).unwrap(),
        "no differences\n"
    );
    let ms = wait_for("the time until live", || {
        // A later revision removes the unused backends.
        let all = site.json("revisions");
        all.as_array()?.iter().find(|one| one["revision"].as_u64() > Some(before) && one["entries"] == 3)?["liveAfterMs"].as_u64()
    });
    assert_has(&site.run("revisions").unwrap(), &format!(" {ms}ms "));
}

#[test]
fn a_plan_compares_files_with_the_served_objects_and_changes_nothing() {
    let policy = "---\napiVersion: shardway.dev/v1alpha1\nkind: SecurityPolicy\nmetadata: {name: office, namespace: shop}\n\
        spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: a}], clientIPs: {allow: [10.0.0.0/8]}}\n";
    let site = Site::start("Direct", &three_routes(V1), policy);
    site.wait_for_answers("403 v1 v1");
    let revision = site.revision();
    let plan = |manifests: &str, flags: &str| {
        site.run(&format!("plan -f {}{flags}", site.draft(manifests)))
    };
    assert_has(
        &plan(&route("shop/a", V1), "").unwrap(),
        "No request changes",
    );
    assert_has(
        &plan(&route("shop/a", V2), "").unwrap(),
        "moves from HTTPRoute shop/a (shop/v1:80) to HTTPRoute shop/a (shop/v2:80)",
    );
    let renamed = route("shop/a", V1).replace("name: a,", "name: new,") + policy;
    assert_has(
        &plan(&renamed, "").unwrap(),
        "HTTPRoute shop/a gets its requests",
    );
    let gateway = "---\napiVersion: gateway.networking.k8s.io/v1\nkind: Gateway\nmetadata: {name: web, namespace: shop}\n\
        spec: {gatewayClassName: shardway, listeners: [{name: http, port: 8080, protocol: HTTP, allowedRoutes: {namespaces: {from: All}}}]}\n";
    assert_has(
        &plan(&(renamed + gateway), " --prune").unwrap_err(),
        "opens / of a.test:8080 to all clients",
    );
    assert_eq!(site.entries_after(revision), [0_u64; 0]);
}

#[test]
fn the_earlier_manifest_of_a_deleted_object_can_be_applied_again() {
    let site = Site::start("Direct", &route("shop/a", V1), "");
    let before = site.revision();
    site.write("");
    wait_for("the deletion", || {
        site.run("manifest httproute/a -n shop")
            .err()
            .filter(|error| error.contains("did not exist at revision"))
    });
    let manifest = site
        .run(&format!("manifest httproute/a {before} -n shop"))
        .unwrap();
    site.run(&format!("apply -f {}", site.draft(&manifest)))
        .unwrap();
    assert_eq!(
        site.run(&format!("diff {before}")).unwrap(),
        "no differences\n"
    );
    assert_has(
        &site.run("manifest secret/key").unwrap_err(),
        "the history has no objects of the kind Secret",
    );
    assert_has(
        &site.run("manifest httproute/a 999999 -n shop").unwrap_err(),
        "does not exist",
    );
}

#[test]
fn a_removed_label_is_in_the_plan_and_in_the_history_and_a_rollback_restores_it() {
    let policy = "---\napiVersion: shardway.dev/v1alpha1\nkind: SecurityPolicy\nmetadata: {name: office, namespace: shop}\n\
        spec: {targetSelectors: [{kind: HTTPRoute, matchLabels: {access: office}}], clientIPs: {allow: [10.0.0.0/8]}}\n";
    let (open, other) = (route("shop/a", V1), route("shop/b", V1));
    let labelled =
        |route: &str| route.replace("metadata: {", "metadata: {labels: {access: office}, ");
    let site = Site::start("Direct", &labelled(&open), &(labelled(&other) + policy));
    assert_has(
        &site.run("get securitypolicy -n shop").unwrap(),
        "httproute[access=office]",
    );
    let plan = |flags: &str| {
        site.run(&format!("plan -f {} {flags}", site.draft(&open)))
            .unwrap_err()
    };
    assert_has(&plan("-n shop"), "opens / of a.test:8080 to all clients");
    assert_has(
        &plan("-n shpo"),
        "-n shpo: no manifest and no served object",
    );
    let revision = site.revision();
    let diff = || {
        site.run(&format!("diff {revision}"))
            .unwrap_or_else(|output| output)
    };
    site.write(&open);
    wait_for("the change", || {
        diff().contains("label access removed").then_some(())
    });
    site.run(&format!("rollback {revision} -n shop")).unwrap();
    assert_eq!(diff(), "no differences\n");
}

#[test]
fn a_rollback_to_a_missing_backend_fails_and_status_reports_it() {
    let site = Site::start("Direct", &route("shop/a", V1), "");
    let revision = site.revision();
    site.write(&route("shop/a", V2));
    site.up.edit("base.yaml", |text| {
        text.replace("name: v1, namespace: shop", "name: v3, namespace: shop")
    });
    wait_for("both changes", || {
        let is_changed = !site.entries_after(revision).is_empty();
        (is_changed && site.run("get service v3 -n shop").is_ok()).then_some(())
    });
    for command in [format!("rollback {revision} -n shop"), "status".into()] {
        assert_has(&site.run(&command).unwrap_err(), "has a problem");
    }
}

/// The record of a route in `rollout`, once it has its time.
fn record_of(site: &Site, list: &str, name: &str) -> Value {
    wait_for(&format!("{name} in {list}"), || {
        let all: Value = serde_json::from_str(&site.run("rollout -o json").ok()?).ok()?;
        let mut records = all[list].as_array()?.iter();
        let record = records.find(|one| one["object"]["name"] == name && one["sinceMs"].is_u64());
        record.cloned()
    })
}

#[test]
fn all_commands_agree_about_a_pin_an_ended_pin_and_a_rejected_route_across_a_restart() {
    const CORS: &str = "filters: [{type: CORS, cors: {allowOrigins: ['https://a.test']}}]";
    let site = Site::start("Direct", &three_routes(V1), "");
    let good = site.revision();
    let routes = |b: &str, c: &str| {
        [("shop/a", V2), ("blog/b", b), ("other/c", c)]
            .map(|(key, rule)| route(key, rule))
            .concat()
    };
    site.write(&routes(V2, V1));
    site.wait_for_answers("v2 v2 v1");
    site.run(&format!("rollback {good} --tenant acme")).unwrap();

    let plan = |rule: &str| {
        let draft = site.draft(&route("blog/b", rule));
        let result = site.run(&format!("plan -f {draft}"));
        result.unwrap_or_else(|text| text)
    };
    let restricted = format!("{CORS}, {V2}");
    assert_has(&plan(V2), "This edit keeps the pin");
    assert_has(&plan(&restricted), "this edit ends the pin of Rollback");

    site.write(&routes(&restricted, &format!("typo: 1, {V2}")));
    site.wait_for_answers("v1 v2 v1");
    let records = || {
        [("earlier", "a"), ("ended", "b"), ("earlier", "c")]
            .map(|(list, name)| record_of(&site, list, name))
    };
    let check = || {
        let output = |line: &str| site.run(line).unwrap_or_else(|text| text);
        let (status, rollout) = (output("status"), site.json("rollout"));
        let generations = "generation 1 is served; the newest is 2";
        for (name, namespace, cause) in [("a", "shop", "Pinned"), ("c", "other", "LastValid")] {
            let object = format!("HTTPRoute {namespace}/{name}");
            let route = format!("httproute/{name} -n {namespace}");
            assert_has(&output(&format!("get {route}")), generations);
            let description = output(&format!("describe {route}"));
            assert_has(&description, &format!("{generations}\ncause: {cause}: "));
            assert_has(&description, &format!("Service {namespace}/v1:80"));
            let newest = format!("Service {namespace}/v2:80");
            assert!(!description.contains(&newest), "{description}");
            assert_has(
                &output(&format!("explain {name}.test:8080/")),
                &format!("{object}: {generations}. {cause}: "),
            );
            assert_has(&status, &format!("{object}: {generations} ({cause})"));
        }
        assert_eq!(
            [&rollout["heldTotal"], &rollout["earlierTotal"]],
            [&json!(1), &json!(2)]
        );
        let end = "no longer pins it: with the earlier version, requests would lose a restriction";
        for line in ["rollout", "describe httproute/b -n blog"] {
            assert_has(&output(line), end);
        }
        site.wait_for_output("get httproute/b -n blog -o wide", end);
        let stored = output("get httproute/b -n blog -o json");
        assert_eq!(stored.matches(end).count(), 1, "{stored}");
        assert_has(&status, "the pin of HTTPRoute blog/b has ended");
        assert_has(&status, &format!("revision {good}: 0 (at first 1)"));
    };
    let before = records();
    check();

    let operator = site.up.operator().unwrap()["pid"].clone();
    site.up.shell(&format!("kill -9 {operator}"));
    wait_for("the next operator", || {
        let next = site.up.operator()?;
        (next["pid"] != operator).then_some(())
    });
    assert_eq!(records(), before);
    check();
}

#[test]
fn a_plan_tells_whether_an_edit_skips_its_stage() {
    let site = Site::start("Staged", &three_routes(V1), "");
    let closed = "filters: [{type: RequestRedirect, requestRedirect: {scheme: https}}]";
    for (key, rule, note) in [
        ("shop/a", V2, Some("this edit waits for a stage")),
        ("shop/a", closed, Some("this edit skips its stage")),
        ("other/c", closed, None),
    ] {
        let draft = site.draft(&route(key, rule));
        let result = site.run(&format!("plan -f {draft}"));
        let plan = result.unwrap_or_else(|text| text);
        assert_has(&plan, note.unwrap_or(key));
        assert_eq!(plan.contains("this edit"), note.is_some(), "{plan}");
    }
}

#[test]
fn a_plan_knows_the_filter_behind_a_typo_and_the_other_routes_of_a_selector() {
    let others = "---\napiVersion: shardway.dev/v1alpha1\nkind: RouteFilter\nmetadata: {name: language, namespace: shop}\n\
        spec: {actions: [{requestHeaders: {set: [{name: X-Language, value: en}]}}]}\n\
        ---\napiVersion: shardway.dev/v1alpha1\nkind: TrafficPolicy\nmetadata: {name: small, namespace: shop}\n\
        spec: {targetSelectors: [{kind: HTTPRoute, matchLabels: {size: small}}], requestBody: {maxSize: 1Mi}}\n";
    let filtered = |name| {
        let filter = format!("{{group: shardway.dev, kind: RouteFilter, name: {name}}}");
        route(
            "shop/a",
            &format!("filters: [{{type: ExtensionRef, extensionRef: {filter}}}], {V1}"),
        )
    };
    let labelled =
        |key| route(key, V1).replace("metadata: {", "metadata: {labels: {size: small}, ");
    let routes = [
        filtered("language"),
        labelled("shop/d"),
        labelled("shop/e"),
        route("blog/b", V1),
        route("other/c", V1),
    ];
    let site = Site::start("Staged", &routes.concat(), others);
    let plan = |manifest: String| {
        let result = site.run(&format!("plan -f {}", site.draft(&manifest)));
        result.unwrap_or_else(|text| text)
    };
    assert_has(&plan(filtered("langauge")), "this edit waits for a stage");
    let unlabelled = plan(route("shop/d", V1));
    assert_has(&unlabelled, "requestBody");
    assert!(!unlabelled.contains("has the labels"), "{unlabelled}");
}

#[test]
fn new_weights_reach_all_shards_while_another_edit_waits() {
    let routes = |v1: u32, more: &str| {
        let backends = format!(
            "{{name: v1, port: 80, weight: {v1}}}, {{name: v2, port: 80, weight: {}}}",
            1 - v1
        );
        let split = route("shop/a", &format!("backendRefs: [{backends}]{more}"));
        [split, route("blog/b", V1), route("other/c", V1)].concat()
    };
    let mistake = "}, {matches: [{path: {value: /new}}], backendRefs: [{name: missing, port: 80}]";
    let site = Site::start("Staged", &routes(0, ""), "");
    site.wait_for_answers("v2 v1 v1");
    site.write(&routes(0, mistake));
    site.wait_for_output("rollout", "No shard serves this version");
    let plan = site.run(&format!("plan -f {}", site.draft(&routes(1, mistake))));
    assert_has(
        &plan.unwrap_or_else(|text| text),
        "This edit changes only weights",
    );
    site.write(&routes(1, mistake));
    site.wait_for_answers("v1 v1 v1");
    let record = record_of(&site, "earlier", "a");
    assert_eq!(
        [&record["servedGeneration"], &record["newestGeneration"]],
        [1, 3]
    );
}

#[test]
fn the_routes_of_a_file_that_breaks_have_a_record_until_it_is_repaired() {
    let site = Site::start("Direct", &three_routes(V1), "");
    site.write("kind: [\n");
    assert_eq!(
        record_of(&site, "earlier", "b")["causes"][0]["cause"],
        "Unread"
    );
    site.wait_for_answers("v1 v1 v1");
    site.write(&three_routes(V1));
    wait_for("no earlier version", || {
        (site.json("rollout")["earlierTotal"] == 0).then_some(())
    });
}
