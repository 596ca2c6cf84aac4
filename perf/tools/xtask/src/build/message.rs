//! Reads the lines of `cargo build --message-format=json`. A JSON library would delay the first run of each task.

use crate::cache::dependencies::{Units, unit_of};

/// One line.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Message {
    /// A warning or an error in one of our crates, as the compiler renders it.
    Diagnostic(String),
    /// A package from a registry is compiled, or its build script has run.
    Dependency(Units),
    Other,
}

impl Message {
    pub(super) fn parse(line: &str) -> Self {
        let is_dependency = field(line, "package_id").is_some_and(|id| id.starts_with("registry+"));
        match field(line, "reason").as_deref() {
            Some("compiler-message") => {
                Self::Diagnostic(field(line, "rendered").unwrap_or_else(|| format!("{line}\n")))
            }
            Some("compiler-artifact" | "build-script-executed") if is_dependency => {
                let names = line.split(['/', '"']);
                Self::Dependency(names.filter_map(unit_of).map(str::to_owned).collect())
            }
            _ => Self::Other,
        }
    }
}

/// The first string with this key. The pattern cannot occur inside a string, where quotes are escaped.
fn field(line: &str, key: &str) -> Option<String> {
    let mut rest = line.split_once(&format!("\"{key}\":\""))?.1.chars();
    let mut text = String::new();
    loop {
        match rest.next()? {
            '"' => return Some(text),
            '\\' => match rest.next()? {
                'n' => text.push('\n'),
                literal @ ('"' | '\\') => text.push(literal),
                // Other control characters stay escaped.
                other => text.extend(['\\', other]),
            },
            other => text.push(other),
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use std::fs;

    use super::*;
    use crate::build::WITH_CLIPPY;
    use crate::workspace::cargo;

    #[test]
    fn a_real_build_reports_a_lint_also_when_nothing_has_changed() {
        let folder = tempfile::tempdir().unwrap();
        let manifest = folder.path().join("Cargo.toml");
        let package = "[package]\nname = 'a'\nedition = '2024'\n[lib]\npath = 'a.rs'\n[workspace]";
        fs::write(&manifest, package).unwrap();
        let code = r#"pub fn a() -> &'static str { return "\"a\""; }"#;
        fs::write(folder.path().join("a.rs"), code).unwrap();
        for _ in 0..2 {
            let output = cargo()
                .args(["build", "--message-format=json", "--manifest-path"])
                .arg(&manifest)
                .env("CARGO_TARGET_DIR", folder.path().join("target"))
                .envs(WITH_CLIPPY)
                .output();
            let output = String::from_utf8(output.unwrap().stdout).unwrap();
            let messages = Vec::from_iter(output.lines().map(Message::parse));
            let [Message::Diagnostic(text), Message::Other, Message::Other] = &messages[..] else {
                panic!("{messages:?}");
            };
            assert!(text.contains("needless_return"), "{text}");
            assert!(text.contains(&format!("{code}\n")), "{text}");
        }
    }

    #[test]
    fn a_dependency_names_its_units() {
        for rest in [
            r#""reason":"compiler-artifact","filenames":["/t/deps/liba-0123456789abcdef.rlib"]"#,
            r#""reason":"build-script-executed","out_dir":"/t/build/a-b-0123456789abcdef/out""#,
        ] {
            assert_eq!(
                Message::parse(&format!(r#"{{"package_id":"registry+r#a@1.0.0",{rest}}}"#)),
                Message::Dependency(["0123456789abcdef".into()].into())
            );
        }
    }
}
