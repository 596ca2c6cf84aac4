//! Serves the runbooks that incidents link to, so that a link also works without the internet.

use api_admin::Runbook;
use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use http::header::CONTENT_TYPE;

use crate::failure::{Failure, Result};

macro_rules! runbook {
    ($file:literal) => {
        include_str!(concat!("../../../../runbooks/", $file))
    };
}

pub(crate) async fn serve(Path(file): Path<String>) -> Result<Response> {
    let runbook = Runbook::ALL
        .into_iter()
        .find(|runbook| runbook.file() == file);
    let text = text(runbook.ok_or_else(Failure::not_found)?);
    Ok(([(CONTENT_TYPE, "text/plain; charset=utf-8")], text).into_response())
}

fn text(runbook: Runbook) -> &'static str {
    match runbook {
        Runbook::FailingRequests => runbook!("ShardwayErrorBudgetBurn.md"),
        Runbook::UndoChange => runbook!("undo-a-change.md"),
        Runbook::RevertedChange => runbook!("reverted-change.md"),
        Runbook::RefusedWrite => runbook!("refused-write.md"),
        Runbook::PoolSaturated => runbook!("ShardwayPoolSaturated.md"),
        Runbook::ShardMissing => runbook!("ShardwayShardMissing.md"),
        Runbook::LackOfCapacity => runbook!("ShardwayTenantsLackCapacity.md"),
        Runbook::RolloutStuck => runbook!("ShardwayRolloutStuck.md"),
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn each_runbook_has_the_text_of_its_file() {
        let folder = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../runbooks");
        for runbook in Runbook::ALL {
            let file = std::fs::read_to_string(folder.join(runbook.file())).unwrap();
            assert_eq!(text(runbook), file, "{runbook:?}");
        }
    }
}
