#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use operator_objects::{Decoded, Provenance, decode, manifest};
use serde_json::{Value, json};

use super::*;
use crate::catalogue::{Scope, Support};

const IGNORE: &str = "shardway.dev/ignore-annotations";

fn document(object: &Value) -> Document {
    manifest::parse(&object.to_string()).remove(0).unwrap()
}

/// An Ingress `NAMESPACE/NAME` for `HOST/PATH`, whose Service has its name.
fn ingress(key: &str, url: &str, annotations: &Value) -> Document {
    let (namespace, name) = key.split_once('/').unwrap();
    let (host, path) = url.split_at(url.find('/').unwrap());
    let annotations = annotations
        .as_object()
        .unwrap()
        .iter()
        .map(|(name, value)| match name.contains('/') {
            true => (name.clone(), value.clone()),
            false => (format!("nginx.ingress.kubernetes.io/{name}"), value.clone()),
        });
    let path = json!({"path": path, "pathType": "Prefix", "backend": {"service": {"name": name, "port": {"number": 80}}}});
    document(&json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": namespace, "name": name, "annotations": Value::from_iter(annotations)},
        "spec": {"rules": [{"host": host, "http": {"paths": [path]}}]},
    }))
}

fn config_map(data: &Value) -> Document {
    document(
        &json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "nginx"}, "data": data}),
    )
}

/// Converts, and checks that each object is valid.
fn check_with(
    documents: &[Document],
    config_map: Option<&Document>,
    shared_hosts: bool,
) -> Conversion {
    let options = Options {
        gateway_class: "ours".into(),
        shared_hosts,
        ..Options::default()
    };
    let conversion = convert(documents, config_map, &options);
    for Generated { document, .. } in conversion.objects.iter().chain(&conversion.grants) {
        let decoded = decode(document, &Provenance::default());
        assert!(matches!(decoded, Decoded::Object(_)), "{decoded:?}");
    }
    conversion
}

fn check(documents: &[Document]) -> Conversion {
    check_with(documents, None, false)
}

#[test]
fn a_key_of_the_config_map_among_the_annotations_is_no_misspelt_restriction() {
    for (name, verdict) in [
        ("hsts-max-age", Verdict::Ignored),
        ("cors-max-ago", Verdict::Omitted),
        ("global-auth-url", Verdict::Omitted),
    ] {
        let conversion = check(&[ingress("a/app", "a.test/", &json!({name: "60"}))]);
        assert_eq!(conversion.verdict(name), Some(verdict), "{name}");
    }
}

#[test]
fn conditions_that_would_multiply_into_too_many_rules_are_refused() {
    let line = |number| {
        format!(
            "location = /l{number} {{ return 403; }} if ($http_a = v{number}) {{ return 403; }}"
        )
    };
    let snippet = json!({"server-snippet": String::from_iter((0..40).map(line))});
    let conversion = check(&[ingress("a/app", "a.test/", &snippet)]);
    assert!(
        conversion
            .findings
            .iter()
            .any(|finding| finding.message.contains("more than 1024"))
    );
    assert_eq!(conversion.rules().count(), 1);
}

#[test]
fn a_canary_without_a_weight_is_only_in_the_rule_for_its_header() {
    let canary = json!({"canary": "true", "canary-by-header": "Beta"});
    let conversion = check(&[
        ingress("a/app", "a.test/", &json!({})),
        ingress("a/next", "a.test/", &canary),
    ]);
    let mut rules = conversion
        .rules()
        .filter(|rule| rule["backendRefs"].to_string().contains("next"));
    assert!(
        rules
            .next()
            .is_some_and(|rule| rule["matches"][0]["headers"][0]["value"] == "always")
            && rules.next().is_none()
    );
}

impl Conversion {
    fn specs(&self, kind: &str) -> Vec<&Value> {
        let documents = self.objects.iter().map(|one| &one.document);
        documents
            .filter(|one| one.kind == kind)
            .map(|one| &one.object["spec"])
            .collect()
    }

    fn rules(&self) -> impl Iterator<Item = &Value> {
        self.specs("HTTPRoute")
            .into_iter()
            .flat_map(|spec| services::items(&spec["rules"]))
    }

    /// The Services that get requests.
    fn served(&self) -> String {
        let backends = self
            .rules()
            .flat_map(|rule| services::items(&rule["backendRefs"]));
        let names = BTreeSet::from_iter(backends.map(|backend| backend["name"].as_str().unwrap()));
        Vec::from_iter(names).join(" ")
    }

