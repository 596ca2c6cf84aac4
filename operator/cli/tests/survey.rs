//! `shardway survey` for files, and the commands that take its values.

use std::process::Command;

use serde_json::{Value, json};
use tempfile::TempDir;

/// A folder with files, each of which has some documents.
struct Folder(TempDir);

struct Output {
    code: i32,
    stdout: String,
    stderr: String,
}

impl Folder {
    fn new(files: &[(&str, &[Value])]) -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        for (name, documents) in files {
            let texts = documents
                .iter()
                .map(|document| format!("---\n{document}\n"));
            folder.write(&format!("repo/{name}"), &texts.collect::<String>());
        }
        folder
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.0.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    fn run(&self, line: &str) -> Output {
        let mut command = Command::new(env!("CARGO_BIN_EXE_shardway"));
        let output = command
            .current_dir(&self.0)
            .args(line.split(' '))
            .output()
            .unwrap();
        Output {
            code: output.status.code().unwrap(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// Returns the values, which it also saves as `values.yaml`, and the output.
    fn survey(&self) -> (Value, Output) {
        let output = self.run("survey repo");
        self.write("values.yaml", &output.stdout);
        (
            serde_saphyr::from_str(&output.stdout).unwrap_or_default(),
            output,
        )
    }
}

fn ingress(name: &str, class: &str, annotations: &Value) -> Value {
    let all = annotations.as_object().unwrap().iter();
    let annotations: Value = all
        .map(|(name, value)| (format!("nginx.ingress.kubernetes.io/{name}"), value.clone()))
        .collect();
    let path = json!({"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "app", "port": {"number": 80}}}});
    json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": "apps", "name": name, "annotations": annotations},
        "spec": {"ingressClassName": class, "rules": [{"host": format!("{name}.test"), "http": {"paths": [path]}}]},
    })
}

fn app() -> Value {
    json!({"apiVersion": "v1", "kind": "Service", "metadata": {"namespace": "apps", "name": "app"}, "spec": {"ports": [{"port": 80}]}})
}

fn shop() -> [Value; 2] {
    [ingress("shop", "nginx", &json!({})), app()]
}

fn release(name: &str, values: &Value) -> Value {
    json!({
        "apiVersion": "helm.toolkit.fluxcd.io/v2", "kind": "HelmRelease", "metadata": {"namespace": "edge", "name": name},
        "spec": {"chart": {"spec": {"chart": "ingress-nginx"}}, "values": values},
    })
}

fn with_allowlist() -> Value {
    json!({"controller": {"config": {"whitelist-source-range": "192.0.2.0/24"}}})
}

fn two_controllers() -> Folder {
    let class = |name: &str| json!({"name": name, "controllerValue": format!("k8s.io/{name}")});
    let internal = json!({"controller": {
        "ingressClassResource": class("internal"),
        "config": {"whitelist-source-range": "10.0.0.0/8", "use-proxy-protocol": true, "proxy-real-ip-cidr": "10.1.0.0/16"},
        "service": {
            "externalTrafficPolicy": "Local", "loadBalancerSourceRanges": ["10.0.0.0/8"],
            "annotations": {
                "service.beta.kubernetes.io/azure-load-balancer-internal": true,
                "service.beta.kubernetes.io/azure-load-balancer-ipv4": "10.0.0.9",
                "external-dns.alpha.kubernetes.io/hostname": "internal.test",
                "service.kubernetes.io/ibm-load-balancer-cloud-provider-ip-type": "private",
            },
        },
    }});
    let external = json!({"controller": {
        "ingressClassResource": class("external"),
        "extraArgs": {"default-ssl-certificate": "edge/wildcard", "enable-ssl-passthrough": ""},
    }});
    let login = json!({"auth-url": "http://login.auth.svc.cluster.local:4180/check"});
    let mut service = app();
    (service["metadata"], service["spec"]["ports"][0]["port"]) =
        (json!({"namespace": "auth", "name": "login"}), json!(4180));
    Folder::new(&[
        (
            "nginx.yaml",
            &[
                release("internal", &internal),
                release("external", &external),
            ],
        ),
        (
            "apps.yaml",
            &[
                ingress("admin", "internal", &json!({})),
                ingress("shop", "external", &login),
                app(),
                service,
            ],
        ),
    ])
}

#[test]
fn each_controller_becomes_a_class_with_its_own_address() {
    let (values, output) = two_controllers().survey();
    assert_eq!(output.code, 0, "{}", output.stderr);
    let expected = json!({
        "exact": true, "sharedHosts": true, "authorizers": ["auth/login"],
        "classes": [
            {
                "name": "internal", "configMap": "edge/internal-ingress-nginx-controller", "ignorePassthrough": true,
                "proxyProtocol": {"mode": "Required", "trustedCIDRs": ["10.1.0.0/16"]},
                "service": {
                    "type": "LoadBalancer", "externalTrafficPolicy": "Local", "loadBalancerSourceRanges": ["10.0.0.0/8"],
                    "annotations": {
                        "service.beta.kubernetes.io/azure-load-balancer-internal": "true",
                        "service.kubernetes.io/ibm-load-balancer-cloud-provider-ip-type": "private",
                    },
                },
            },
            {
                "name": "external", "configMap": "edge/external-ingress-nginx-controller", "ignorePassthrough": false,
                "defaultCertificate": "edge/wildcard", "service": {"type": "LoadBalancer"},
            },
        ],
    });
    assert_eq!(values["ingress"], expected);
    let decisions: Vec<_> = output
        .stderr
        .lines()
        .filter(|line| line.starts_with("decide:"))
        .collect();
    assert!(
        matches!(decisions[..], [record, address]
            if record.contains("publishes internal.test") && address.contains("10.0.0.9")),
        "{decisions:?}"
    );
}

#[test]
fn check_and_migrate_keep_the_classes_apart_with_the_values() {
    let folder = two_controllers();
    let merged = folder.run("check repo").stdout;
    assert!(
        merged.contains("the classes external and internal would have one address"),
        "{merged}"
    );
    assert!(
        !folder
            .run("check repo --set ingress.oneAddress=true")
            .stdout
            .contains("one address")
    );
    folder.survey();
    let checked = folder.run("check repo --settings values.yaml");
    assert!(
        checked.code == 0 && !checked.stdout.contains("one address"),
        "{}{}",
        checked.stdout,
        checked.stderr
    );

    let convert = |class: &str| {
        folder
            .run(&format!(
                "migrate repo --settings values.yaml --ingress-class {class}"
            ))
            .stdout
    };
    let (internal, external) = (convert("internal"), convert("external"));
    for text in [
        "gatewayClassName: shardway-shared-internal",
        "name: admin.test--internal",
        "10.0.0.0/8",
    ] {
        assert!(
            internal.contains(text) && !external.contains(text),
            "{text}: {internal}"
        );
    }
    assert!(external.contains("shardway-shared-external") && !external.contains("admin.test"));
}

#[test]
fn the_config_map_comes_from_the_values_of_each_deployer() {
    let (values, text) = (with_allowlist(), with_allowlist().to_string());
    let application = |helm: Value| {
        json!({
            "apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "ingress-nginx"},
            "spec": {"destination": {"namespace": "edge"}, "source": {"chart": "ingress-nginx", "helm": helm}},
        })
    };
    let mut referring = release("ingress-nginx", &Value::Null);
    referring["spec"]["valuesFrom"] = json!([{"kind": "ConfigMap", "name": "values"}]);
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "values"}, "data": {"values.yaml": text}});
    let mut secretive = referring.clone();
    secretive["spec"]["valuesFrom"][0]["kind"] = json!("Secret");
    let encoded = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, &text);
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "values"}, "data": {"values.yaml": encoded}});
    let k3s = json!({
        "apiVersion": "helm.cattle.io/v1", "kind": "HelmChart", "metadata": {"name": "ingress-nginx"},
        "spec": {"chart": "ingress-nginx", "targetNamespace": "edge", "valuesContent": text},
    });
    let parameter =
        json!({"name": "controller.config.whitelist-source-range", "value": "192.0.2.0/24"});
    let cases: [(&str, &[Value], &[Value]); 9] = [
        ("edge", &[secretive, secret], &[]),
        ("edge", &[release("ingress-nginx", &values)], &[]),
        ("edge", &[referring, map], &[]),
        ("edge", &[application(json!({"values": text}))], &[]),
        (
            "edge",
            &[application(json!({"parameters": [parameter]}))],
            &[],
        ),
        (
            "edge",
            &[application(
                json!({"valueFiles": ["$repo/nginx/values.yaml"]}),
            )],
            std::slice::from_ref(&values),
        ),
        ("edge", &[k3s], &[]),
        ("ingress-nginx", &[], std::slice::from_ref(&values)),
        ("ingress-nginx", &[json!({"ingress-nginx": values})], &[]),
    ];
    for (namespace, deployer, file) in cases {
        let folder = Folder::new(&[
            ("edge.yaml", deployer),
            ("nginx/values.yaml", file),
            ("shop.yaml", &shop()),
        ]);
        let (values, output) = folder.survey();
        let expected = format!("{namespace}/ingress-nginx-controller");
        assert_eq!(
            values["ingress"]["classes"][0]["configMap"], expected,
            "{deployer:?}: {}",
            output.stderr
        );
        let converted = folder.run("migrate repo");
        assert!(
            converted.stdout.contains("192.0.2.0/24"),
            "{deployer:?}: {}",
            converted.stderr
        );
    }
}

