use super::cases::{no, warning};
use super::catalogue::DEFINITIONS;
use super::*;

const TYPES: &str = r#"
    pub mod types {
        /// Whether the object
        /// is valid.
        pub const ACCEPTED: &str = "Accepted";
        // more types
    }"#;
const USES: &str = "fn f() { Condition::no(types::ACCEPTED, Reason::Invalid) }";

fn invalid() -> Case {
    no("Accepted", "Gateway, route", "A field is wrong.").fix("Correct the field.")
}

/// Renders a table in which `Invalid` has the `cases`, and `Unsupported` has none.
fn check(types: &str, code: &str, cases: &[Case]) -> Result<String, String> {
    let sources = [
        Source::new(DEFINITIONS, types),
        Source::new("operator/new/src/lib.rs", code),
    ];
    let table = [
        (Reason::Invalid, cases.to_vec()),
        (Reason::Unsupported, Vec::new()),
    ];
    let catalogue = Catalogue::new(&sources, table).map_err(|error| format!("{error:#}"))?;
    Ok(render(&catalogue))
}

#[track_caller]
fn assert_fails(types: &str, code: &str, case: Case, expected: &str) {
    let error = check(types, code, &[case]).unwrap_err();
    assert!(error.contains(expected), "{code}: {error}");
}

#[test]
fn types_and_cases_are_shown() {
    let event = warning("ShardPool", "A shard is gone.").fix("Wait.");
    let page = check(TYPES, USES, &[invalid(), event]).unwrap();
    for part in [
        "| route | [Accepted](#accepted) |",
        "### Accepted\n\nWhether the object is valid.\n",
        "| `Invalid` | False | Gateway, route | A field is wrong. | Correct the field. |",
        "| `Invalid` | Warning | ShardPool | A shard is gone. | Wait. |",
        "| `Invalid` | [Accepted](#accepted), [Events](#events) |",
    ] {
        assert!(page.contains(part), "{part}\n{page}");
    }
    assert!(!page.contains("Unsupported"));
    let names: Vec<String> = crate::names::of_conditions(&page).collect();
    assert_eq!(names[..2], ["reason Accepted", "reason Invalid"]);
}

#[test]
fn a_used_reason_needs_its_cases() {
    for added in [
        "fn g() { json!({\"reason\": Reason::Unsupported}) }",
        "use api::condition::Reason::{Pending, Unsupported};",
    ] {
        let expected = "list the cases of the reason Unsupported";
        assert_fails(TYPES, &format!("{USES} {added}"), invalid(), expected);
    }
}

#[test]
fn comments_and_tests_do_not_use_a_reason() {
    let code = "
        /// Writes Reason::Invalid.
        fn f() { types::ACCEPTED }
        #[cfg(test)] mod tests { const REASON: Reason = Reason::Invalid; }";
    assert_fails(TYPES, code, invalid(), "no code uses the reason Invalid");
}

#[test]
fn a_type_needs_a_constant_a_case_and_a_use() {
    let literal = USES.replace("types::ACCEPTED", "\"Novel\"");
    let expected = "operator/new/src/lib.rs:1: the type of a condition must be a constant";
    assert_fails(TYPES, &literal, invalid(), expected);
    let types = TYPES.replace(
        "// more types",
        "/// New.\npub const NOVEL: &str = \"Novel\";",
    );
    assert_fails(
        &types,
        USES,
        invalid(),
        "no reason lists the condition Novel",
    );
    assert_fails(&types, USES, invalid(), "no code uses the condition Novel");
}

#[test]
fn a_case_names_only_known_types_and_kinds() {
    assert_fails(
        TYPES,
        USES,
        no("Redy", "Gateway", "A."),
        "unknown condition Redy",
    );
    assert_fails(TYPES, USES, no("Accepted", "Gatewy, route", "A."), "Gatewy");
}