    fn verdict(&self, field: &str) -> Option<Verdict> {
        self.findings
            .iter()
            .filter(|one| one.field == field)
            .map(|one| one.verdict)
            .max()
    }
}

fn all_annotations() -> Vec<String> {
    let table = catalogue::table();
    let cells = table
        .lines()
        .skip(2)
        .map(|row| row.split('|').nth(1).unwrap());
    cells
        .flat_map(|cell| cell.split('`').skip(1).step_by(2))
        .map(str::to_owned)
        .collect()
}

/// The annotated Ingress `admin`, beside `open` on its host and `other` on another one.
fn beside_others(annotations: &Value) -> Conversion {
    check(&[
        ingress("a/admin", "a.test/admin", annotations),
        ingress("a/open", "a.test/", &json!({})),
        ingress("b/other", "b.test/", &json!({})),
    ])
}

#[test]
fn an_unsupported_restriction_refuses_its_scope_until_the_loss_is_accepted() {
    for name in all_annotations() {
        let (Support::Missing, scope, _) = catalogue::find(&name).unwrap() else {
            continue;
        };
        let expected = match scope {
            Scope::Nothing => (Some(Verdict::Omitted), "admin open other"),
            Scope::Paths => (Some(Verdict::Refused), "open other"),
            Scope::Host => (Some(Verdict::Refused), "other"),
        };
        // The annotations for TLS to backends have no effect without it.
        let (mut annotations, mut names) = (
            json!({&name: "true", "backend-protocol": "HTTPS"}),
            name.clone(),
        );
        if firewall::ANNOTATIONS.contains(&name.as_str()) {
            annotations[firewall::ENABLE] = json!("true");
            annotations[firewall::SNIPPET] = json!("SecRuleEngine On");
            names = firewall::ANNOTATIONS.join(",");
        }
        if name.starts_with("proxy-ssl-") && scope == Scope::Nothing {
            let alone = beside_others(&annotations);
            assert_eq!(alone.verdict(&name), Some(Verdict::Ignored), "{name}");
            annotations["proxy-ssl-secret"] = json!("a/backend");
            annotations[IGNORE] = json!("proxy-ssl-secret");
            names += ",proxy-ssl-secret";
        }
        let lost = beside_others(&annotations);
        assert_eq!((lost.verdict(&name), &*lost.served()), expected, "{name}");
        annotations[IGNORE] = json!(format!("x, {names}"));
        let accepted = beside_others(&annotations);
        assert_eq!(
            (accepted.verdict(&name), &*accepted.served()),
            (Some(Verdict::Ignored), "admin open other")
        );
    }
}

#[test]
fn an_invalid_restriction_keeps_its_path_from_other_rules() {
    for annotations in [
        json!({"whitelist-source-range": "10.0.0.0/33"}),
        json!({"allowlist-source-range": ""}),
        json!({"denylist-source-range": ["10.0.0.0/8"]}),
        json!({"auth-type": "digest", "auth-secret": "users"}),
        json!({"auth-type": "basic"}),
        json!({"auth-url": "https://login.example.com/$uri"}),
        json!({"auth-url": "https://$host/admin/check"}),
        json!({"auth-url": "https://$host/oauth2/auth"}),
        json!({"auth-url": "https://$http_x_host/oauth2/auth"}),
        json!({"auth-url": "http://login.a.svc/check?for=$unknown"}),
        json!({"auth-url": "http://login.a.svc/a b"}),
        json!({"configuration-snippet": "if ($unknown != staff) { return 403; }"}),
        json!({"configuration-snippet": "if ($http_x_role ~ (?<=a)b) { return 403; }"}),
        json!({"configuration-snippet": "if (-f /etc/closed) { return 403; }"}),
        json!({"configuration-snippet": "access_by_lua_block { ngx.exit(403) }"}),
        json!({"configuration-snippet": "deny 10.0.0.1;", "allowlist-source-range": "10.0.0.0/8"}),
        json!({"auth-url": "http://login.a.svc/", "satisfy": "any", "configuration-snippet": "auth_request_set $t $upstream_http_authorization; proxy_set_header X-T $t;"}),
        json!({"satisfy": "Any"}),
        json!({"limit-rps": 5}),
        json!({"limit-rps": "4000000000"}),
        json!({"rewrite-target": "/public?x=$unknown"}),
        json!({"configuration-snippet": "allow 10.0.0.0/8; deny 10.1.0.0/16;"}),
        json!({"configuration-snippet": "add_header A \"b\\r\\nC: d\";"}),
        json!({"configuration-snippet": "} location /x { return 200;"}),
    ] {
        let conversion = beside_others(&annotations);
        assert_eq!(conversion.served(), "open other", "{annotations}");
        assert!(
            conversion
                .rules()
                .any(|rule| rule["matches"].to_string().contains("/admin")),
            "{annotations}"
        );
        assert!(
            conversion
                .findings
                .iter()
                .any(|one| one.verdict == Verdict::Refused),
            "{annotations}"
        );
    }
}

