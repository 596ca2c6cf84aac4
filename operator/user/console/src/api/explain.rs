//! Explains a request, for the served objects or for drafts.

use api_admin::ExplainRequest;
use axum::extract::State;
use axum::{Extension, Json};
use operator_explain::{Explanation, Lookup, Question};

use super::{CurrentUser, Shared, Work, drafts};
use crate::access::User;
use crate::failure::{Failure, Result};
use crate::state;

/// The flags that messages of `operator-explain` name, with the page's fields.
const WORDS: [(&str, &str); 5] = [
    (
        "see `shardway get gateway`, or select one with --gateway NAMESPACE/NAME",
        "select a Gateway",
    ),
    ("see `shardway get gateway`", "see the list of Gateways"),
    ("write --gateway", "write the Gateway as"),
    ("`shardway status`", "the page Problems"),
    ("with --from", "as the client's address"),
];

pub(super) async fn explain(
    State(state): Shared,
    Extension(user): CurrentUser,
    Work(request, turn): Work<ExplainRequest>,
) -> Result<Json<Explanation>> {
    // An explanation builds tables between its requests to the operator.
    let runtime = tokio::runtime::Handle::current();
    let work = move || runtime.block_on(answer(&state, &user, request));
    turn.run(work).await?.map(Json)
}

async fn answer(state: &state::State, user: &User, request: ExplainRequest) -> Result<Explanation> {
    let mut question = Question::read(request.method.trim(), request.url.trim(), &request.headers)
        .map_err(failure)?;
    question.set_body(request.body.unwrap_or_default(), &[]);
    let from = request
        .from
        .as_deref()
        .map(str::trim)
        .filter(|from| !from.is_empty());
    let from = from.map(|from| {
        from.parse().map_err(|_| {
            Failure::invalid(format!(
                "the client's address {from:?} is not an IP address"
            ))
        })
    });
    question.from = from.transpose()?;
    let mut gateway = request.gateway.filter(|gateway| !gateway.is_empty());
    if let Some(browser) = state
        .browser
        .as_ref()
        .filter(|browser| browser.port() == question.port)
        && question.is_plain_tcp()
        && question.name().ends_with(".localhost")
        && let Some(site) = browser.site(&question.name()).await.map_err(failure)?
    {
        question
            .send_to(&site.host, site.port, site.is_tls)
            .map_err(failure)?;
        gateway.get_or_insert(site.gateway.to_string());
    }
    let draft =
        match request.edits.filter(|edits| !edits.is_empty()) {
            None => None,
            Some(_) if gateway.is_none() => {
                return Err(Failure::invalid("name the Gateway of the drafts"));
            }
            Some(edits) => {
                let mut checked = drafts::check(state, user, edits).await?;
                let draft = checked.translate(state, user, &question.hosts()).await?;
                Some(draft.ok_or_else(|| {
                    Failure::invalid("the drafts cannot be saved; see their preview")
                })?)
            }
        };
    let lookup = Lookup {
        operator: &*state.leader,
        scope: &user.scope,
        draft: draft.as_ref(),
    };
    let mut explanation = operator_explain::explain(lookup, &question, gateway.as_deref())
        .await
        .map_err(failure)?;
    for text in explanation
        .gateways
        .iter_mut()
        .flat_map(|answer| &mut answer.assumptions)
    {
        *text = for_page(text);
    }
    Ok(explanation)
}

/// A failure of the operator stays what it is. Each other one is about the question.
fn failure(error: anyhow::Error) -> Failure {
    error
        .downcast()
        .unwrap_or_else(|error| Failure::invalid(for_page(&format!("{error:#}"))))
}

fn for_page(text: &str) -> String {
    WORDS.iter().fold(text.to_owned(), |text, (flag, field)| {
        text.replace(flag, field)
    })
}
