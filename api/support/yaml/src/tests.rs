//! The messages and the limits. `operator/model/objects/tests/kubectl.rs` compares values with those of kubectl.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use serde_json::{Value, json};

use super::*;

type Documents = Vec<(Value, Vec<Remark>)>;

fn read_with(text: &str, budget: &mut Budget) -> Result<Documents, Error> {
    let documents = split(text).map(|part| {
        let mut tree = Tree::parse(&part, Scalars::Typed, budget)?;
        tree.rest.take().map_or_else(|| tree.value(), Err)
    });
    documents.collect()
}

fn documents(text: &str) -> Result<Documents, Error> {
    read_with(text, &mut Budget::default())
}

/// A document whose last list has `10 ^ levels` copies of `leaf`.
fn aliases(leaf: &str, levels: usize) -> String {
    let level = |at: usize| {
        format!(
            "a{}: &a{} [{}]\n",
            at + 1,
            at + 1,
            format!("*a{at}, ").repeat(10)
        )
    };
    format!(
        "---\na0: &a0 {leaf}\n{}",
        String::from_iter((0..levels).map(level))
    )
}

#[test]
fn scalars_and_merge_keys_have_the_meaning_of_kubectl() {
    let text = "a: [8e71234, tRUE, oN, 0X1F, 1_, 0644, 80.0, no]\nb: &b {w: 10}\nc: {w: 5, <<: *b}\nd: {<<: *b, w: 5}\n";
    let (value, remarks) = documents(text).unwrap().remove(0);
    assert_eq!(
        value["a"],
        json!(["8e71234", "tRUE", "oN", 31, 1, 420, 80, false])
    );
    assert_eq!(
        (&value["c"]["w"], &value["d"]["w"]),
        (&json!(10), &json!(5))
    );
    assert_eq!(
        Vec::from_iter(remarks.iter().map(|of| (of.line, &*of.field))),
        [(3, "c.w")]
    );
}

#[test]
fn encodings_are_detected_by_their_mark() {
    assert_eq!(read(&b"\xff\xfea\0\xf6\0"[..]).unwrap(), "aö");
    assert_eq!(read(&b"\xfe\xff\0a\xd8\x3d\xde\x00"[..]).unwrap(), "a😀");
    assert_eq!(read(&b"K\xf6ln"[..]).unwrap(), "K\u{fffd}ln");
}

#[test]
fn an_error_names_the_line_and_the_cause() {
    let deep = "[".repeat(100_000);
    let deep_by_alias = format!(
        "a: &a {0}{1}\nb: {0}*a{1}",
        "[".repeat(150),
        "]".repeat(150)
    );
    for (text, expected) in [
        (
            "a: 1\n---\nb:\u{a0}c\nd: e\n",
            "line 3: the line has a no-break space (U+00A0); replace it by a space",
        ),
        (
            "a: 1\nb\u{ff1a}c\nd: e\n",
            "line 2: the line has a full-width colon (U+FF1A); replace it by :",
        ),
        (
            "a: \u{201c}b\u{201d}\nc: d: e\n",
            "line 2: column 5: a colon is not allowed here",
        ),
        (
            "a: 1\n-----------------\nb: 2\n",
            "line 2: the line has 17 dashes; use exactly three",
        ),
        (
            "a: 1\n\u{feff}---\nb: 2\n",
            "line 2: the line has a byte order mark",
        ),
        (
            "a: 1\n<<<<<<< HEAD\nb: 2\n",
            "line 2: the line is the marker of a merge conflict",
        ),
        ("a\0:\0 \0b\0", "UTF-16 without a byte order mark"),
        ("{{- if .Values.a }}\na: 1\n{{- end }}\n", "render it first"),
        (
            "a:\n  b: 1\n  {{- include \"c\" . }}\nd: 1\n",
            "render it first",
        ),
        ("a: *.example.com\n", "put the value in quotes"),
        ("a: \"\\d+\"\n", "use single quotes"),
        (
            "a: 1\n...\nb: 2\n",
            "line 3: the document has ended, and kubectl ignores this text; put a line ---",
        ),
        ("a: 1\r---\rb: 2\r", "end the lines with LF or CRLF"),
        ("a:\u{a0}b\nc: d\n", "line 1: the line has a no-break space"),
        (&deep, "nested deeper than the maximum of 200 levels"),
        (
            &deep_by_alias,
            "line 2: mappings and lists are nested deeper",
        ),
    ] {
        let error = documents(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn damaged_text_that_is_valid_gets_a_remark() {
    for (text, line, expected) in [
        ("a:\n\u{a0}\u{a0}b: c\n", 2, "a no-break space"),
        ("a:\n  name\u{ff1a}b\n", 2, "a full-width colon"),
        ("a: 1\nb: \u{201c}c\u{201d}\n", 2, "a typographic quote"),
        ("# K\u{fffd}ln\na: K\u{fffd}ln\n", 2, "not UTF-8"),
    ] {
        let remarks = documents(text).unwrap().remove(0).1;
        assert!(
            matches!(&remarks[..], [only] if only.line == line && only.message.contains(expected)),
            "{remarks:?}"
        );
    }
    assert_eq!(documents("a: Köln \u{2013} 5\u{a0}km\n").unwrap()[0].1, []);
}

#[test]
fn the_limit_for_nodes_is_for_each_document() {
    // Together, both all nodes and the repeated ones exceed the limit.
    let text = format!("a: &a [{}]\nb: [*a, *a, *a, *a]\n", "{},".repeat(1000));
    let (part, mut budget) = (split(&text).next().unwrap(), Budget::default());
    for _ in 0..510 {
        Tree::parse(&part, Scalars::Typed, &mut budget).unwrap();
    }
    let error = documents(&aliases("x", 9)).unwrap_err();
    assert!(
        !error.exceeds_budget && error.message.contains("2000000 nodes"),
        "{error}"
    );
}

#[test]
fn the_limit_for_aliases_is_for_the_whole_file() {
    let parse = |text: &str| {
        let mut budget = Budget::default();
        split(text).try_for_each(|part| Tree::parse(&part, Scalars::Typed, &mut budget).map(drop))
    };
    assert_eq!(parse(&aliases("x", 6)), Ok(()));
    let error = parse(&aliases("x", 6).repeat(2)).unwrap_err();
    assert!(
        error.exceeds_budget && error.message.contains("2000000 nodes"),
        "{error}"
    );
    // Few nodes, but much memory.
    for text in [
        aliases(&"x".repeat(300_000), 3),
        aliases("{a: {a: {a: {}}}}", 5),
    ] {
        assert!(parse(&text).unwrap_err().message.contains("256 MiB"));
    }
}

#[test]
fn files_that_are_in_memory_together_share_the_limit_for_aliases() {
    let (text, mut budget) = (aliases("x", 6), Budget::default());
    let part = split(&text).next().unwrap();
    assert!(Tree::parse(&part, Scalars::Typed, &mut budget).is_ok());
    budget.next_file();
    let error = Tree::parse(&part, Scalars::Typed, &mut budget).unwrap_err();
    assert!(
        error.message.contains("the aliases of the input"),
        "{error}"
    );
    budget.next_file();
    assert_eq!(
        read_with("a: &a 1\nb: *a\n", &mut budget).unwrap()[0].0["b"],
        1
    );
}

#[test]
fn json_values_in_a_row_have_their_own_lines() {
    let parts = split("{\"a\":\n1}\n\n{\"b\": 2} {\"c\": 3}\n");
    assert_eq!(Vec::from_iter(parts.map(|part| part.line)), [1, 4, 4]);
}