#[test]
fn the_passwords_of_another_namespace_need_the_consent_of_the_platform() {
    let annotations = json!({"auth-type": "basic", "auth-secret": "b/users"});
    let converted = |permitted: &[&str]| {
        let keys = permitted
            .iter()
            .map(|name| api::Kind::Secret.object("b", name));
        let options = Options {
            password_secrets: Some(keys.collect()),
            ..Options::default()
        };
        convert(
            &[ingress("a/admin", "a.test/", &annotations)],
            None,
            &options,
        )
    };
    let refused = converted(&["other"]);
    assert_eq!((&*refused.served(), refused.grants.len()), ("", 0));
    let served = converted(&["users"]);
    assert_eq!((&*served.served(), served.grants.len()), ("admin", 1));
}

#[test]
#[rustfmt::skip] // a table
fn modsecurity_without_own_rules_becomes_the_firewall_of_the_platform() {
    const ON: &str = "# block\nSecRuleEngine On\nSecAuditLog /dev/stdout";
    const RULE: &str = "SecRuleEngine On\nSecRule ARGS \"a\" \"id:1,deny\"";
    let own = |snippet: &str| json!({"enable-modsecurity": "true", "enable-owasp-core-rules": "true", "modsecurity-snippet": snippet});
    let for_all = |snippet: &str| json!({"enable-modsecurity": "true", "enable-owasp-modsecurity-crs": "true", "modsecurity-snippet": snippet});
    let none = json!({});
    for (config, annotations, level, expected) in [
        (&none, own(ON), 4, "Enforce"),
        (&none, own(""), 4, "Observe"),
        (&none, json!({"enable-modsecurity": "true", "modsecurity-snippet": ON}), 4, "Observe"),
        (&none, own("SecRuleEngine Off"), 4, "none"),
        (&none, own(RULE), 4, "refused"),
        (&none, own(ON), 3, "refused"),
        (&none, json!({"modsecurity-snippet": RULE}), 4, "none"),
        (&for_all(ON), json!({}), 4, "Enforce"),
        (&for_all(ON), json!({}), 3, "refused"),
        (&for_all(ON), json!({"enable-modsecurity": "false"}), 4, "none"),
        (&for_all(ON), json!({"modsecurity-snippet": "SecRuleEngine DetectionOnly"}), 4, "Observe"),
        (&for_all(ON), json!({"modsecurity-snippet": "SecRuleRemoveById 1"}), 4, "refused"),
        (&for_all(RULE), json!({}), 4, "refused"),
    ] {
        let options = Options { firewall: "waf/waf:9002".parse().ok(), level: Level(level), ..Options::default() };
        let conversion = convert(&[ingress("a/app", "a.test/", &annotations)], Some(&config_map(config)), &options);
        let processor = conversion.specs("SecurityPolicy").first().map(|spec| spec["processors"][0].clone());
        let result = match &processor {
            _ if conversion.served().is_empty() => "refused",
            Some(processor) => processor["mode"].as_str().unwrap_or("Enforce"),
            None => "none",
        };
        assert_eq!(result, expected, "{config} {annotations} {level}: {:?}", conversion.findings);
        assert!(["refused", "none"].contains(&result) || processor.as_ref().is_some_and(|one| one["timeout"] == "30s"));
        assert_eq!(conversion.grants.len(), usize::from(["Enforce", "Observe"].contains(&result)));
    }
}

#[test]
fn no_value_adds_a_line_or_a_rule() {
    let enabling = json!({
        "enable-cors": "true", "affinity": "cookie", "auth-type": "basic", "auth-secret": "users", "rewrite-target": "/",
        "auth-url": "http://login.a.svc/", "limit-rps": "1",
    });
    for name in all_annotations() {
        for value in [
            "/é\r\nInjected: 1",
            "x\"; } location /Injected { return 200; #",
        ] {
            let mut annotations = enabling.clone();
            annotations[&name] = json!(value);
            let conversion = check(&[ingress("a/app", "a.test/app", &annotations)]);
            assert!(conversion.verdict(&name).is_some(), "{name}");
            assert_eq!(conversion.rules().count(), 1, "{name}");
            assert!(
                !format!("{:?}", conversion.objects).contains("\\nInjected"),
                "{name}"
            );
        }
    }
}