fn plain_controller(flags: &[&str]) -> [Value; 3] {
    let (metadata, labels) = (
        json!({"namespace": "edge", "name": "nginx"}),
        json!({"app.kubernetes.io/name": "ingress-nginx"}),
    );
    let arguments = [
        &[
            "/nginx-ingress-controller",
            "--configmap",
            "$(POD_NAMESPACE)/nginx",
        ],
        flags,
    ]
    .concat();
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "controller", "args": arguments}]}});
    let spec = json!({"type": "LoadBalancer", "selector": labels, "ports": [{"name": "a", "port": 80}, {"name": "b", "port": 443}], "loadBalancerSourceRanges": ["192.0.2.0/24"]});
    [
        json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"template": template}}),
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata}),
        json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec}),
    ]
}

#[test]
fn a_deployer_whose_folder_is_not_read_is_named() {
    let argo = |path: &str| json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "shop"}, "spec": {"source": {"path": path}}});
    let flux = |path: &str| json!({"apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": "shop"}, "spec": {"path": path}});
    for (deployer, is_named) in [
        (argo("elsewhere"), true),
        (flux("./apps/other"), true),
        (argo("apps/shop"), false),
        (flux("./apps/shop/"), false),
    ] {
        let folder = Folder::new(&[
            ("edge.yaml", &[release("nginx", &json!({})), deployer]),
            ("apps/shop/all.yaml", &shop()),
        ]);
        let (_, output) = folder.survey();
        let has_line = output.stderr.contains("lacks the folders");
        assert_eq!((output.code, has_line), (0, is_named), "{}", output.stderr);
    }
}

