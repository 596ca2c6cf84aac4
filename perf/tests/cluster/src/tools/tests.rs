#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::{BTreeMap, BTreeSet};

use super::*;

#[test]
fn images_are_found_in_manifests() {
    assert_eq!(image_of("        image: a/b:1"), Some("a/b:1"));
    assert_eq!(image_of("      - image: \"a/b:1\""), Some("a/b:1"));
    assert_eq!(image_of("imagePullPolicy: Always"), None);
}

#[test]
fn the_linker_flags_have_the_pinned_version_of_kubernetes() {
    for module in MODULES.iter().filter(|module| module.name == "kubernetes") {
        let (_, text) = module.files[0];
        let pinned = text
            .lines()
            .find_map(|line| line.trim().strip_prefix("k8s.io/kubernetes "))
            .or_else(|| text.split("k8s.io/kubernetes ").nth(1))
            .and_then(|rest| rest.split_whitespace().next())
            .unwrap_or_default();
        assert!(
            module.link.contains(&format!("gitVersion={pinned} ")),
            "{pinned}"
        );
    }
}

#[test]
fn modules_have_different_hashes() {
    let hashes: Vec<String> = MODULES.iter().map(Module::hash).collect();
    for (at, hash) in hashes.iter().enumerate() {
        assert!(!hashes[at + 1..].contains(hash));
    }
}

fn module_file(module: &str, name: &str) -> &'static str {
    let module = MODULES.iter().find(|found| found.name == module).unwrap();
    module.files.iter().find(|file| file.0 == name).unwrap().1
}

/// The plugins that the Corefiles in a manifest use: the first words of the lines directly inside a server block.
fn plugins_in(manifest: &str) -> BTreeSet<String> {
    let mut plugins = BTreeSet::new();
    for corefile in manifest.split("Corefile: |").skip(1) {
        let mut depth = 0;
        for line in corefile.lines().take_while(|line| *line != "---") {
            let word = line.split_whitespace().next();
            let plugin = word.filter(|word| depth == 1 && word.starts_with(char::is_alphabetic));
            plugins.extend(plugin.map(str::to_owned));
            depth += line.matches('{').count();
            depth -= line.matches('}').count();
        }
    }
    plugins
}

#[test]
fn coredns_has_each_plugin_that_the_cluster_and_the_suites_use() {
    let mut used = plugins_in(include_str!("../../addons/dns.yaml"));
    assert!(used.contains("kubernetes"), "{used:?}");
    for suite in <Suite as clap::ValueEnum>::value_variants() {
        let module = format!("sigs.k8s.io/gateway-api/conformance@{}", suite.tests());
        if let Some(folder) = perf_testing::go_module(&module) {
            let plugins =
                plugins_in(&fs::read_to_string(folder.join("base/manifests.yaml")).unwrap());
            // The newer suite has another UDP backend.
            assert!(*suite != Suite::V1_6_3 || plugins.contains("whoami"));
            used.extend(plugins);
        }
    }
    let main = module_file("coredns", "main.go");
    used.retain(|plugin| !main.contains(&format!("/coredns/plugin/{plugin}\"")));
    assert!(used.is_empty(), "tools/coredns/main.go lacks {used:?}");
}

/// With any other version of a dependency, Go would compile the Kubernetes client again, which takes minutes.
#[test]
fn programs_with_the_kubernetes_client_pin_equal_versions() {
    let versions = |go_mod: &'static str| -> BTreeMap<&str, &str> {
        let rows = go_mod.lines().filter_map(|line| line.strip_prefix('\t'));
        let rows = rows.map(str::split_whitespace);
        rows.filter_map(|mut row| Some((row.next()?, row.next()?)))
            .collect()
    };
    let suite = versions(module_file("gateway", "go.mod"));
    let ours = include_str!("../../../conformance/ours/go.mod");
    for other in [module_file("coredns", "go.mod"), ours].map(versions) {
        assert!(other.contains_key("k8s.io/client-go"));
        for (module, version) in other {
            assert_eq!(suite.get(module).unwrap_or(&version), &version, "{module}");
        }
    }
}
