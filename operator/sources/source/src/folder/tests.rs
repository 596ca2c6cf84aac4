#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use super::*;

fn service(name: &str, port: u16) -> String {
    format!(
        "apiVersion: v1\nkind: Service\nmetadata: {{name: {name}, namespace: team}}\nspec: {{ports: [{{port: {port}}}]}}\n"
    )
}

fn update(folder: &mut Folder, changes: &[(&str, Option<&str>)]) -> Batch {
    let changes = changes
        .iter()
        .map(|(path, text)| {
            let content = text.map_or(Content::Deleted, |text| Content::Text(text.to_owned()));
            (Path::new(path).into(), content)
        })
        .collect();
    folder.update(changes, &|_| false, Timestamp(1000))
}

fn summary(batch: &Batch) -> Vec<String> {
    batch
        .events
        .iter()
        .map(|event| match event {
            Event::Apply(object) => format!("apply {} {}", object.key(), object.meta().generation),
            Event::Reject(rejected) => format!("reject {}", rejected.key),
            Event::Delete(key) => format!("delete {key}"),
            Event::Forget(key) => format!("forget {key}"),
        })
        .collect()
}

#[test]
fn only_changed_documents_become_events() {
    let mut folder = Folder::default();
    let two = [service("a", 80), service("b", 80)].join("---\n");
    let batch = update(&mut folder, &[("x.yaml", Some(&two))]);
    assert_eq!(
        summary(&batch),
        ["apply Service team/a 1", "apply Service team/b 1"]
    );
    let changed = [service("a", 80), service("b", 81)].join("---\n");
    let batch = update(&mut folder, &[("x.yaml", Some(&changed))]);
    assert_eq!(summary(&batch), ["apply Service team/b 2"]);
    let batch = update(&mut folder, &[("x.yaml", Some(&service("b", 81)))]);
    assert_eq!(summary(&batch), ["delete Service team/a"]);
    let batch = update(&mut folder, &[("x.yaml", None)]);
    assert_eq!(summary(&batch), ["delete Service team/b"]);
}

#[test]
fn a_syntax_error_has_a_position_and_deletes_nothing() {
    let mut folder = Folder::default();
    update(&mut folder, &[("x.yaml", Some(&service("a", 80)))]);
    let batch = update(
        &mut folder,
        &[("x.yaml", Some("apiVersion: v1\nkind: [\n"))],
    );
    assert_eq!(summary(&batch), Vec::<String>::new());
    assert_eq!(batch.problems.len(), 1);
    assert!(
        batch.problems[0].to_string().starts_with("x.yaml:"),
        "{}",
        batch.problems[0]
    );
    let batch = update(&mut folder, &[("x.yaml", Some(&service("a", 80)))]);
    assert!(batch.problems.is_empty() && batch.events.is_empty());
}

#[test]
fn a_mistyped_kind_or_group_removes_nothing() {
    let group = "gateway.networking.k8s.io";
    let route = |group: &str, kind: &str| {
        format!(
            "apiVersion: {group}v1\nkind: {kind}\nmetadata: {{name: a, namespace: team}}\nspec: {{parentRefs: [{{name: web}}]}}\n"
        )
    };
    for (wrong_group, wrong_kind) in [
        (format!("{group}/"), "HttpRoute"),
        (format!("{group}/"), "Route"),
        ("gateway.network.k8s.io/".to_owned(), "HTTPRoute"),
        (String::new(), "HTTPRoute"),
    ] {
        let mut folder = Folder::default();
        let correct = route(&format!("{group}/"), "HTTPRoute");
        update(&mut folder, &[("x.yaml", Some(&correct))]);
        let wrong = route(&wrong_group, wrong_kind);
        let batch = update(&mut folder, &[("x.yaml", Some(&wrong))]);
        let summary = summary(&batch);
        assert!(
            !summary.iter().any(|event| event.starts_with("delete")),
            "{wrong}: {summary:?}"
        );
        assert!(
            batch.problems.iter().any(|problem| problem.is_error),
            "{wrong}"
        );
        // Another kind that exists is not a mistake.
        let batch = update(
            &mut folder,
            &[("x.yaml", Some(&route("apps/", "Deployment")))],
        );
        assert_eq!(self::summary(&batch), ["delete HTTPRoute team/a"]);
    }
}

