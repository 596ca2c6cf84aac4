//! No shard has the private key of a tenant whose Gateway has never had the class of its pool.

use std::collections::BTreeSet;

use super::Finding;
use crate::edit::Edit;
use crate::history::{Event, History};

pub(super) fn check(history: &History) -> Option<Finding> {
    let mut wanted = BTreeSet::new();
    for (at, event) in history.events() {
        match *event {
            Event::Edit(Edit::Join(tenant) | Edit::JoinFront(tenant)) => {
                wanted.insert((tenant, Some(tenant.first_pool())));
            }
            Event::Edit(Edit::Move(tenant, pool)) => {
                wanted.insert((tenant, Some(pool)));
            }
            Event::Key(shard, tenant) if !wanted.contains(&(tenant, shard.pool())) => {
                let text = format!("{shard} has the key of {tenant}, which is in the other pool");
                return Some((at, Some(tenant), text));
            }
            _ => {}
        }
    }
    None
}
