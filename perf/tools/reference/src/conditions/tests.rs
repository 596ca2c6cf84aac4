use super::catalogue::DEFINITIONS;
use super::*;

const CONSTANTS: &str = r#"
    pub mod types {
        /// Whether the object is valid.
        pub const ACCEPTED: &str = "Accepted";
        // more types
    }
    reasons! {
        /// - `Accepted` False on Gateway, route: A field is
        ///   wrong. Fix: Correct the field.
        INVALID = "Invalid",
        /// Not written.
        UNUSED = "Unused",
        // more reasons
    }"#;
const USES: &str = "fn f() { Condition::no(types::ACCEPTED, reasons::INVALID) }";

fn check(constants: &str, added: &str) -> Result<String, String> {
    let sources = [
        Source::new(DEFINITIONS, constants),
        Source::new("operator/model/status/src/lib.rs", USES),
        Source::new("operator/new/src/lib.rs", added),
    ];
    page(&sources).map_err(|error| format!("{error:#}"))
}

#[track_caller]
fn assert_fails(constants: &str, added: &str, expected: &str) {
    let error = check(constants, added).unwrap_err();
    assert!(error.contains(expected), "{added}: {error}");
}

#[test]
fn documented_constants_and_literals_are_shown() {
    let added = r#"
        /// - Condition `Ready`: Whether the pool works.
        /// - `Ready` True with reason `Fine` on ShardPool: The pool works.
        /// - Event Warning with reason `Lost` on ShardPool: A shard is gone. Fix: Wait.
        fn f() -> Result<A, B> { g("Ready", "Fine", "Lost") }"#;
    let page = check(CONSTANTS, added).unwrap();
    for part in [
        "| route | [Accepted](#accepted) |",
        "| `Invalid` | False | Gateway, route | A field is wrong. | Correct the field. |",
        "### Ready\n\nWhether the pool works.\n",
        "| `Fine` | True | ShardPool | The pool works. |",
        "| `Lost` | Warning | ShardPool | A shard is gone. | Wait. |",
        "| `Lost` | [Events](#events) |",
    ] {
        assert!(page.contains(part), "{part}\n{page}");
    }
    assert!(!page.contains("Unused"));
}

#[test]
fn a_new_literal_is_an_error_in_each_position() {
    for added in [
        r#"Condition::no(types::ACCEPTED, "Novel", message, 1)"#,
        r#"Condition::yes("Novel", reasons::INVALID, message, 1)"#,
        r#"json!({"type": "example.com/Novel", "status": "True"})"#,
        r#"Event { reason: "Novel".into() }"#,
        r#"const REASON: &str = "Novel";"#,
        r#"fn why(x: u8) -> (bool, &'static str) { match x { 0 => (true, "Novel"), _ => other() } }"#,
        r#"enum Why { #[serde(rename = "Novel")] A }"#,
    ] {
        assert_fails(CONSTANTS, added, "Novel\" is a condition type or a reason");
    }
    assert_fails(CONSTANTS, r#"f("Unused")"#, "operator/new/src/lib.rs:1");
}

#[test]
fn literals_that_no_status_gets_are_accepted() {
    for added in [
        r#"if kind == "Novel" {}"#,
        r#"match kind { "Novel" | "Other" => 1 }"#,
        r#"f.debug_struct("Novel")"#,
        r#"// "Novel""#,
        r#"#[cfg(test)] mod tests { const REASON: &str = "Novel"; }"#,
    ] {
        check(CONSTANTS, added).unwrap();
    }
}

#[test]
fn a_new_constant_needs_its_cases() {
    let with_type = |text| CONSTANTS.replace("// more types", text);
    let with_reason = |text| CONSTANTS.replace("// more reasons", text);
    assert_fails(
        &with_type(r#"pub const NOVEL: &str = "Novel";"#),
        "types::NOVEL",
        "\"Novel\" is a condition type",
    );
    assert_fails(
        &with_type("/// New.\npub const NOVEL: &str = \"Novel\";"),
        "types::NOVEL",
        "no reason lists the condition Novel",
    );
    assert_fails(
        &with_reason("/// New.\nNOVEL = \"Novel\","),
        "reasons::NOVEL",
        "list the cases of the reason Novel",
    );
    assert_fails(
        CONSTANTS,
        "use api::condition::reasons::{UNUSED};",
        "list the cases of the reason Unused",
    );
}

#[test]
fn a_comment_must_match_the_code() {
    let changed = |from, to| CONSTANTS.replace(from, to);
    assert_fails(
        &changed("INVALID", "OLD"),
        "",
        "no code uses the reason Invalid",
    );
    assert_fails(
        &changed("ACCEPTED", "OLD"),
        "",
        "no code uses the condition Accepted",
    );
    assert_fails(
        &changed("False on", "false on"),
        "",
        "does not have the form",
    );
    assert_fails(&changed("Gateway,", "Gatewy,"), "", "Gatewy");
    assert_fails(
        CONSTANTS,
        "/// - Event Normal with reason `Gone` on Tenant: Old.\nfn f() {}",
        "does not contain \"Gone\"",
    );
    assert_fails(
        CONSTANTS,
        "/// - `Redy` True with reason `Fine` on Tenant: A.\nfn f() { \"Fine\" }",
        "unknown condition",
    );
}