#[test]
fn a_service_with_a_wrong_group_is_not_removed() {
    let mut folder = Folder::default();
    let correct = service("a", 80);
    update(&mut folder, &[("x.yaml", Some(&correct))]);
    let wrong = correct.replace("apiVersion: v1", "apiVersion: apps/v1");
    assert_ne!(wrong, correct);
    let batch = update(&mut folder, &[("x.yaml", Some(&wrong))]);
    assert_eq!(summary(&batch), [""; 0]);
    assert!(
        batch.problems[0].message.contains("use v1"),
        "{:?}",
        batch.problems
    );
    // Another project's kind with the same name is not a mistake.
    let other = correct.replace("apiVersion: v1", "apiVersion: serving.knative.dev/v1");
    let batch = update(&mut folder, &[("x.yaml", Some(&other))]);
    assert_eq!(summary(&batch), ["delete Service team/a"]);
}

#[test]
fn the_first_of_two_files_defines_an_object_until_it_no_longer_contains_it() {
    let mut folder = Folder::default();
    update(&mut folder, &[("b.yaml", Some(&service("a", 80)))]);
    let batch = update(&mut folder, &[("a.yaml", Some(&service("a", 99)))]);
    assert!(batch.events.is_empty());
    assert_eq!(
        batch.problems[0].to_string(),
        "a.yaml:1: Service team/a: is also defined in b.yaml, which is the one in use; remove one of them"
    );
    let batch = update(&mut folder, &[("b.yaml", None)]);
    assert_eq!(summary(&batch), ["apply Service team/a 2"]);
    assert!(batch.problems.is_empty());
}

#[test]
fn after_a_restart_the_same_of_two_files_defines_an_object() {
    let data = tempfile::tempdir().unwrap();
    let open = || Folder::new(Records::open(crate::records::path(data.path())));
    let mut folder = open();
    update(&mut folder, &[("b.yaml", Some(&service("a", 80)))]);
    update(&mut folder, &[("a.yaml", Some(&service("a", 99)))]);
    folder.records.save().unwrap();
    let both = [
        ("a.yaml", Some(service("a", 99))),
        ("b.yaml", Some(service("a", 80))),
    ];
    let both = both.each_ref().map(|(path, text)| (*path, text.as_deref()));
    let mut again = open();
    let batch = update(&mut again, &both);
    assert_eq!(summary(&batch), ["apply Service team/a 1"]);
    assert_eq!(
        batch.problems[0].to_string(),
        "a.yaml:1: Service team/a: is also defined in b.yaml, which is the one in use; remove one of them"
    );
    // The file no longer contains it.
    again.records.save().unwrap();
    let mut again = open();
    let batch = update(
        &mut again,
        &[both[0], ("b.yaml", Some(&service("other", 80)))],
    );
    assert_eq!(
        summary(&batch),
        ["apply Service team/other 1", "apply Service team/a 2"]
    );
    assert!(batch.problems.is_empty(), "{:?}", batch.problems);
}

#[test]
fn an_object_can_move_while_a_third_file_has_a_duplicate() {
    let mut folder = Folder::default();
    let text = service("a", 80);
    update(&mut folder, &[("b.yaml", Some(&text))]);
    update(&mut folder, &[("c.yaml", Some(&text))]);
    let batch = update(&mut folder, &[("b.yaml", None), ("d.yaml", Some(&text))]);
    assert!(
        batch.problems[0]
            .to_string()
            .contains("is also defined in d.yaml"),
        "{:?}",
        batch.problems
    );
    let batch = update(&mut folder, &[("d.yaml", None)]);
    assert_eq!(summary(&batch), ["apply Service team/a 1"]);
    assert!(batch.problems.is_empty());
}

