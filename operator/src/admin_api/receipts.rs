//! The answer for `shardway apply` about objects without a status.

use std::sync::Arc;

use api::Revision;
use api_admin::rollout::{LISTED_MAX, Receipt};
use api_telemetry::admin::Reply;
use http::StatusCode;
use operator_views::Written;

use super::AdminApi;
use super::parameters::Parameters;
use super::views::{busy, object};

impl AdminApi {
    pub(super) fn receipt(&self, parameters: &Parameters) -> Result<Receipt, Reply> {
        let invalid = || {
            let text =
                format!("name at most {LISTED_MAX} objects, each as KIND/NAMESPACE/NAME/VERSION\n");
            Reply::text(StatusCode::BAD_REQUEST, text)
        };
        let mut objects = Vec::new();
        for path in parameters.all("object") {
            let parts: Vec<&str> = path.split('/').collect();
            match parts[..] {
                [kind, namespace, name, version] if objects.len() < LISTED_MAX => {
                    objects.push((object(kind, namespace, name)?, version.to_owned()));
                }
                _ => return Err(invalid()),
            }
        }
        let written = Written {
            objects,
            since: Revision(parameters.required("since", "a revision")?),
            until: parameters.value("until", "a revision")?.map(Revision),
        };
        let shards = self.distributor.shards().into_iter();
        let reported = shards.filter_map(|view| Some((view.shard, view.load.usage.revision?)));
        let history = Arc::clone(&self.state.history);
        let newest_change = move || {
            let history = history.read();
            let newest = history
                .0
                .back()
                .filter(|record| record.earlier_epoch.is_none());
            newest.map_or(Revision(0), |record| record.revision)
        };
        let receipt = self
            .inspector
            .receipt(written, reported.collect(), newest_change);
        receipt.map_err(busy)
    }
}