#[test]
fn missing_input_stops_the_survey() {
    let [workload, map, service] = plain_controller(&[]);
    let mut encrypted = release("nginx", &json!({}));
    encrypted["spec"]["valuesFrom"] =
        json!([{"kind": "Secret", "name": "hidden", "optional": true}]);
    let helmfile = json!({"releases": [{"chart": "ingress-nginx/ingress-nginx", "values": [{}]}]});
    let with = |values: Value| [release("nginx", &values)];
    let mut wrapper = release("nginx", &json!({}));
    wrapper["spec"]["chart"]["spec"]["chart"] = json!("./charts/ingress-nginx");
    let mut elsewhere = release("nginx", &json!({}));
    elsewhere["spec"]["valuesFrom"] = json!([{"kind": "ConfigMap", "name": "values"}]);
    let other = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "grafana", "name": "values"}, "data": {"values.yaml": "{}"}});
    let patching = json!({
        "apiVersion": "kustomize.toolkit.fluxcd.io/v1", "kind": "Kustomization", "metadata": {"name": "edge"},
        "spec": {"path": "./edge", "patches": [{"patch": "kind: HelmRelease\nspec: {values: {}}"}]},
    });
    let cases: [(&[Value], &str); 13] = [
        (
            &with(json!({"controller": {"service": {"external": {"enabled": "${PUBLIC}"}}}})),
            "neither true nor false",
        ),
        (
            &with(json!({"controller": {"config": "${CONFIG}"}})),
            "controller.config is not a map",
        ),
        (
            &with(
                json!({"controller": {"service": {"annotations": {"internal": "{{ .Values.private }}"}}}}),
            ),
            "is a template",
        ),
        (
            &with(json!({"ingress-nginx": with_allowlist()})),
            "depends on it",
        ),
        (&[wrapper], "folder of a repository"),
        (&[elsewhere, other], "ConfigMap values"),
        (
            &[release("nginx", &json!({})), patching],
            "changes the manifests",
        ),
        (&[], "no Deployment, DaemonSet or Helm values"),
        (&[workload.clone(), service], "uses ConfigMap edge/nginx"),
        (&[workload, map], "lacks the Service"),
        (&[encrypted], "Secret hidden"),
        (&[helmfile], "does not read"),
        (
            &[
                release("nginx", &json!({})),
                release("nginx", &with_allowlist()),
            ],
            "two versions",
        ),
    ];
    for (controller, expected) in cases {
        let folder = Folder::new(&[("edge.yaml", controller), ("shop.yaml", &shop())]);
        let output = folder.run("survey repo");
        assert_eq!((output.code, &*output.stdout), (1, ""), "{expected}");
        assert!(
            output.stderr.contains(expected),
            "{expected}: {}",
            output.stderr
        );
        if [
            "Secret hidden",
            "does not read",
            "changes the manifests",
            "depends on it",
        ]
        .contains(&expected)
        {
            let converted = folder.run("migrate repo");
            assert_eq!((converted.code, &*converted.stdout), (1, ""), "{expected}");
            assert_eq!(folder.run("migrate repo --no-config-map").code, 0);
        }
    }
}