#[test]
fn a_host_belongs_to_the_namespace_of_its_oldest_ingress() {
    let mut documents = [
        ingress("z/owner", "a.test/", &json!({})),
        ingress("b/path", "a.test/login", &json!({})),
        ingress(
            "b/canary",
            "a.test/",
            &json!({"canary": "true", "canary-weight": "100"}),
        ),
        ingress("b/alias", "0.test/", &json!({"server-alias": "a.test"})),
    ];
    documents[0].object["metadata"]["creationTimestamp"] = json!("2020-01-01T00:00:00Z");
    let conversion = check(&documents);
    assert_eq!(conversion.served(), "alias owner");
    assert_eq!(conversion.verdict("spec.rules"), Some(Verdict::Omitted));
    assert!(
        !conversion.specs("Gateway")[0]
            .to_string()
            .contains("a.test")
    );
    documents.reverse();
    assert_eq!(check(&documents), conversion);
    let shared = check_with(&documents, None, true);
    assert_eq!(
        (&*shared.served(), shared.grants.len()),
        ("alias canary owner path", 1)
    );
}

#[test]
fn the_config_map_has_defaults_and_restrictions() {
    let global = config_map(
        &json!({"global-auth-url": "http://login.sso.svc:4180/auth", "whitelist-source-range": "10.1.2.3/8", "proxy-body-size": "8M"}),
    );
    let documents = [
        ingress("a/default", "a.test/", &json!({})),
        ingress(
            "a/own",
            "b.test/",
            &json!({"enable-global-auth": "false", "allowlist-source-range": "::1", "proxy-body-size": "0"}),
        ),
    ];
    let conversion = check_with(&documents, Some(&global), false);
    let [default, own] = conversion.specs("SecurityPolicy")[..] else {
        panic!("{conversion:?}")
    };
    assert_eq!(
        default["extAuth"]["backendRef"],
        json!({"name": "login", "namespace": "sso", "port": 4180})
    );
    assert_eq!(default["clientIPs"], json!({"allow": ["10.0.0.0/8"]}));
    assert_eq!(
        (&own["clientIPs"], own.get("extAuth")),
        (&json!({"allow": ["::1/128"]}), None)
    );
    let sizes = conversion
        .specs("TrafficPolicy")
        .into_iter()
        .map(|spec| &spec["requestBody"]["maxSize"]);
    assert_eq!(Vec::from_iter(sizes), ["8Mi"]);
    assert_eq!(conversion.grants[0].document.namespace, "sso");

    let mut blocking = config_map(&json!({"plugins": "scanner"}));
    assert_eq!(check_with(&documents, Some(&blocking), false).served(), "");
    blocking.object["metadata"]["annotations"][IGNORE] = json!("plugins");
    assert_eq!(
        check_with(&documents, Some(&blocking), false).served(),
        "default own"
    );
}

#[test]
fn a_key_that_changes_which_requests_pass_is_not_ignored() {
    for (key, like_shards, different) in [
        ("ssl-reject-handshake", "False", "true"),
        ("limit-conn-zone-variable", "$remote_addr", "$http_x_user"),
        ("ignore-invalid-headers", "true", "false"),
    ] {
        for (value, verdict) in [
            (like_shards, Verdict::Ignored),
            (different, Verdict::Omitted),
        ] {
            let map = config_map(&json!({key: value}));
            let documents = [ingress("a/app", "a.test/", &json!({}))];
            let conversion = check_with(&documents, Some(&map), false);
            assert_eq!(conversion.verdict(key), Some(verdict), "{key}: {value}");
            assert_eq!(conversion.served(), "app");
        }
    }
}

#[test]
fn a_redirect_has_groups_only_if_they_are_those_of_its_path() {
    const NAME: &str = "permanent-redirect";
    let other_groups = "if ($arg_a ~ (.+)) { set $a 1; }";
    for (mut annotations, verdict) in [
        (json!({"use-regex": "true"}), Verdict::Equal),
        (json!({}), Verdict::Refused),
        (
            json!({"use-regex": "true", "configuration-snippet": other_groups}),
            Verdict::Refused,
        ),
    ] {
        annotations[NAME] = json!("https://b.test/$1");
        let conversion = check(&[ingress("a/app", "a.test/old/(.*)", &annotations)]);
        assert_eq!(conversion.verdict(NAME), Some(verdict), "{annotations}");
        assert_eq!(conversion.served(), "");
    }
}

