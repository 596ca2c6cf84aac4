//! Predicts what a shard does with a request, without sending it. The command `explain` and the console use it.
//!
//! ```text
//!   URL, headers -> Question -> Gateways for its address -> the shard's own table, checks and steps -> Answer
//!                                  ^ Lookup: the operator's entries, or those of a draft
//! ```
//!
//! **Invariants**
//! - Each decision is made by a function that shards use. `perf/tests/e2e/tests/explain` compares the answers with real requests.
//! - An answer for a [`Scope`] has no name, count or setting from another namespace; see `scoped.rs`.
//!
//! It deliberately does not know: how the operator is reached, how an answer is displayed.

mod answer;
mod connection;
mod credentials;
pub mod fields;
mod gateways;
mod host_routing;
mod lookup;
mod problems;
mod question;
mod request;
mod scoped;
pub mod served;
mod target;
mod text;
mod versions;

use api_admin::Scope;

pub use self::answer::{
    Answer, Backend, Endpoint, Explanation, Outcome, Rule, Share, SimilarRule, Step,
};
use self::gateways::Port;
pub use self::lookup::{Lookup, Operator};
pub use self::question::Question;
pub use self::text::address;

/// One answer for each Gateway that the request can reach, without the problems in statuses. `gateway` is `NAMESPACE/NAME`.
///
/// # Errors
/// If no Gateway takes the request, with the reason; or if the operator does not answer.
pub async fn answers(
    lookup: Lookup<'_>,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<Explanation> {
    let by_host = host_routing::selected_by_host(lookup, question, gateway).await;
    let question = by_host.as_ref().unwrap_or(question);
    let (ports, omitted_gateways) = gateways::ports(lookup, question, gateway).await?;
    let mut gateways = Vec::new();
    for port in ports {
        let complete = answer(lookup, &port, question).await?;
        gateways.push(match lookup.scope {
            Scope::All => complete,
            scope => {
                let own = answer(lookup, &port.within(scope)?, question).await?;
                scoped::answer(scope, &port, own, &complete)
            }
        });
    }
    Ok(Explanation {
        gateways,
        omitted_gateways,
    })
}

/// As [`answers`], with the problems in the statuses that can explain them.
///
/// # Errors
/// As [`answers`].
pub async fn explain(
    lookup: Lookup<'_>,
    question: &Question,
    gateway: Option<&str>,
) -> anyhow::Result<Explanation> {
    let mut explanation = answers(lookup, question, gateway).await?;
    // The statuses are about the saved objects.
    if lookup.draft.is_none() {
        for answer in &mut explanation.gateways {
            answer.problems = problems::find(lookup, answer).await?;
            // The entries are also available while the operator waits for a commit.
            answer.versions = versions::find(lookup, answer).await.unwrap_or_default();
        }
    }
    Ok(explanation)
}

async fn answer(lookup: Lookup<'_>, port: &Port, question: &Question) -> anyhow::Result<Answer> {
    let mut answer = Answer::new(port);
    if !connection::explain(lookup, port, question, &mut answer).await? {
        request::explain(lookup, port, question, &mut answer).await?;
    }
    Ok(answer)
}