#[test]
fn what_the_values_cannot_keep_is_a_problem() {
    let policy = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"namespace": "apps", "name": "only-nginx"},
        "spec": {"podSelector": {}, "ingress": [{"from": [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "edge"}}}]}]},
    });
    let mut with_pods = app();
    with_pods["spec"]["selector"] = json!({"app": "shop"});
    let [shop, _] = shop();
    let mount = json!({"controller": {"extraVolumeMounts": [{"mountPath": "/etc/nginx/modsecurity/modsecurity.conf"}]}});
    let offloading = json!({"controller": {"service": {"targetPorts": {"https": "http"}}}});
    let lua = ingress(
        "lua",
        "nginx",
        &json!({"configuration-snippet": "access_by_lua_block { }"}),
    );
    let plain = || release("nginx", &json!({}));
    let mut annotated = ingress("old", "nginx", &json!({}));
    (
        annotated["spec"]["ingressClassName"],
        annotated["metadata"]["annotations"],
    ) = (
        Value::Null,
        json!({"kubernetes.io/ingress.class": "private"}),
    );
    let with_alias = json!({"controller": {"ingressClassResource": {"aliases": ["private"]}}});
    let cases: [(&[Value], &str); 8] = [
        (
            &[release("nginx", &with_alias), annotated],
            "ignores Ingress apps/old",
        ),
        (
            &plain_controller(&["--watch-namespace=apps"]),
            "other namespaces",
        ),
        (
            &plain_controller(&["--annotations-prefix=example.com"]),
            "restrictions in these annotations",
        ),
        (
            &plain_controller(&["--a-new-flag"]),
            "does not know this flag",
        ),
        (&[release("nginx", &mount)], "modsecurity.conf"),
        (&[release("nginx", &offloading)], "ends TLS"),
        (&[plain(), lua], "Lua"),
        (&[plain(), policy], "only-nginx"),
    ];
    for (controller, expected) in cases {
        let folder = Folder::new(&[
            ("edge.yaml", controller),
            ("shop.yaml", &[shop.clone(), with_pods.clone()]),
        ]);
        let (values, output) = folder.survey();
        let mut problems = output
            .stderr
            .lines()
            .filter(|line| line.starts_with("problem:"));
        assert!(
            problems.any(|line| line.contains(expected)),
            "{expected}: {}",
            output.stderr
        );
        assert_eq!(
            (output.code, &values["ingress"]["classes"][0]["name"]),
            (1, &json!("nginx"))
        );
    }
}