#[test]
fn an_invalid_name_keeps_the_object_that_the_document_may_define_and_no_other() {
    let mut folder = Folder::default();
    let file = |documents: &[&str]| documents.join("---\n");
    let (a, b, c) = (service("a", 80), service("b", 80), service("c", 80));
    let map = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: m, namespace: team}\n";
    let invalid = service("Bad", 80);
    let mut now = |documents: &[&str]| {
        let batch = update(&mut folder, &[("x.yaml", Some(&file(documents)))]);
        (summary(&batch), batch.problems.len())
    };
    assert_eq!(now(&[&a, &b, map]).0.len(), 3);
    // A name becomes invalid while an object of another kind is deleted.
    assert_eq!(
        now(&[&invalid, &b]),
        (vec!["delete ConfigMap team/m".into()], 1)
    );
    // The document already existed when this object disappeared, so it cannot define it.
    assert_eq!(now(&[&invalid]), (vec!["delete Service team/b".into()], 1));
    assert_eq!(
        now(&[&invalid, &c]),
        (vec!["apply Service team/c 1".into()], 1)
    );
    // A corrected document is a change; a removed one is a deletion.
    assert_eq!(
        now(&[&service("a", 81), &c]),
        (vec!["apply Service team/a 2".into()], 0)
    );
    assert_eq!(now(&["kind: Service\n", &c]), (vec![], 1));
    assert_eq!(now(&[&c]), (vec!["delete Service team/a".into()], 0));
}

#[test]
fn an_unknown_field_rejects_one_object_and_the_problem_names_the_fix() {
    let mut folder = Folder::default();
    let route = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: r, namespace: team}\nspec:\n  rules:\n  - matches: [{methud: GET}]\n";
    let text = [route.to_owned(), service("a", 80)].join("---\n");
    let batch = update(&mut folder, &[("x.yaml", Some(&text))]);
    assert_eq!(
        summary(&batch),
        ["reject HTTPRoute team/r", "apply Service team/a 1"]
    );
    assert_eq!(
        batch.problems[0].to_string(),
        "x.yaml:6: HTTPRoute team/r: spec.rules[0].matches[0].methud: unknown field; did you mean method?"
    );
}

#[test]
fn an_unused_kind_gives_a_note_and_no_event() {
    let mut folder = Folder::default();
    let text = "apiVersion: example.com/v1\nkind: Widget\nmetadata: {name: d, namespace: team}\n";
    let batch = update(&mut folder, &[("x.yaml", Some(text))]);
    assert!(batch.events.is_empty() && !batch.problems[0].is_error);
    let batch = update(&mut folder, &[("x.yaml", None)]);
    assert!(batch.events.is_empty() && batch.problems.is_empty());
}

#[test]
fn the_objects_in_the_broken_part_of_a_file_are_listed_until_it_is_repaired() {
    let mut folder = Folder::default();
    let mut listed = |path, text: String| {
        let batch = update(&mut folder, &[(path, Some(&text))]);
        let keys = batch.unread.in_broken_files.iter();
        keys.map(|key| key.name.to_string()).collect::<Vec<_>>()
    };
    let both = [service("a", 80), service("b", 80)].join("---\n");
    assert_eq!(listed("x.yaml", both.clone()), [""; 0]);
    let broken = format!("{}---\nkind: [\n", service("a", 81));
    assert_eq!(listed("x.yaml", broken), ["b"]);
    assert_eq!(listed("y.yaml", service("c", 80)), ["b"]);
    assert_eq!(listed("x.yaml", both), [""; 0]);
}

