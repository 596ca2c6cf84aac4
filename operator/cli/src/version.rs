//! `version`: the releases of this program and of the operator.

use serde_json::{Value, json};

use crate::client::Client;
use crate::objects::text;
use crate::output::Output;
use crate::terminal::print;

const OWN: &str = env!("CARGO_PKG_VERSION");

/// As kubectl does, it prints its own version also if the operator does not answer.
pub(crate) async fn version(
    client: Option<impl Future<Output = anyhow::Result<Client>>>,
    output: Output,
) -> anyhow::Result<()> {
    if output.is_text() {
        print(&format!("client     {OWN}\n"));
    }
    let operator = async {
        let Some(client) = client else {
            return Ok(None);
        };
        let info: Value = client.await?.json("/api/v1/info").await?;
        anyhow::Ok(Some(text(&info["version"])))
    };
    let operator = operator.await;
    let known = operator.as_ref().ok().and_then(Option::as_deref);
    print(
        &output.render(&json!({"client": OWN, "operator": known}), || {
            known.map_or_else(String::new, |version| format!("operator   {version}\n"))
        })?,
    );
    operator.map(drop)
}