#[test]
fn the_default_of_a_flag_adopts_no_class_of_another_controller() {
    let public = json!({"controller": {"ingressClassResource": {"name": "public"}}});
    let folder = Folder::new(&[
        ("edge.yaml", &[release("nginx", &public)]),
        ("shop.yaml", &shop()),
    ]);
    let (values, output) = folder.survey();
    let class = &values["ingress"]["classes"][0];
    assert_eq!(
        (&class["name"], &class["aliases"]),
        (&json!("public"), &Value::Null)
    );
    assert!(
        output
            .stderr
            .contains("with the class nginx, so they are left out"),
        "{}",
        output.stderr
    );
}

#[test]
fn check_and_migrate_name_the_source_ranges_that_their_address_would_lack() {
    let folder = Folder::new(&[
        ("edge.yaml", &plain_controller(&[])),
        ("shop.yaml", &shop()),
    ]);
    let report = |flags: &str| {
        [
            folder.run(&format!("check repo{flags}")).stdout,
            folder.run(&format!("migrate repo{flags}")).stderr,
        ]
    };
    let has_ranges = |text: &String| text.contains("loadBalancerSourceRanges 192.0.2.0/24");
    assert!(report("").iter().all(has_ranges), "{:?}", report(""));
    folder.survey();
    assert!(!report(" --settings values.yaml").iter().any(has_ranges));
}

#[test]
fn a_switch_has_the_spelling_of_the_chart_and_its_released_one() {
    let limited = ingress("shop", "nginx", &json!({"limit-rps": "5"}));
    let folder = Folder::new(&[("shop.yaml", &[limited, app()])]);
    let convert = |flags: &str| folder.run(&format!("migrate repo{flags}")).stdout;
    let released = convert(" --exact --default-certificate a/b");
    assert_eq!(
        convert(" --set ingress.exact=true,ingress.defaultCertificate=a/b"),
        released
    );
    assert_ne!(convert(""), released);
    folder.write(
        "values.yaml",
        "\u{feff}ingress:\r\n  exact: true\r\n  defaultCertificate: a/b\r\n",
    );
    assert_eq!(convert(" --settings values.yaml"), released);
    for (flags, expected) in [
        ("--set ingress.exat=true", "ingress.exat"),
        ("--set exact=true", "write ingress.NAME=VALUE"),
        ("--settings repo/shop.yaml", "with the field `ingress`"),
        ("--set ingress.configMap=a/b", "ConfigMap a/b"),
        (
            "--set ingress.adopt={nginx}",
            "ConfigMap ingress-nginx/ingress-nginx-controller",
        ),
    ] {
        let output = folder.run(&format!("check repo {flags}"));
        assert!(
            output.code == 1 && (output.stdout + &output.stderr).contains(expected),
            "{flags}"
        );
    }
}

