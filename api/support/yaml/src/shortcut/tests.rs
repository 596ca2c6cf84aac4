use proptest::prelude::*;
use proptest::sample::{Index, select};

use super::*;
use crate::syntax::parser;

const SAMPLES: &[&str] = &[
    "\
# As people write it.
apiVersion: gateway.networking.k8s.io/v1
metadata:
  name: shop # the old one
  annotations:
    'a.test/url': http://a.test:80/#top

spec:
  hostnames:
  - a.test
  - \"*.a.test\"
  rules:
    - matches:
        - path: {type: Exact, value: /a}
      backendRefs:
      -   name: two words
          port: 80
    - [1, 2]
",
    "  a: {b: [c, {d: 'e', \"f\": []}, [ g h , 1.5 ]], i: {}, j: 127.0.0.1:80}\n  k: ''",
    "a:\n- b\n- c: d\n  e:\n  - f\ng: h\n",
];

/// The characters with a meaning in YAML, alone and in their usual company.
const INSERTED: &[&str] = &[
    " ", "  ", "\n", "\n ", "\n  ", "\n- ", "\n  - ", "-", "- ", ":", ": ", ":\n", " :", "#", " #",
    ",", ", ", "[", "]", "{", "}", "'", "''", "\"", "\\", "?", "? ", "&a ", "*a", "!", "!!str ",
    "|", ">", "%", "@", "`", "~", "<<", "---", "\n...", "a", "a: b", "/", ".", "\t", "\r", "é",
];

/// The end of a mapping or a list has no line in a tree.
fn comparable((event, line): (Event<'_>, usize)) -> (Event<'_>, Option<usize>) {
    let line = event.is_node().then_some(line);
    (event, line)
}

fn of_library(text: &str) -> Option<Vec<(Event<'_>, Option<usize>)>> {
    let all: Vec<_> = parser(text).collect::<Result<_, _>>().ok()?;
    // The other events are the starts and the ends of the stream and of one document.
    let [_, _, nodes @ .., _, _] = &all[..] else {
        return None;
    };
    let nodes = nodes.iter().cloned();
    let nodes = nodes.map(|(event, span)| comparable((event, span.start.line())));
    Some(nodes.collect())
}

fn of_shortcut(text: &str) -> Option<Vec<(Event<'_>, Option<usize>)>> {
    Some(events(text)?.into_iter().map(comparable).collect())
}

#[test]
fn usual_manifests_have_a_shortcut() {
    for text in SAMPLES {
        assert!(of_library(text).is_some(), "{text}");
        assert_eq!(of_shortcut(text), of_library(text), "{text}");
    }
}

#[test]
fn large_and_deep_documents_have_no_shortcut() {
    let nested = |depth: usize| format!("a: {}{}", "[".repeat(depth), "]".repeat(depth));
    assert!(events(&nested(DEPTH_MAX - 1)).is_some());
    assert!(events(&nested(20_000)).is_none());
    assert!(events(&format!("a: {}", "b".repeat(TEXT_BYTES_MAX))).is_none());
    assert!(events(&format!("{}: b", "a".repeat(KEY_BYTES_MAX + 1))).is_none());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(20_000))]

    #[test]
    fn an_edited_manifest_has_the_events_of_the_library_or_no_shortcut(
        sample in select(SAMPLES),
        edits in prop::collection::vec((any::<Index>(), 0..4_usize, select(INSERTED)), 1..4),
    ) {
        let mut letters: Vec<char> = sample.chars().collect();
        for (at, removed, inserted) in edits {
            let at = at.index(letters.len() + 1);
            letters.splice(at..letters.len().min(at + removed), inserted.chars());
        }
        let text: String = letters.into_iter().collect();
        if let Some(events) = of_shortcut(&text) {
            prop_assert_eq!(Some(events), of_library(&text), "{}", text);
        }
    }
}