#[test]
fn an_unreadable_file_deletes_nothing() {
    let mut folder = Folder::default();
    update(&mut folder, &[("x.yaml", Some(&service("a", 80)))]);
    let problem = Problem {
        origin: None,
        object: None,
        message: "x.yaml cannot be read".into(),
        is_error: true,
    };
    let change = (Path::new("x.yaml").into(), Content::Unreadable(problem));
    let batch = folder.update(vec![change], &|_| false, Timestamp(1000));
    assert!(batch.events.is_empty());
    assert_eq!(batch.problems[0].to_string(), "x.yaml cannot be read");
    assert_eq!(batch.unread.in_broken_files.len(), 1);
    let batch = update(&mut folder, &[("x.yaml", None)]);
    assert_eq!(summary(&batch), ["delete Service team/a"]);
}

#[test]
fn a_misspelt_kind_rejects_the_object_and_does_not_delete_it() {
    let mut folder = Folder::default();
    let route = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: r, namespace: team}\nspec: {}\n";
    update(&mut folder, &[("x.yaml", Some(route))]);
    let misspelt = route.replace("HTTPRoute", "HttpRoute");
    let batch = update(&mut folder, &[("x.yaml", Some(&misspelt))]);
    assert_eq!(summary(&batch), ["reject HTTPRoute team/r"]);
    assert_eq!(
        batch.problems[0].to_string(),
        "x.yaml:2: HTTPRoute team/r: kind: unknown kind HttpRoute; did you mean HTTPRoute?"
    );
}

#[test]
fn an_object_of_an_unused_kind_can_be_defined_twice() {
    let job = "---\napiVersion: batch/v1\nkind: Job\nmetadata: {generateName: a-}\n".repeat(2);
    let batch = update(
        &mut Folder::default(),
        &[("a.yaml", Some(&job)), ("b.yaml", Some(&job))],
    );
    assert_eq!(batch.problems, []);
}

#[test]
fn endpoints_become_slices_that_outlive_a_mistake() {
    let mut folder = Folder::default();
    let text = "apiVersion: v1\nkind: Endpoints\nmetadata: {name: a, namespace: team}\nsubsets:\n\
                - {addresses: [{ip: 10.0.0.1}, {ip: 'fd00::1'}], notReadyAddresses: [{ip: 10.0.0.2}], ports: [{name: web, port: 81}]}\n";
    let batch = update(&mut folder, &[("x.yaml", Some(text))]);
    let [
        Event::Apply(operator_objects::spec::Object::EndpointSlice(slice)),
        _,
    ] = &batch.events[..]
    else {
        panic!("{batch:?}");
    };
    let endpoints = Vec::from_iter(
        slice
            .endpoints
            .iter()
            .map(|of| (&*of.addresses[0], of.ready)),
    );
    assert_eq!(endpoints, [("10.0.0.1", true), ("10.0.0.2", false)]);
    assert_eq!(
        (
            slice.service.as_deref(),
            &*slice.ports[0].name,
            slice.ports[0].port
        ),
        (Some("a"), "web", Some(81))
    );
    let batch = update(
        &mut folder,
        &[("x.yaml", Some(&text.replace("10.0.0.2", "db")))],
    );
    assert!(batch.events.is_empty());
    let expected =
        "Endpoints team/a: subsets[0].notReadyAddresses[0].ip: \"db\" is not an IP address";
    assert!(batch.problems[0].message.starts_with(expected), "{batch:?}");
    let batch = update(
        &mut folder,
        &[("x.yaml", Some(&text.replace(", {ip: 'fd00::1'}", "")))],
    );
    assert_eq!(
        summary(&batch),
        ["delete EndpointSlice team/a-mirrored-0-ipv6"]
    );
}