#[test]
fn a_release_that_kustomize_can_patch_must_be_rendered() {
    let patch = json!({"target": {"kind": "HelmRelease"}, "patch": "[{op: add, path: /spec/values/controller, value: {}}]"});
    let folder = Folder::new(&[
        ("base/release.yaml", &[release("nginx", &json!({}))]),
        (
            "base/kustomization.yaml",
            &[json!({"resources": ["release.yaml"]})],
        ),
        (
            "production/kustomization.yaml",
            &[json!({"resources": ["../base"], "patches": [patch]})],
        ),
        ("shop.yaml", &shop()),
    ]);
    for command in ["survey repo", "migrate repo"] {
        let output = folder.run(command);
        assert!(
            output.stdout.is_empty() && output.stderr.contains("render"),
            "{command}: {}",
            output.stderr
        );
    }
}

#[test]
fn an_ingress_that_no_deployer_reaches_is_named() {
    let source = json!({"repoURL": "a", "path": "repo/apps"});
    let application = json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "apps"}, "spec": {"source": source, "destination": {"namespace": "apps"}}});
    let folder = Folder::new(&[
        ("root.yaml", &[application]),
        ("apps/nginx.yaml", &[release("ingress-nginx", &json!({}))]),
    ]);
    let text = serde_saphyr::to_string(&ingress("admin", "nginx", &json!({}))).unwrap();
    folder.write("repo/apps/below/admin.yaml", &text);
    let output = folder.run("survey . --render");
    assert!(
        output
            .stderr
            .contains("not examined: repo/apps/below/admin.yaml;"),
        "{}",
        output.stderr
    );
}

#[test]
fn a_redirecting_server_and_the_source_of_a_secret_are_no_problems() {
    let secret = json!({"apiVersion": "external-secrets.io/v1", "kind": "ExternalSecret", "metadata": {"namespace": "apps", "name": "web"}, "spec": {"target": {"name": "web"}}});
    for (port, code) in [(2443, 0), (80, 1)] {
        let snippet = format!("server {{ listen {port}; return 308 https://$host$request_uri; }}");
        let values = json!({"controller": {"config": {"http-snippet": snippet}}});
        let objects = [
            release("ingress-nginx", &values),
            ingress("web", "nginx", &json!({})),
            app(),
            secret.clone(),
        ];
        let (_, output) = Folder::new(&[("all.yaml", &objects)]).survey();
        assert!(
            output.code == code && output.stderr.contains("http-snippet"),
            "{}",
            output.stderr
        );
    }
}

#[test]
fn controllers_in_several_clusters_stop_the_survey() {
    let applications = ["a", "b"].map(|cluster| {
        let spec = json!({"source": {"repoURL": "charts.test", "chart": "ingress-nginx"}, "destination": {"name": cluster, "namespace": "edge"}});
        json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": cluster}, "spec": spec})
    });
    let (_, output) = Folder::new(&[("all.yaml", &applications)]).survey();
    assert!(
        output.stdout.is_empty() && output.stderr.contains("several clusters: a, b"),
        "{}",
        output.stderr
    );
}

#[test]
fn migrate_warns_about_an_ingress_that_kustomize_can_restrict() {
    let folder = Folder::new(&[("app.yaml", &[ingress("web", "nginx", &json!({})), app()])]);
    let warns = || {
        folder
            .run("migrate repo")
            .stderr
            .contains("can add restrictions to repo/app.yaml")
    };
    assert!(!warns());
    let allowlist =
        "commonAnnotations: {nginx.ingress.kubernetes.io/whitelist-source-range: 10.0.0.0/8}";
    folder.write(
        "repo/kustomization.yaml",
        &format!("resources: [app.yaml]\n{allowlist}\n"),
    );
    assert!(warns());
}

