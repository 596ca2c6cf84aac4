//! Observes objects in a cluster: one reading, and then watches for the objects that still wait.

use std::time::Duration;

use super::goal::{Goals, Observation};
use crate::client::Client;
use crate::query::{Id, Objects, Query};
use crate::store::{Follower, Found, Store, add_ingress_statuses};

/// Longest time without an update after which the caller checks its deadlines, and the pause after a failed request.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) struct Watches<'c> {
    client: &'c Client,
    goals: Goals<'c>,
    state: State<'c>,
}

enum State<'c> {
    /// With the objects, if the command has listed them already.
    Unread(Option<Objects>),
    Read(Objects),
    Following(Follower<'c>),
}

impl<'c> Watches<'c> {
    pub(super) fn new(client: &'c Client, goals: Goals<'c>, listed: Option<Objects>) -> Self {
        Self {
            client,
            goals,
            state: State::Unread(listed),
        }
    }

    /// At first all of these objects, and later those that have changed.
    pub(super) async fn observe(&mut self, ids: &[&Id]) -> anyhow::Result<Vec<(Id, Observation)>> {
        let mut observed = self.observe_api_server(ids).await?;
        let objects = match &self.state {
            State::Read(objects) | State::Following(Follower { objects, .. })
                if self.goals.need_condition() =>
            {
                objects
            }
            _ => return Ok(observed),
        };
        // No watch reports the conditions of an Ingress.
        let ingresses = ids.iter().filter(|id| id.is(api::Kind::Ingress));
        let mut ingresses = Objects::from_iter(
            ingresses.filter_map(|id| Some(((*id).clone(), objects.get(id)?.clone()))),
        );
        // After a failure, the next call asks again. The other observations must not be lost.
        if Box::pin(add_ingress_statuses(self.client, &mut ingresses))
            .await
            .is_ok()
        {
            observed.extend(ingresses.keys().map(|id| observation(id, &ingresses)));
        }
        Ok(observed)
    }

    async fn observe_api_server(&mut self, ids: &[&Id]) -> anyhow::Result<Vec<(Id, Observation)>> {
        let detail = self.goals.detail();
        let queries = || {
            Query::merged(ids.iter().map(|id| Query {
                detail,
                ..Query::one(id)
            }))
        };
        match &mut self.state {
            State::Unread(listed) => {
                let objects = match listed.take() {
                    Some(objects) => objects,
                    None => match Store::new(self.client).find(queries()).await {
                        Ok(found) => found.objects,
                        Err(error) => {
                            tokio::time::sleep(PAUSE).await;
                            return Err(error);
                        }
                    },
                };
                let observed = ids.iter().map(|id| observation(id, &objects)).collect();
                self.state = State::Read(objects);
                Ok(observed)
            }
            State::Read(objects) => {
                let found = Found {
                    objects: std::mem::take(objects),
                    lists: queries().into_iter().map(|query| (query, None)).collect(),
                    refusals: Vec::new(),
                };
                self.state = State::Following(Follower::new(self.client, found));
                Ok(Vec::new())
            }
            State::Following(follower) => {
                let changed = tokio::time::timeout(PAUSE, follower.next()).await;
                let changed = changed.ok().transpose()?.into_iter().flatten();
                Ok(changed
                    .map(|id| observation(&id, &follower.objects))
                    .collect())
            }
        }
    }
}

fn observation(id: &Id, objects: &Objects) -> (Id, Observation) {
    let observation = match objects.get(id) {
        Some(object) => Observation::Present {
            object: object.clone(),
            missing_parent: None,
        },
        None => Observation::Absent {
            reason: "not found in the cluster".into(),
            is_gone: true,
        },
    };
    (id.clone(), observation)
}
