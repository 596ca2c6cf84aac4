//! The descriptions for `-o json` and `-o yaml`. [pure]

use api_admin::ObjectRef;
use serde_json::{Value, json};

use super::Surroundings;
use crate::query::{Id, Objects};

impl Surroundings {
    pub(super) fn json(&self, objects: &Objects) -> Value {
        let items = objects.iter().map(|(id, object)| self.item(id, object));
        json!({"items": items.collect::<Vec<_>>()})
    }

    fn item(&self, id: &Id, object: &Value) -> Value {
        let key = id.key();
        let (route, listeners) = (self.routes.get(&key), self.listeners.get(&key));
        let findings = route.map(|route| &route.findings);
        let links = self.related.graph.around(&key).into_iter().map(|link| {
            json!({
                "type": link.type_,
                "from": ObjectRef::from(&link.from),
                "to": ObjectRef::from(&link.to),
                "section": link.section,
                "accepted": link.is_accepted,
                "problem": link.problem,
            })
        });
        let rows = self.effective.rows.get(&key).into_iter().flatten();
        let fields = rows.map(|[field, scope, source, value]| {
            json!({"field": field, "appliesTo": scope, "from": source, "text": value})
        });
        json!({
            "object": object,
            "problems": self.problems(id, object),
            "version": self.served.record(&key),
            "servedSpec": self.served.spec(&key),
            "endpoints": self.context.endpoints.json(id),
            "links": links.collect::<Vec<_>>(),
            "effectiveFields": fields.collect::<Vec<_>>(),
            "findings": findings.or(listeners.map(|listeners| &listeners.findings)),
            "listeners": listeners.map(|listeners| &listeners.responses),
            "responses": route.map(|route| &route.responses),
            "events": self.events_of(id, object),
        })
    }
}
