//! Errors for the fields of a form, from the operator and from the API server. [pure]

use api::{ObjectKey, Problem};
use api_admin::FieldError;
use serde_json::Value;

pub(crate) fn field_error(object: &ObjectKey, problem: &Problem) -> FieldError {
    let (field, text) = problem.split();
    error(object, field, &text)
}

/// The errors in a `Status` of the API server.
pub(super) fn of_status(object: &ObjectKey, status: &Value, message: &str) -> Vec<FieldError> {
    let causes = status["details"]["causes"].as_array().into_iter().flatten();
    // The API server notes that it has skipped rules as a cause without a field.
    let causes = causes.filter_map(|cause| {
        Some((
            cause["field"].as_str().filter(|field| is_field(field))?,
            cause["message"].as_str()?,
        ))
    });
    let mut errors = Vec::from_iter(causes.map(|(field, text)| error(object, field, text)));
    // Strict decoding has no causes.
    let unknown = message
        .split("unknown field \"")
        .skip(1)
        .filter_map(|rest| rest.split('"').next());
    errors.extend(unknown.map(|field| error(object, field, "unknown field; correct or remove it")));
    if errors.is_empty() {
        errors.push(error(object, "", message));
    }
    errors
}

fn is_field(text: &str) -> bool {
    let root = text.split(['.', '[']).next().unwrap_or_default();
    [
        "spec",
        "metadata",
        "data",
        "stringData",
        "type",
        "kind",
        "apiVersion",
    ]
    .contains(&root)
        && !text.contains(' ')
}

pub(crate) fn error(object: &ObjectKey, field: &str, message: &str) -> FieldError {
    FieldError {
        object: object.into(),
        field: field.into(),
        line: None,
        message: message.into(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn lines(errors: &[FieldError]) -> Vec<String> {
        errors
            .iter()
            .map(|of| format!("{}|{}", of.field, of.message))
            .collect()
    }

    #[test]
    fn each_cause_of_the_api_server_gets_its_field() {
        let object = api::Kind::HttpRoute.object("a", "b");
        let status = json!({"details": {"causes": [{"field": "spec.hostnames[0]", "message": "Invalid"}, {"field": "<nil>", "message": "skipped"}]}});
        assert_eq!(
            lines(&of_status(&object, &status, "invalid")),
            ["spec.hostnames[0]|Invalid"]
        );
        let strict = of_status(
            &object,
            &json!({}),
            r#"strict decoding error: unknown field "spec.a", unknown field "spec.b""#,
        );
        assert_eq!(
            Vec::from_iter(strict.iter().map(|of| of.field.as_str())),
            ["spec.a", "spec.b"]
        );
        assert_eq!(
            lines(&of_status(&object, &json!({}), "a webhook says no")),
            ["|a webhook says no"]
        );
    }
}
