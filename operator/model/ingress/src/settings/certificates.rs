//! The annotations `auth-tls-*`.

use api::ObjectKey;
use api::template::Variable;
use api_snapshot::Level;

use crate::Options;
use crate::annotations::Annotations;
use crate::snippet::{Cases, Content, Piece, Snippet, Split, Text};
use crate::values::{self, Parsed, Url};

/// How a host treats the certificates of clients.
#[derive(Debug, PartialEq)]
pub(crate) struct ClientValidation {
    /// The Secret with the authorities.
    pub(crate) authority: ObjectKey,
    /// Whether the handshake fails without a valid certificate.
    pub(crate) is_in_handshake: bool,
    /// The answers for requests without the right certificate. They also keep the output of `migrate` closed below format level 4,
    /// where clients could send the headers `ssl-client-*`.
    pub(crate) checks: Snippet,
}

impl ClientValidation {
    pub(super) fn read(annotations: &mut Annotations<'_>, options: &Options) -> Option<Self> {
        const MODE: &str = "auth-tls-verify-client";
        let namespace = annotations.namespace();
        let mode = annotations.value(MODE, |text| Ok(verification_mode(text)));
        let authority = annotations.value("auth-tls-secret", |text| {
            values::secret(
                text,
                namespace,
                options.client_authorities.as_deref(),
                "ingress.clientAuthorities",
            )
        })?;
        let mut checks = Snippet::default();
        let is_optional = mode == Some("optional") && annotations.require_actions(MODE);
        let error_page = annotations.value_with_actions("auth-tls-error-page", |text| {
            values::literal(&values::checked(
                text,
                Url::parse(text).is_some() && !text.contains(' '),
                "a URL",
            )?)
        });
        let is_in_handshake = !is_optional && error_page.is_none() && !options.mimics_nginx();
        if !is_optional && options.level >= Level::ACTIONS {
            let (status, content) = error_page.map_or((400, Content::Body(None)), |url| {
                (302, Content::Location(Text::literal(&url)))
            });
            let missing = answers(Variable::CertificateState, content, |state| {
                Split::by_text(state, "Missing")
            });
            // A fixed pattern cannot fail. If it did, all requests would get this answer.
            checks.answer(
                status,
                &missing.unwrap_or_else(|_| Cases::always(Content::Body(None))),
                false,
            );
        }
        let others = annotations.value_with_actions("auth-tls-match-cn", |regex| {
            let body = Content::Body(Some("client certificate unauthorized".into()));
            answers(Variable::CertificateSubject, body, |subject| {
                Ok(Split::by_regex(subject, regex, false)?.negated())
            })
        });
        others
            .iter()
            .for_each(|others| checks.answer(403, others, false));
        // With `off`, no client has a subject, so ingress-nginx refuses all.
        if mode == Some("off") && others.is_some() {
            annotations.lose("auth-tls-match-cn", "it needs auth-tls-verify-client");
        }
        (mode != Some("off")).then_some(Self {
            authority,
            is_in_handshake,
            checks,
        })
    }
}

/// As ingress-nginx, it takes an unknown value for `on`. With `optional_no_ca`, a certificate of
/// another CA counts as none, so the backend admits fewer clients, and never more.
fn verification_mode(text: &str) -> &'static str {
    match text {
        "off" => "off",
        "optional" | "optional_no_ca" => "optional",
        _ => "on",
    }
}

fn answers(
    variable: Variable,
    content: Content,
    split: impl Fn(&Cases) -> Parsed<Split>,
) -> Parsed<Cases<Content>> {
    Cases::always(content).within(&split(&Cases::always(Piece::Request(variable).into()))?.yes)
}