#[test]
fn files_that_are_decoded_ahead_give_the_same_events() {
    let versions = [
        [service("a", 80), service("b", 80), service("a", 81)],
        [service("c", 80), service("b", 81), service("a", 82)],
        [
            service("b", 82),
            service("c", 80) + "wrong: 1\n",
            service("a", 82),
        ],
    ];
    let names = Vec::from_iter((0..40).map(|number| format!("{number}.yaml")));
    let [mut in_turn, mut ahead] = [(); 2].map(|()| Folder::default());
    for texts in &versions {
        let texts = texts
            .iter()
            .map(String::as_str)
            .chain(std::iter::repeat(""));
        let files = Vec::from_iter(names.iter().map(String::as_str).zip(texts.map(Some)));
        let (expected, batch) = (
            update(&mut in_turn, &files[..3]),
            update(&mut ahead, &files),
        );
        assert!(!expected.events.is_empty());
        assert_eq!(
            (batch.events, batch.problems),
            (expected.events, expected.problems)
        );
    }
}

#[test]
fn the_first_read_passes_on_the_events_of_each_file_in_order() {
    let names = Vec::from_iter((0..41).map(|number| format!("s{number}")));
    let files = names
        .iter()
        .map(|name| (Path::new(name).into(), Content::Text(service(name, 80))));
    let mut loaded = Vec::new();
    let rest = Folder::default().read_all(files.collect(), Timestamp(1), |events| {
        assert_eq!(events.len(), 1);
        loaded.push(events[0].key().name);
    });
    assert_eq!(loaded, names);
    assert!(rest.events.is_empty());
}

#[test]
fn an_object_of_an_unused_kind_has_a_record_and_no_other_effect() {
    let mut folder = Folder::default();
    let key = ObjectKey::new("apps", "Deployment", "default", "a");
    let text = "---\napiVersion: apps/v1\nkind: Deployment\nmetadata: {name: a}\n".repeat(2);
    let edited = text.replace("kind:", "spec: {}\nkind:");
    for (file, content, expected) in [
        ("a.yaml", Some(text.as_str()), Some(("a.yaml", 1))),
        ("b.yaml", Some(edited.as_str()), Some(("a.yaml", 1))),
        ("a.yaml", None, Some(("b.yaml", 2))),
        ("b.yaml", None, None),
    ] {
        let batch = update(&mut folder, &[(file, content)]);
        assert!(batch.events.is_empty() && batch.changed.is_empty() && batch.problems.is_empty());
        let record = folder.records.shared().get(&key);
        assert_eq!(
            record.as_ref().map(|of| (of.file.as_str(), of.generation)),
            expected
        );
    }
}

/// Enough Services of the namespace `team` for another thread.
fn large_file(port: u16) -> String {
    let services: Vec<String> = (0..1500).map(|n| service(&format!("s{n}"), port)).collect();
    services.join("---\n")
}

/// Returns the names of the files that take effect with a change, and the number of events.
fn due(folder: &mut Folder, change: Option<(&str, &str)>) -> (Vec<String>, usize) {
    let change = change.map(|(path, text)| (Path::new(path).into(), Content::Text(text.into())));
    let (changes, now) = folder.due_changes(change.into_iter().collect(), Timestamp(1000));
    let names = changes.iter().map(|(path, _)| path.display().to_string());
    let names = names.collect();
    (names, folder.update(changes, &|_| false, now).events.len())
}

#[test]
fn only_routes_and_backends_of_other_namespaces_pass_a_large_file() {
    let of_other = service("a", 80).replace("team", "other");
    let secret = "{apiVersion: v1, kind: Secret, metadata: {name: a, namespace: other}}";
    let (large, own) = (large_file(80), service("a", 80));
    for (before, after, passes) in [
        ("", of_other.as_str(), true),
        (&of_other, &of_other.replace("80", "81"), true),
        (&of_other, "", false),
        ("", &own, false),
        (&own, &of_other, false),
        ("", secret, false),
        (secret, &of_other, false),
        ("", "kind: [", false),
    ] {
        let mut folder = Folder::default();
        due(&mut folder, Some(("small.yaml", before)));
        // The thread reads the records, so it cannot finish before the decision.
        let records = folder.records.shared();
        let _lock = passes.then(|| records.write());
        let mut due_files = |path: &str, text: &str| {
            let change = (Path::new(path).into(), Content::Text(text.into()));
            let (changes, _) = folder.due_changes(vec![change], Timestamp(1000));
            let names = changes.iter().map(|(path, _)| path.display().to_string());
            names.collect::<Vec<_>>()
        };
        assert_eq!(due_files("large.yaml", &large), [""; 0]);
        let files = due_files("small.yaml", after);
        let expected = &["large.yaml", "small.yaml"][usize::from(passes)..];
        assert_eq!(files, expected, "{before} {after}");
        assert_eq!(folder.is_decoding(), passes);
    }
}