#[test]
fn each_route_of_a_large_ingress_has_its_policy() {
    let mut large = ingress(
        &format!("a/{}", "n".repeat(200)),
        "a.test/",
        &json!({"whitelist-source-range": "::1"}),
    );
    let paths = &mut large.object["spec"]["rules"][0]["http"]["paths"];
    *paths = Value::from_iter((0..150).map(|number| json!({"path": format!("/{number}"), "pathType": "Exact", "backend": paths[0]["backend"]})));
    let conversion = check(&[large]);
    let routes = conversion
        .objects
        .iter()
        .filter(|one| one.document.kind == "HTTPRoute");
    let routes = BTreeSet::from_iter(routes.map(|route| route.document.name.as_str()));
    let targets = conversion
        .specs("SecurityPolicy")
        .into_iter()
        .map(|spec| spec["targetRefs"][0]["name"].as_str().unwrap());
    assert_eq!((conversion.rules().count(), routes.len()), (150, 10));
    assert_eq!(BTreeSet::from_iter(targets), routes);
    let mut last = conversion.objects.iter().rev().take(routes.len());
    assert!(last.all(|one| one.document.kind == "HTTPRoute"));
}

#[test]
fn an_invalid_expression_refuses_all_paths_that_it_could_match() {
    for (path, expected) in [
        ("/admin/(?!open)", "(?i)/admin/.*"),
        ("/admins?(", "(?i)/admin.*"),
        ("/a(?=b)|/c", "(?i).*"),
        ("/a)|(b", "(?i).*"),
    ] {
        let conversion = check(&[ingress(
            "a/app",
            &format!("a.test{path}"),
            &json!({"use-regex": "true"}),
        )]);
        assert_eq!(
            conversion.rules().next().unwrap()["matches"][0]["path"]["value"],
            expected
        );
        assert_eq!(conversion.served(), "");
    }
}

#[test]
fn only_listed_origins_can_send_credentials() {
    for (origins, expected) in [
        ("", false),
        ("https://a.test, *", false),
        ("https://a.test", true),
    ] {
        let conversion =
            beside_others(&json!({"enable-cors": "true", "cors-allow-origin": origins}));
        assert_eq!(
            conversion.specs("SecurityPolicy")[0]["cors"]["allowCredentials"],
            expected,
            "{origins}"
        );
    }
}

#[test]
fn the_default_backend_of_a_younger_ingress_gets_no_requests() {
    let mut documents = [
        ingress("a/older", "a.test/a", &json!({})),
        ingress("a/younger", "a.test/b", &json!({})),
    ];
    documents[1].object["spec"]["defaultBackend"] =
        json!({"service": {"name": "default", "port": {"number": 80}}});
    assert_eq!(check(&documents).served(), "older younger");
    assert_eq!(check(&documents[1..]).served(), "default younger");
}

#[test]
fn the_manual_has_the_catalogue() {
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../docs/reference/ingress.md"
    );
    let page = std::fs::read_to_string(file).unwrap();
    let expected = page.split_once("| annotation |").unwrap().0.to_owned() + &catalogue::table();
    if std::env::var_os("REWRITE").is_some() {
        return std::fs::write(file, expected).unwrap();
    }
    assert!(
        page == expected,
        "run REWRITE=1 cargo test --package operator-ingress"
    );
}

#[test]
fn a_restriction_that_ingress_nginx_would_overlook_is_reported() {
    for name in [
        "whitelist-source-ranges",
        "nginx.ingress.k8s.io/auth-url",
        "auth-secret",
    ] {
        assert_eq!(
            beside_others(&json!({name: "x"})).verdict(name),
            Some(Verdict::Omitted),
            "{name}"
        );
    }
}

