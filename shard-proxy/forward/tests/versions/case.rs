//! One request with its expected results. An expected text that begins with `!` must be absent.

use api_snapshot::config::ClientField;

use super::backend::{Fields, Reply};

pub(super) struct Case {
    pub(super) name: &'static str,
    pub(super) target: String,
    /// Of curl.
    pub(super) arguments: Vec<String>,
    /// The fields of the listener's ClientPolicy.
    pub(super) policy: Vec<ClientField>,
    pub(super) reply: Reply,
    /// In what the client receives.
    pub(super) client: Vec<String>,
    /// In what the backend receives.
    pub(super) backend: Vec<String>,
    /// Of the backend `side`, which is a mirror or an authorizer.
    pub(super) side_reply: Reply,
    /// In what it receives.
    pub(super) side: Vec<String>,
}

/// A GET that is answered with 200.
pub(super) fn case(name: &'static str, target: &str) -> Case {
    Case {
        name,
        target: target.into(),
        arguments: Vec::new(),
        policy: Vec::new(),
        reply: Reply {
            status: 200,
            body: Some("ok".into()),
            ..Reply::default()
        },
        client: vec!["status=200 complete".into()],
        backend: vec!["!no request".into()],
        side_reply: Reply {
            status: 200,
            body: Some("ok".into()),
            ..Reply::default()
        },
        side: Vec::new(),
    }
}

pub(super) fn fields(pairs: &[(&str, &str)]) -> Fields {
    let owned = pairs
        .iter()
        .map(|&(name, value)| (name.into(), value.into()));
    owned.collect()
}

impl Case {
    pub(super) fn with(mut self, arguments: &[&str]) -> Self {
        self.arguments
            .extend(arguments.iter().map(ToString::to_string));
        self
    }

    pub(super) fn policy(mut self, field: ClientField) -> Self {
        self.policy.push(field);
        self
    }

    pub(super) fn headers(mut self, lines: impl IntoIterator<Item = impl Into<String>>) -> Self {
        for line in lines {
            self.arguments.extend(["-H".into(), line.into()]);
        }
        self
    }

    pub(super) fn client(mut self, texts: &[&str]) -> Self {
        self.client.extend(texts.iter().map(ToString::to_string));
        self
    }

    pub(super) fn backend(mut self, texts: &[&str]) -> Self {
        self.backend.extend(texts.iter().map(ToString::to_string));
        self
    }

    pub(super) fn side(mut self, texts: &[&str]) -> Self {
        self.side.extend(texts.iter().map(ToString::to_string));
        self
    }

    pub(super) fn answered_by_shard(self, status: u16) -> Self {
        Self {
            client: vec![format!("status={status} complete")],
            backend: vec!["no request".into()],
            ..self
        }
    }
}