#[test]
fn a_large_file_with_another_kind_takes_effect_at_once() {
    let text = large_file(80) + "---\n{apiVersion: v1, kind: Namespace, metadata: {name: team}}";
    let (_, events) = due(&mut Folder::default(), Some(("large.yaml", &text)));
    assert_eq!(events, 1501);
}

#[test]
fn the_later_version_of_a_large_file_wins() {
    let mut folder = Folder::default();
    due(&mut folder, Some(("large.yaml", &large_file(80))));
    due(&mut folder, Some(("large.yaml", &large_file(81))));
    assert!(!folder.is_decoding());
    let batch = update(&mut folder, &[("large.yaml", Some(&large_file(81)))]);
    assert_eq!(summary(&batch), [""; 0]);
}

#[test]
fn a_route_among_many_files_can_be_a_duplicate_and_can_move() {
    let route = |name: &str, host: &str| {
        format!(
            "---\napiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: {name}, namespace: team}}\nspec: {{hostnames: [{host}]}}\n"
        )
    };
    // Enough files for threads. Each Endpoints becomes no slice, so the positions change.
    let change = |folder: &mut Folder, first: String, second: String| {
        let endpoints = "{apiVersion: v1, kind: Endpoints, metadata: {name: none}}\n";
        let texts = [first, second].map(|routes| format!("---\n{endpoints}{routes}"));
        let texts = texts
            .into_iter()
            .chain(std::iter::repeat_n(String::new(), 20));
        let files = texts.enumerate().map(|(number, text)| {
            let path = Path::new(&format!("{number}.yaml")).into();
            (path, Content::Text(text))
        });
        let batch = folder.update(files.collect(), &|_| false, Timestamp(1000));
        let hosts = batch.events.into_iter().map(|event| match event {
            Event::Apply(operator_objects::spec::Object::Route(route)) => route.hostnames.concat(),
            other => panic!("{other:?}"),
        });
        hosts.collect::<Vec<_>>()
    };
    let mut folder = Folder::default();
    let both = || route("b", "b.test") + &route("a", "second.test");
    assert_eq!(
        change(&mut folder, route("a", "first.test"), both()),
        ["first.test", "b.test"]
    );
    // The first file no longer defines the route, so its duplicate is loaded.
    let batch = update(&mut folder, &[("0.yaml", Some(""))]);
    assert_eq!(summary(&batch), ["apply HTTPRoute team/a 2"]);
    let hosts = change(
        &mut folder,
        route("b", "moved.test"),
        route("a", "second.test"),
    );
    assert_eq!(hosts, ["moved.test"]);
}

#[test]
fn an_unchanged_route_among_many_files_is_decoded_after_the_renaming_of_its_file() {
    let files = |folder: &str| {
        let files = (0..20).map(|number| {
            let text = format!(
                "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {{name: r{number}}}\nspec: {{}}\n"
            );
            let path = Path::new(&format!("{folder}/{number}.yaml")).into();
            (path, Content::Text(text))
        });
        files.collect::<Vec<_>>()
    };
    let mut folder = Folder::default();
    let first = folder.update(files("old"), &|_| false, Timestamp(1000));
    let second = folder.update(
        files("new"),
        &|path| path.starts_with("old"),
        Timestamp(1000),
    );
    assert_eq!(summary(&first).len(), 20);
    assert_eq!(summary(&second), summary(&first));
}
