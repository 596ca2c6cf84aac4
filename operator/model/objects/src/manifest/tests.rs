#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use super::*;

#[test]
fn an_invalid_document_does_not_affect_the_others() {
    let text = "apiVersion: v1\nkind: Service\nmetadata: {name: a}\n---\n# nothing\n---\nfoo: [\n---\n{\"apiVersion\":\"v1\",\"kind\":\"Namespace\",\"metadata\":{\"name\":\"b\"}}\n---\nkind: Service\n";
    let found = parse(text);
    assert_eq!(found.len(), 4);
    assert_eq!(found[0].as_ref().unwrap().namespace, "default");
    assert!(found[1].as_ref().unwrap_err().line >= 7);
    assert_eq!(found[2].as_ref().unwrap().namespace, "");
    assert_eq!(
        found[3].as_ref().unwrap_err().to_string(),
        "line 11: apiVersion and kind are required"
    );
}

#[test]
fn a_tab_is_reported_in_its_own_line() {
    for text in [
        "a: 1\n---\nb:\n  c: d\n\te: f\n",
        "a: 1\n---\nb:\n  c:\n\te: f\n",
    ] {
        let error = parse(text).remove(1).unwrap_err();
        assert_eq!(
            error.to_string(),
            "line 5: a tab indents this line; use spaces"
        );
    }
}

#[test]
fn a_list_becomes_its_items() {
    let text = "apiVersion: v1\nkind: List\nitems:\n- {apiVersion: v1, kind: Secret, metadata: {name: x, namespace: ns}}\n- {apiVersion: v1, kind: Secret, metadata: {name: Upper}}\n";
    let found = parse(text);
    assert_eq!(found[0].as_ref().unwrap().key().to_string(), "Secret ns/x");
    assert!(
        found[1]
            .as_ref()
            .unwrap_err()
            .message
            .contains("metadata.name \"Upper\" is not a valid DNS name")
    );
}

const ROUTE: &str =
    "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: {name: a}\n";

/// The errors, and the warnings.
fn messages(text: &str) -> (Vec<String>, Vec<String>) {
    let manifest = Manifest::read(text, &mut Budget::default());
    let errors = manifest.documents.iter().filter_map(|of| of.as_ref().err());
    let warnings = manifest
        .warnings
        .iter()
        .map(|of| format!("line {}: {}", of.line, of.message));
    (
        errors.map(ToString::to_string).collect(),
        warnings.collect(),
    )
}

#[test]
fn an_object_of_a_kind_that_is_not_used_is_not_validated() {
    for rest in [
        "metadata: {name: 'app:leader', namespace: A.b}",
        "metadata: {generateName: a-}",
        "metadata: {name: 1, labels: {a: b, a: c}}\nspec: {a: .inf, b: {{ c }}}",
        "metadata: {name: a}\nitems: [a]",
    ] {
        for kind in [
            "batch/v1\nkind: Job",
            "apiextensions.k8s.io/v1\nkind: CustomResourceDefinition",
            "a.test/v1\nkind: Service",
        ] {
            let text = format!("apiVersion: {kind}\n{rest}\n");
            assert_eq!(messages(&text), (vec![], vec![]), "{text}");
        }
    }
}

#[test]
fn a_duplicate_key_is_an_error_where_it_can_drop_a_restriction() {
    let duplicate = "duplicate key, of which kubectl uses the last; remove one of them";
    let (errors, _) = messages(&format!(
        "{ROUTE}spec:\n  rules:\n  - filters: []\n    filters: []\n"
    ));
    assert_eq!(
        errors,
        [format!(
            "line 7: HTTPRoute default/a: spec.rules[0].filters: {duplicate}"
        )]
    );
    let labels = ROUTE.replace("name: a", "name: a, labels: {b: c, b: d}");
    assert_eq!(
        messages(&labels),
        (
            vec![],
            vec![format!("line 3: metadata.labels.b: {duplicate}")]
        )
    );
    let (errors, _) = messages(&format!(
        "{ROUTE}apiVersion: apps/v1\nkind: Deployment\nmetadata: {{name: b}}\n"
    ));
    assert_eq!(
        errors,
        ["line 5: kind: duplicate key; if another object begins here, put a line --- before it"]
    );
}

#[test]
fn the_items_of_a_list_have_their_own_lines_and_errors() {
    let text = "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRouteList\nitems:\n- metadata: {name: a}\n- {metadata: {name: b}, spec: {}, spec: {}}\n- metadata: {name: c}\n";
    let found = parse(text).into_iter();
    let found = found.map(|of| of.map(|of| (of.line, of.name)).map_err(|error| error.line));
    assert_eq!(
        Vec::from_iter(found),
        [Ok((4, "a".into())), Err(5), Ok((6, "c".into()))]
    );
}

#[test]
fn a_list_that_kubectl_does_not_read_is_an_error() {
    for (text, expected) in [
        ("[{kind: HTTPRoute}]", "the document is an array"),
        (
            "apiVersion: v1\nkind: List\nlist: [{kind: HTTPRoute}]",
            "items must be an array",
        ),
    ] {
        assert!(messages(text).0[0].contains(expected), "{text}");
    }
}

#[test]
fn a_file_with_too_many_mistakes_gives_one_error() {
    let (errors, _) = messages(&format!(
        "apiVersion: v1\nkind: List\nitems: [{}]",
        "1,".repeat(ENTRIES_MAX + 1)
    ));
    assert!(matches!(&errors[..], [only] if only.contains("maximum of 250000")));
}

#[test]
fn only_a_kind_that_may_be_used_needs_a_version() {
    let errors = |kind: &str| {
        messages(&format!(
            "kind: {kind}\nmetadata: {{name: a}}\nspec: {{}}\n"
        ))
        .0
        .len()
    };
    assert_eq!(
        ["Dashboard", "HTTPRoute", "httproutes"].map(errors),
        [0, 1, 1]
    );
}

#[test]
fn valid_objects_do_not_count_as_mistakes() {
    let mut document = parse("{apiVersion: v1, kind: Service, metadata: {name: a}}")
        .remove(0)
        .unwrap();
    document.object = Value::Null;
    let mut manifest = Manifest::default();
    for _ in 0..=ENTRIES_MAX {
        manifest.push(Ok(document.clone()));
    }
    assert!(!manifest.is_full());
}