#[test]
fn the_health_check_of_ingress_nginx_is_not_copied() {
    let annotations = json!({
        "service.beta.kubernetes.io/azure-load-balancer-health-probe-request-path": "/healthz",
        "load-balancer.hetzner.cloud/use-private-ip": "true",
    });
    let values = json!({"controller": {"service": {"annotations": annotations}}});
    let (values, output) =
        Folder::new(&[("nginx.yaml", &[release("ingress-nginx", &values)])]).survey();
    let copied = &values["ingress"]["classes"][0]["service"]["annotations"];
    assert_eq!(
        *copied,
        json!({"load-balancer.hetzner.cloud/use-private-ip": "true"})
    );
    assert!(output.stderr.contains("health check"), "{}", output.stderr);
}

#[test]
fn a_named_target_port_and_each_mode_of_client_certificates_are_served() {
    let mut service = app();
    service["spec"]["ports"] = json!([{"port": 8080, "targetPort": "http"}]);
    for (mode, is_required) in [("optional_no_ca", false), ("$unknown", true)] {
        let annotations = json!({"auth-tls-secret": "apps/ca", "auth-tls-verify-client": mode});
        let mut web = ingress("web", "nginx", &annotations);
        web["spec"]["rules"][0]["http"]["paths"][0]["backend"]["service"]["port"] =
            json!({"name": "http"});
        let folder = Folder::new(&[("all.yaml", &[web, service.clone()])]);
        let output = folder.run("migrate repo --default-certificate=apps/site");
        assert!(
            output.code == 0 && output.stdout.contains("port: 8080"),
            "{}",
            output.stderr
        );
        assert_eq!(
            output.stdout.contains("AllowInsecureFallback"),
            !is_required,
            "{mode}"
        );
    }
}

#[test]
fn check_examines_each_use_of_a_folder() {
    let applications = ["a", "b"].map(|name| {
        let spec = json!({"source": {"repoURL": "a", "path": "repo/web"}, "destination": {"namespace": name}});
        json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": name}, "spec": spec})
    });
    let mut web = ingress("web", "nginx", &json!({"auth-type": "digest"}));
    web["metadata"].as_object_mut().unwrap().remove("namespace");
    let folder = Folder::new(&[("apps.yaml", &applications), ("web/web.yaml", &[web])]);
    let output = folder.run("check . --render");
    let text = output.stdout + &output.stderr;
    assert!(
        text.contains("Ingress a/web") && text.contains("Ingress b/web"),
        "{text}"
    );
}

#[test]
fn a_controller_on_the_host_network_keeps_the_client_ip() {
    let values = json!({"controller": {"hostNetwork": "true", "service": {"type": "NodePort"}}});
    let (values, output) =
        Folder::new(&[("nginx.yaml", &[release("ingress-nginx", &values)])]).survey();
    let service = &values["ingress"]["classes"][0]["service"];
    assert_eq!(
        service["externalTrafficPolicy"], "Local",
        "{}",
        output.stderr
    );
}

#[test]
fn a_manifest_does_not_hide_a_restriction_of_the_values() {
    let map = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "edge", "name": "ingress-nginx-controller"}});
    let (_, output) = Folder::new(&[(
        "all.yaml",
        &[release("ingress-nginx", &with_allowlist()), map],
    )])
    .survey();
    assert!(
        output.code == 1 && output.stderr.contains("its manifest lacks"),
        "{}",
        output.stderr
    );
}

#[test]
fn the_default_of_nginx_for_the_verification_of_backends_is_no_loss() {
    for (value, code) in [("off", 0), ("on", 1)] {
        let web = ingress(
            "web",
            "nginx",
            &json!({"server-snippet": format!("proxy_ssl_verify {value};")}),
        );
        assert_eq!(
            Folder::new(&[("all.yaml", &[web, app()])])
                .run("migrate repo")
                .code,
            code
        );
    }
}

#[test]
fn passthrough_to_a_missing_service_is_only_a_missing_service() {
    let web = ingress("web", "nginx", &json!({"ssl-passthrough": "true"}));
    let output = Folder::new(&[("web.yaml", &[web])])
        .run("check repo --set=ingress.exact=true,ingress.adopt={nginx},ingress.configMap=none");
    let text = output.stdout + &output.stderr;
    assert!(
        text.contains("there is no Service app") && !text.contains("error:"),
        "{text}"
    );
}

