//! `describe`: the problems of an object, its conditions, the objects that are related to it, the fields of policies in effect, its traffic, its Events and its spec.

mod effective;
mod json;
mod sections;
mod served;
mod traffic;

use std::collections::BTreeMap;

use api::Kind;
use jiff::Timestamp;
use operator_status::defects;
use serde_json::{Value, json};

use self::effective::Effective;
use self::served::Served;
use crate::client::Client;
use crate::get::Context;
use crate::links::Related;
use crate::objects::{list, text};
use crate::query::{Detail, Id, Objects};
use crate::selection::Selection;
use crate::store::{Store, try_add_ingress_statuses};
use crate::terminal::{line, one_line, report};
use crate::{events, health, output, secret};

/// All that the descriptions show apart from the objects themselves.
struct Surroundings {
    context: Context,
    served: Served,
    related: Related,
    effective: Effective,
    routes: BTreeMap<api::ObjectKey, api_admin::RouteDetail>,
    listeners: BTreeMap<api::ObjectKey, traffic::Listeners>,
    /// By [`events::subject`], the oldest first. `None` for a folder, and for a user who must not list them.
    events: Option<BTreeMap<[String; 3], Vec<Value>>>,
}

pub(crate) async fn describe(
    client: &Client,
    selection: &Selection,
    format: output::Output,
) -> anyhow::Result<String> {
    let store = Store::new(client);
    let mut found = selection
        .targets()?
        .find(&store, |_| Detail::Status)
        .await?;
    try_add_ingress_statuses(client, &mut found.objects).await;
    let objects = &found.objects;
    let (served, listeners, (routes, note)) = tokio::join!(
        Box::pin(Served::read(client, objects)),
        Box::pin(traffic::read_listeners(client, objects)),
        Box::pin(traffic::read(client, objects)),
    );
    // A tenant can describe its objects without the right to reach the operator.
    let served = served.unwrap_or_default();
    let in_service = served.objects(objects, &routes);
    let (context, related, effective, events) = tokio::try_join!(
        Box::pin(Context::read(&store, objects)),
        Box::pin(Related::read(&store, &in_service)),
        Box::pin(Effective::read(&store, objects)),
        Box::pin(read_events(&store, objects)),
    )?;
    // Both fail for the same reason if the operator cannot be reached.
    let note = effective.note.as_ref().or(note.as_ref());
    for note in related.notes.iter().chain(note) {
        report(&line("note:", note));
    }
    let surroundings = Surroundings {
        context,
        served,
        related,
        effective,
        routes,
        listeners,
        events,
    };
    if !format.is_text() {
        return format.render(&surroundings.json(objects), String::new);
    }
    let texts = objects
        .iter()
        .map(|(id, object)| surroundings.describe(id, object));
    Ok(texts.collect::<anyhow::Result<Vec<_>>>()?.join("\n"))
}

async fn read_events(
    store: &Store<'_>,
    objects: &Objects,
) -> anyhow::Result<Option<BTreeMap<[String; 3], Vec<Value>>>> {
    if store.client.cluster().is_none() {
        return Ok(None);
    }
    let found = store.find(events::queries(objects)).await?;
    let mut all = Vec::from_iter(found.objects.into_values());
    all.sort_by_cached_key(events::last_seen);
    let mut by_subject: BTreeMap<_, Vec<Value>> = BTreeMap::new();
    for event in all {
        by_subject
            .entry(events::subject(&event))
            .or_default()
            .push(event);
    }
    Ok(found.refusals.is_empty().then_some(by_subject))
}

impl Surroundings {
    fn describe(&self, id: &Id, object: &Value) -> anyhow::Result<String> {
        let (key, status) = (id.key(), &object["status"]);
        let mut head = format!("{}\n", one_line(&key.to_string()));
        let problems = self.problems(id, object).into_iter();
        head.extend(problems.map(|message| line("problem:", &message)));
        head += &self.served.lines(&key);
        let route = self.routes.get(&key);
        let listeners = self.listeners.get(&key);
        head.extend(route.map(|route| health::lines(&route.findings)));
        head.extend(listeners.map(|listeners| health::lines(&listeners.findings)));
        head.extend(
            list(&status["addresses"]).map(|address| line("address:", &text(&address["value"]))),
        );
        if id.is(Kind::Secret) {
            head += &secret::summary(object);
        }

        let mut parts = vec![head];
        parts.extend(sections::conditions(&key, status));
        if id.is(Kind::Ingress) {
            parts.push(sections::settings(status));
        }
        if id.is(Kind::Service) {
            parts.push(sections::ports(id, object, &self.context.endpoints));
        }
        parts.extend(sections::related(&key, &self.related.graph.around(&key)));
        parts.extend(self.effective.section(&key));
        parts.extend(listeners.into_iter().flat_map(traffic::Listeners::sections));
        parts.extend(route.iter().flat_map(|of| traffic::sections(&of.responses)));
        if let Some(events) = self.events_of(id, object) {
            parts.push(sections::events(events.into_iter(), Timestamp::now()));
        }
        if let Some(spec) = self.served.spec(&key) {
            parts.push(output::yaml(&json!({"served spec": spec}))?);
        }
        if let Some(spec) = object.get("spec") {
            parts.push(output::yaml(&json!({"spec": spec}))?);
        }
        Ok(parts.join("\n"))
    }

    fn problems(&self, id: &Id, object: &Value) -> Vec<String> {
        let others = defects(&object["status"]).into_iter().skip(1);
        let first = self.context.problem(id, object).into_iter();
        first.chain(others.map(|defect| defect.message)).collect()
    }

    fn events_of(&self, id: &Id, object: &Value) -> Option<Vec<&Value>> {
        // An earlier object with the same name has another uid.
        let is_its = |event: &&Value| {
            let uid = &event["involvedObject"]["uid"];
            uid.is_null() || *uid == object["metadata"]["uid"]
        };
        let own = self.events.as_ref()?.get(&events::subject_of(id));
        Some(own.into_iter().flatten().filter(is_its).collect())
    }
}
