//! ClientPolicies, filters of listeners, authorizers and sessions as text.

use api_snapshot::config::SessionPersistence;
use shard_proxy_table::{Check, CompiledFilter, Listener, OrderedCheck, SubTable, UnreadableBody};

use super::text::{Target, filter_text};

/// What the listener for a host does before matching, and the path that is matched then. No path if the request ends there.
pub(super) fn before_matching(
    table: &SubTable<Target>,
    port: u16,
    host: &str,
    path: &str,
) -> (String, Option<String>) {
    let Some((listener, extensions)) = table
        .listener_for(port, host)
        .zip(table.listener_extensions(port, host))
    else {
        return (String::new(), Some(path.to_owned()));
    };
    let path = extensions.client_policy.path(path).and_then(|path| {
        extensions
            .filters
            .iter()
            .try_fold(path.into_owned(), |path, filter| match filter {
                CompiledFilter::PathRewrite(rewrite) => rewrite.apply(&path).ok(),
                _ => None,
            })
    });
    let fails = extensions.checks.iter().any(|ordered| matches!(&ordered.check, Check::Authorize(authorizer) if authorizer.backend.is_none()));
    (
        policy_lines(listener)
            + &filter_lines("  filter   ", &extensions.filters, &extensions.checks),
        path.filter(|_| !fails),
    )
}

/// Each field in effect with its policy.
pub(super) fn policy_lines(listener: &Listener) -> String {
    listener
        .spec
        .client_settings
        .iter()
        .map(|setting| {
            format!(
                "  policy   {} from {}\n",
                setting.field.name(),
                setting.policy
            )
        })
        .collect()
}

/// Filters and checks in the order in which they run.
pub(super) fn filter_lines(
    label: &str,
    filters: &[CompiledFilter],
    checks: &[OrderedCheck<Target>],
) -> String {
    let mut texts: Vec<String> = filters.iter().map(filter_text).collect();
    for OrderedCheck {
        filters_before,
        check,
    } in checks.iter().rev()
    {
        texts.insert(
            *filters_before,
            match check {
                Check::BodyLimit(bytes) => format!("a body of more than {bytes} bytes gets 413"),
                Check::Authorize(authorizer) => match &authorizer.backend {
                    Some(backend) => format!(
                        "authorizer {} must allow the request, and can change its headers",
                        backend.key
                    ),
                    None => "invalid reference to an authorizer: 500".to_owned(),
                },
            },
        );
    }
    texts
        .iter()
        .map(|text| format!("{label}{text}\n"))
        .collect()
}

pub(super) fn session_text(session: &SessionPersistence) -> String {
    format!(
        "{} {}",
        if session.cookie.is_some() {
            "cookie"
        } else {
            "header"
        },
        session.name
    )
}

pub(super) fn unreadable_text(error: UnreadableBody) -> &'static str {
    match error {
        UnreadableBody::Malformed => {
            "400, because a rule compares the body, which is malformed or ambiguous"
        }
        UnreadableBody::Encoded => {
            "415, because a rule compares the body, which is compressed or not UTF-8"
        }
        UnreadableBody::TooLarge => "413, because the body exceeds maxSize of a bodyMatch",
    }
}