#[test]
fn a_chart_that_is_derived_from_ingress_nginx_stops_the_survey() {
    let name = "rke2-ingress-nginx";
    let mut flux = release("nginx", &json!({}));
    flux["spec"]["chart"]["spec"]["chart"] = json!(name);
    for deployer in [
        json!({"apiVersion": "helm.cattle.io/v1", "kind": "HelmChart", "metadata": {"name": name}, "spec": {"chart": name}}),
        json!({"apiVersion": "argoproj.io/v1alpha1", "kind": "Application", "metadata": {"name": "nginx"}, "spec": {"source": {"chart": name}}}),
        flux,
    ] {
        let folder = Folder::new(&[("edge.yaml", &[deployer]), ("shop.yaml", &shop())]);
        let output = folder.run("survey repo");
        assert_eq!((output.code, &*output.stdout), (1, ""), "{}", output.stderr);
        let cause = "its chart rke2-ingress-nginx can have other defaults";
        assert!(output.stderr.contains(cause), "{}", output.stderr);
    }
}

#[test]
fn a_kustomization_of_an_ingress_in_any_style_needs_rendering() {
    let [shop, app] = shop();
    let quoted = format!(
        "apiVersion: networking.k8s.io/v1\nkind: \"Ingress\" # public\nmetadata: {}\nspec: {}\n",
        shop["metadata"], shop["spec"]
    );
    let in_list = json!({"apiVersion": "v1", "kind": "List", "items": [shop]});
    for text in [quoted, shop.to_string(), in_list.to_string()] {
        let folder = Folder::new(&[("edge.yaml", &[release("nginx", &json!({})), app.clone()])]);
        folder.write("repo/shop/ingress.yaml", &text);
        folder.write(
            "repo/shop/kustomization.yaml",
            "resources: [ingress.yaml]\nnamespace: other\n",
        );
        let output = folder.run("survey repo");
        assert_eq!((output.code, &*output.stdout), (1, ""), "{text}");
        assert!(output.stderr.contains("pass --render"), "{}", output.stderr);
    }
}

#[test]
fn only_a_certificate_that_the_load_balancer_can_get_is_a_problem() {
    for (name, value, is_problem) in [
        (
            "service.beta.kubernetes.io/aws-load-balancer-ssl-cert",
            "arn",
            true,
        ),
        ("lb.example.org/sslCertId", "7", true),
        (
            "service.beta.kubernetes.io/aws-load-balancer-ssl-cert",
            "",
            false,
        ),
        (
            "service.beta.openshift.io/serving-cert-secret-name",
            "tls",
            false,
        ),
    ] {
        let values = json!({"controller": {"service": {"annotations": {name: value}}}});
        let folder = Folder::new(&[
            ("edge.yaml", &[release("nginx", &values)]),
            ("shop.yaml", &shop()),
        ]);
        let errors = folder.run("survey repo").stderr;
        assert_eq!(errors.contains("ends TLS"), is_problem, "{name}: {errors}");
    }
}

#[test]
fn ingresses_of_the_default_class_of_another_controller_are_not_called_adopted() {
    let [mut classless, app] = shop();
    classless["spec"]
        .as_object_mut()
        .unwrap()
        .remove("ingressClassName");
    let class = json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "spec": {"controller": "traefik.io/ingress-controller"},
        "metadata": {"name": "traefik", "annotations": {"ingressclass.kubernetes.io/is-default-class": "true"}},
    });
    let objects = [release("nginx", &json!({})), class, classless, app];
    let errors = Folder::new(&[("all.yaml", &objects)])
        .run("survey repo")
        .stderr;
    assert!(
        errors.contains("get the default class traefik") && errors.contains("left out"),
        "{errors}"
    );
    assert!(!errors.contains("are adopted"), "{errors}");
}