fn service(name: &str, ports: &Value) -> Document {
    document(
        &json!({"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "a", "name": name}, "spec": {"ports": ports}}),
    )
}

#[test]
fn a_path_can_name_the_target_port_of_its_service() {
    for (ports, expected) in [
        (json!([{"port": 8080, "targetPort": 80}]), 8080),
        (
            json!([{"port": 8080, "targetPort": 80}, {"port": 80, "targetPort": 81}]),
            80,
        ),
    ] {
        let conversion = check(&[
            ingress("a/shop", "a.test/", &json!({})),
            service("shop", &ports),
        ]);
        assert_eq!(
            conversion.rules().next().unwrap()["backendRefs"][0]["port"],
            expected
        );
    }
}

#[test]
fn error_pages_can_leave_the_errors_of_the_backend() {
    for (is_disabled, expected) in [("true", "Gateway"), ("false", "Any")] {
        let annotations = json!({"custom-http-errors": "404", "default-backend": "pages", "disable-proxy-intercept-errors": is_disabled});
        let conversion = check(&[
            ingress("a/shop", "a.test/", &annotations),
            service("pages", &json!([{"port": 80}])),
        ]);
        assert_eq!(
            conversion.specs("TrafficPolicy")[0]["errorPages"][0]["from"],
            expected
        );
    }
}

#[test]
fn below_level_4_no_object_needs_it_and_no_header_can_be_forged() {
    let annotations = json!({"auth-tls-secret": "clients", "configuration-snippet": "expires 1h;"});
    let mut documents = vec![
        ingress("a/shop", "a.test/", &annotations),
        ingress(
            "a/next",
            "a.test/",
            &json!({"canary": "true", "canary-by-header": "Beta"}),
        ),
    ];
    let options = Options {
        level: Level::POLICIES,
        ..Options::default()
    };
    let conversion = convert(&documents, None, &options);
    assert!(
        conversion
            .objects
            .iter()
            .all(|one| one.decode().unwrap().level() <= Level::POLICIES)
    );
    assert!(
        conversion
            .rules()
            .all(|rule| rule["filters"].to_string().contains("ssl-client-verify"))
    );
    documents.push(ingress(
        "a/admin",
        "a.test/admin",
        &json!({"auth-url": "http://login.a.svc/"}),
    ));
    assert_eq!(convert(&documents, None, &options).served(), "next shop");
    assert_eq!(check(&documents).served(), "admin next shop");
}

#[test]
fn the_platform_decides_about_passthrough_and_the_authorities_of_other_namespaces() {
    let documents = [
        ingress(
            "a/mutual",
            "a.test/",
            &json!({"auth-tls-secret": "ca/clients"}),
        ),
        ingress(
            "a/passed",
            "b.test/path",
            &json!({"ssl-passthrough": "true"}),
        ),
    ];
    let served = |listed: &str, ignores_passthrough| {
        let client_authorities = Some(vec![api::Kind::Secret.object("ca", listed)]);
        convert(
            &documents,
            None,
            &Options {
                client_authorities,
                ignores_passthrough,
                ..Options::default()
            },
        )
        .served()
    };
    assert_eq!(
        [served("others", false), served("clients", true)],
        ["", "mutual passed"]
    );
}

#[test]
fn a_refused_host_still_answers_the_challenge_for_its_certificate() {
    let conversion = check(&[
        ingress(
            "a/shop",
            "a.test/",
            &json!({"server-snippet": "allow 10.0.0.0/8; deny all;"}),
        ),
        ingress(
            "a/solver",
            "a.test/.well-known/acme-challenge/t0-k_n",
            &json!({}),
        ),
        ingress("a/wide", "a.test/.well-known/acme-challenge/", &json!({})),
    ]);
    assert_eq!(conversion.served(), "solver");
}

#[test]
fn values_that_ingress_nginx_skips_cause_no_outage() {
    let annotations = json!({"backend-protocol": "HTTP |", "enable-cors": "true", "cors-allow-origin": "a.test, https://b.test"});
    let conversion = beside_others(&annotations);
    assert_eq!(conversion.served(), "admin open other");
    assert_eq!(
        conversion.specs("SecurityPolicy")[0]["cors"]["allowOrigins"],
        json!(["https://b.test"])
    );
    assert_eq!(
        ["backend-protocol", "cors-allow-origin"].map(|name| conversion.verdict(name)),
        [Some(Verdict::Omitted); 2]
    );
}

#[test]
fn a_host_that_no_tls_entry_lists_gets_all_certificates() {
    for (hosts, expected) in [
        (json!(["other.test"]), "first second"),
        (json!([]), "first second"),
        (json!(["a.test"]), "first"),
    ] {
        let mut shop = ingress("a/shop", "a.test/", &json!({}));
        shop.object["spec"]["tls"] = json!([{"hosts": hosts, "secretName": "first"}, {"hosts": hosts, "secretName": "second"}]);
        let conversion = check(&[shop]);
        let references = services::items(
            &conversion.specs("Gateway")[0]["listeners"][1]["tls"]["certificateRefs"],
        );
        assert_eq!(
            Vec::from_iter(references.iter().map(|one| one["name"].as_str().unwrap())).join(" "),
            expected
        );
    }
}

#[test]
fn a_location_with_proxy_pass_gets_no_grant_and_no_annotation_of_the_paths() {
    let converted = |directives: &str| {
        let snippet = format!("location /files {{ {directives} }}");
        beside_others(&json!({"server-snippet": snippet, "upstream-vhost": "inner.test"}))
    };
    let conversion = converted(
        "rewrite ^/files/(.*) /$1 break; proxy_pass http://files.b.svc.cluster.local:81;",
    );
    let rule = conversion
        .rules()
        .find(|rule| rule["backendRefs"][0]["name"] == "files")
        .unwrap();
    assert_eq!(
        rule["backendRefs"],
        json!([{"name": "files", "namespace": "b", "port": 81}])
    );
    assert_eq!(
        rule["filters"][1]["urlRewrite"]["hostname"],
        "files.b.svc.cluster.local"
    );
    assert!(conversion.grants.is_empty());
    for refused in [
        "proxy_pass http://files.b.svc/other;",
        "proxy_pass http://$http_x.b.svc;",
        "proxy_pass http://files.example.com;",
        "allow 10.0.0.0/8; deny all; proxy_pass http://files.a.svc;",
        "proxy_set_header X-User $remote_user; proxy_pass http://files.a.svc;",
        "if ($arg_a) { proxy_pass http://one.a.svc; } proxy_pass http://files.a.svc;",
    ] {
        assert_eq!(converted(refused).served(), "other", "{refused}");
    }
}

#[test]
fn a_forbidden_annotation_opens_no_path_and_takes_none_from_a_main_ingress() {
    let served = |data: Value, documents: &[Document]| {
        let options = Options {
            is_exact: true,
            ..Options::default()
        };
        convert(documents, Some(&config_map(&data)), &options).served()
    };
    let closed = [ingress(
        "a/app",
        "a.test/",
        &json!({"configuration-snippet": "deny all;"}),
    )];
    assert_eq!(
        served(json!({"allow-snippet-annotations": "false"}), &closed),
        ""
    );
    let canary = json!({"canary": "true", "canary-by-header": "evil"});
    let both = [
        ingress("a/beta", "a.test/", &canary),
        ingress("a/main", "a.test/", &json!({})),
    ];
    assert_eq!(
        served(json!({"annotation-value-word-blocklist": "evil"}), &both),
        "main"
    );
}

#[test]
fn a_client_cannot_describe_a_certificate_or_name_the_host_for_an_authorizer() {
    let annotations = json!({"auth-tls-secret": "a/ca", "auth-tls-verify-client": "off", "auth-url": "http://login.a.svc/"});
    let trusting = config_map(&json!({"use-forwarded-headers": "true"}));
    let conversion = check_with(
        &[ingress("a/app", "a.test/", &annotations)],
        Some(&trusting),
        false,
    );
    assert_eq!(
        conversion.specs("ClientPolicy")[0]["ingressNginx"]["clientCertificate"],
        "Names"
    );
    let set = &conversion.specs("SecurityPolicy")[0]["extAuth"]["setHeaders"];
    assert_eq!(
        set[1],
        json!({"name": "x-forwarded-host", "value": "${authority}"})
    );
}

#[test]
fn the_restriction_of_another_controller_or_version_is_omitted_until_the_loss_is_accepted() {
    for name in [
        "nginx.org/basic-auth-secret",
        "konghq.com/plugins",
        "ingress.kubernetes.io/oauth",
        "global-rate-limit",
    ] {
        let lost = beside_others(&json!({name: "a"}));
        assert_eq!(lost.verdict(name), Some(Verdict::Omitted), "{name}");
        let accepted = beside_others(&json!({name: "a", IGNORE: name}));
        assert_eq!(accepted.verdict(name), Some(Verdict::Ignored), "{name}");
    }
    let ordinary = beside_others(&json!({"argocd.argoproj.io/sync-wave": "1"}));
    assert!(ordinary.findings.is_empty(), "{:?}", ordinary.findings);
}

#[test]
#[rustfmt::skip] // a table
fn without_a_firewall_only_a_modsecurity_that_can_refuse_closes_paths() {
    use Verdict::{Ignored, Omitted, Refused};
    const RULE: &str = "SecRule ARGS \"a\" \"id:1,deny\"";
    let with = |is_enabled: &str, snippet: &str| json!({"enable-modsecurity": is_enabled, "modsecurity-snippet": snippet});
    let none = json!({});
    for (config, annotations, expected) in [
        (json!({"enable-modsecurity": "false", "enable-owasp-modsecurity-crs": "true"}), none.clone(), Ignored),
        (with("false", "SecRuleEngine On"), none.clone(), Ignored),
        (none.clone(), json!({"enable-owasp-core-rules": "true"}), Ignored),
        (with("true", ""), none.clone(), Omitted),
        (with("true", &format!("SecRuleEngine DetectionOnly\n{RULE}")), none.clone(), Omitted),
        (none.clone(), with("true", RULE), Omitted),
        (with("true", "SecRuleEngine On"), none.clone(), Refused),
        (with("true", "Include /etc/own.conf"), none.clone(), Refused),
        (with("true", "SecAction \"id:1,ctl:ruleEngine=On\""), none.clone(), Refused),
        (with("maybe", ""), none.clone(), Refused),
        (with("true", ""), json!({"modsecurity-snippet": "SecRuleEngine On"}), Refused),
        (with("false", "SecRuleEngine On"), json!({"enable-modsecurity": "true"}), Refused),
    ] {
        let conversion = check_with(&[ingress("a/app", "a.test/", &annotations)], Some(&config_map(&config)), false);
        let worst = conversion.findings.iter().map(|finding| finding.verdict).max();
        assert_eq!((worst, conversion.served().is_empty()), (Some(expected), expected == Refused), "{config} {annotations}");
    }
}

#[test]
fn a_nested_location_is_converted_only_if_it_answers() {
    for (snippet, expected) in [
        ("location /admin/metrics { deny all; }", Verdict::Equal),
        (
            r"location ~* \.sql$ { access_log off; return 404; }",
            Verdict::Equal,
        ),
        (
            "grpc_buffer_size 8k; open_file_cache_valid 30s;",
            Verdict::Equal,
        ),
        (
            "location /admin/a { allow 10.0.0.0/8; deny all; }",
            Verdict::Refused,
        ),
        (
            "location /admin/a { location /admin/a/b { deny all; } }",
            Verdict::Refused,
        ),
        ("location /admin/a { }", Verdict::Refused),
    ] {
        let conversion = beside_others(&json!({"configuration-snippet": snippet}));
        let verdict = conversion.verdict("configuration-snippet");
        assert_eq!(
            verdict,
            Some(expected),
            "{snippet}: {:?}",
            conversion.findings
        );
    }
}

#[test]
fn the_samples_have_the_paths_that_the_conversion_has_lost() {
    let snippet = r"location ~* \.(env|sql)$ { allow 10.0.0.0/8; deny all; } if ($request_uri ~ ^/(?!a)) { return 403; }";
    let conversion = check(&[ingress(
        "a/app",
        "a.test/shop",
        &json!({"server-snippet": snippet}),
    )]);
    let Samples {
        requests,
        unsampled,
    } = conversion.samples;
    for path in ["/shardway-compare.env", "/shardway-compare.sql", "/shop"] {
        let of_path = requests.iter().filter(|sample| sample.path == path);
        let forms: Vec<_> = of_path
            .map(|sample| (sample.is_tls, sample.is_optional))
            .collect();
        assert_eq!(forms, [(false, false), (true, true)], "{path}");
    }
    assert_eq!(unsampled, ["^/(?!a)".to_owned()].into());
}

#[test]
fn ordinary_tuning_in_a_snippet_closes_no_path() {
    for (line, verdict) in [
        ("resolver 10.0.0.10 valid=5s;", Verdict::Equal),
        ("fastcgi_buffers 16 16k;", Verdict::Equal),
        (
            r#"more_set_headers "X-Frame-Options DENY";"#,
            Verdict::Equal,
        ),
        ("absolute_redirect off;", Verdict::Omitted),
        ("limit_rate 1m;", Verdict::Omitted),
        ("limit_req zone=one;", Verdict::Refused),
    ] {
        let snippet = json!({"configuration-snippet": line});
        let conversion = check(&[ingress("a/app", "a.test/", &snippet)]);
        let verdicts = conversion.findings.iter().map(|finding| finding.verdict);
        let worst = verdicts
            .filter(|verdict| *verdict >= Verdict::Omitted)
            .max();
        assert_eq!(worst.unwrap_or(Verdict::Equal), verdict, "{line}");
    }
}
