//! A rule of `x-kubernetes-validations`, in the Common Expression Language.

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use cel::extractors::This;
use cel::objects::OptionalValue;
use cel::{Context, Env, ExecutionError, Program};
use serde_json::Value;

use super::pattern::is_match;
use super::shortcut::{self, Expression};
use crate::manifest::is_dns_subdomain;

/// A rule.
pub(crate) struct Rule {
    text: String,
    pub(super) message: String,
    /// Compiled at the first use: most rules are for fields that few objects have.
    program: OnceLock<Option<Program>>,
    shortcut: OnceLock<Option<Expression>>,
}

impl std::fmt::Debug for Rule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.text)
    }
}

impl Rule {
    /// Reads a rule. Returns `None` for a rule about a change (`oldSelf`): only an API server has the old object.
    pub(super) fn compile(rule: &Value) -> Option<Self> {
        let text = rule.get("rule")?.as_str()?.to_owned();
        if text.contains("oldSelf") {
            return None;
        }
        let message = rule
            .get("message")
            .and_then(Value::as_str)
            .unwrap_or(&text)
            .to_owned();
        Some(Self {
            text,
            message,
            program: OnceLock::new(),
            shortcut: OnceLock::new(),
        })
    }

    fn program(&self) -> Option<&Program> {
        // The library's parser can panic on unsupported syntax. Such a rule is not evaluated.
        let compile = || std::panic::catch_unwind(|| Program::compile(&self.text).ok());
        self.program
            .get_or_init(|| compile().ok().flatten())
            .as_ref()
    }

    pub(super) fn is_evaluated(&self) -> bool {
        self.program().is_some()
    }

    pub(super) fn text(&self) -> &str {
        &self.text
    }

    /// Whether the value meets the rule; `None` if the evaluation fails. [`failed`] then lists the rule.
    pub(super) fn holds(&self, context: &Context<'_, '_>) -> Option<bool> {
        let holds = self.execute(context);
        if holds.is_none() && self.is_evaluated() {
            let mut failed = FAILED.lock().unwrap_or_else(PoisonError::into_inner);
            failed.insert(self.text.clone());
        }
        holds
    }

    /// The result of the library.
    pub(super) fn execute(&self, context: &Context<'_, '_>) -> Option<bool> {
        let program = self.program()?;
        // As in `program`, the library can panic.
        match std::panic::catch_unwind(AssertUnwindSafe(|| program.execute(context))) {
            Ok(Ok(cel::Value::Bool(holds))) => Some(holds),
            _ => None,
        }
    }

    /// See [`shortcut::evaluate`].
    pub(super) fn shortcut(&self, value: &Value) -> Option<bool> {
        let compile = || Some(Expression::of_rule(self.program()?.expression()));
        shortcut::evaluate(self.shortcut.get_or_init(compile).as_ref()?, value)
    }
}

thread_local! {
    /// The functions of the language. Registering them costs more than evaluating most rules.
    static FUNCTIONS: Context<'static, 'static> = functions();
}

/// Calls `run` with a context that has the functions of the language.
pub(super) fn with_functions<T>(run: impl FnOnce(&mut Context<'_, '_>) -> T) -> T {
    FUNCTIONS.with(|functions| run(&mut functions.new_inner_scope()))
}

fn functions() -> Context<'static, 'static> {
    let mut language = Env::stdlib();
    let strings = language.add_extension(cel::extensions::strings);
    let mut context = Context::with_env(Arc::new(language));
    let added = [
        strings,
        context.add_function("matches", matches),
        context.add_function("isIP", |text: Arc<String>| shortcut::is_ip(&text)),
        context.add_function("format.dns1123Subdomain", || SUBDOMAIN.to_owned()),
        context.add_function("validate", validate_format),
    ];
    debug_assert!(added.iter().all(Result::is_ok), "{added:?}");
    context
}

/// The only format that the rules of the CRDs use.
const SUBDOMAIN: &str = "dns1123Subdomain";

/// An optional list of errors, which is absent for a valid text.
///
/// Source: Kubernetes, "Common Expression Language", format library.
fn validate_format(
    This(format): This<Arc<String>>,
    text: Arc<String>,
) -> Result<cel::Value, ExecutionError> {
    if *format != SUBDOMAIN {
        return Err(ExecutionError::function_error("validate", "unknown format"));
    }
    let errors = match is_dns_subdomain(&text) {
        true => OptionalValue::none(),
        false => OptionalValue::of(vec!["must be a subdomain of RFC 1123"].into()),
    };
    Ok(cel::Value::Opaque(Arc::new(errors)))
}

/// Whether a text contains a match of a pattern. An invalid pattern fails the evaluation.
fn matches(This(text): This<Arc<String>>, pattern: Arc<String>) -> Result<bool, ExecutionError> {
    is_match(&text, &pattern).ok_or_else(|| ExecutionError::FunctionError {
        function: "matches".to_owned(),
        message: format!("{pattern:?} is not a regular expression"),
    })
}

/// Rules whose evaluation has failed. Bounded by the number of rules.
static FAILED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

/// Rules whose evaluation has failed for an object since the start.
pub(super) fn failed() -> BTreeSet<String> {
    FAILED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .clone()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use serde_json::json;

    use super::*;

    /// Whether a rule holds for a text.
    fn holds(rule: &str, text: &str) -> Option<bool> {
        let rule = Rule::compile(&json!({ "rule": rule })).unwrap();
        with_functions(|context| {
            context.add_variable_from_value("self", text);
            rule.holds(context)
        })
    }

    #[test]
    fn matches_is_a_method_and_a_function() {
        for rule in ["self.matches('^[a-z]+$')", "matches(self, '^[a-z]+$')"] {
            assert_eq!(holds(rule, "abc"), Some(true));
            assert_eq!(holds(rule, "a b"), Some(false));
            assert_eq!(holds(rule, "abcd"), Some(true), "the cached pattern");
        }
        assert_eq!(holds("self.matches('(')", "abc"), None);
    }

    #[test]
    fn ip_addresses_are_recognized() {
        for (text, is_ip) in [
            ("10.0.0.1", true),
            ("fd00::1", true),
            ("::ffff:10.0.0.1", false),
            ("fe80::1%eth0", false),
            ("10.0.0", false),
            ("a.example.com", false),
        ] {
            assert_eq!(holds("isIP(self)", text), Some(is_ip), "{text}");
        }
    }
}
