#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use operator_objects::spec::Rejected;
use proptest::prelude::*;

use super::*;

fn key(name: &str) -> ObjectKey {
    api::Kind::Service.object("team-a", name)
}

/// An item whose event contains its version.
fn item(name: &str, uid: &str, version: u32) -> Box<Item> {
    Box::new(Item {
        key: key(name),
        uid: uid.to_owned(),
        resource_version: version.to_string(),
        content: u64::from(version),
        event: Some(Event::Reject(Rejected {
            ingress: None,
            key: key(name),
            uid: None,
            generation: i64::from(version),
            problems: vec![api::Problem::invalid(uid)],
            parents: Vec::new(),
            policy: Default::default(),
        })),
        generation: None,
        status: None,
    })
}

fn apply(reflector: &mut Reflector, events: impl IntoIterator<Item = WatchEvent>) -> Vec<String> {
    let mut changes = Changes::default();
    for event in events {
        reflector.apply(event, &mut changes);
    }
    let text = |event: &Event| match event {
        Event::Reject(rejected) => {
            format!(
                "{} {} {}",
                rejected.key.name,
                rejected.message(),
                rejected.generation
            )
        }
        Event::Delete(key) => format!("{} deleted", key.name),
        Event::Apply(_) | Event::Forget(_) => unreachable!(),
    };
    changes.events.iter().map(text).collect()
}

#[test]
fn a_list_takes_effect_when_it_is_complete_and_reports_only_changes() {
    let mut reflector = Reflector::default();
    let first = [
        WatchEvent::ListStarted,
        WatchEvent::Listed(item("a", "1", 1)),
        WatchEvent::Listed(item("b", "2", 2)),
    ];
    assert!(apply(&mut reflector, first).is_empty() && !reflector.is_complete());
    assert_eq!(
        apply(&mut reflector, [WatchEvent::ListCompleted]),
        ["a 1 1", "b 2 2"]
    );
    assert!(reflector.is_complete());
    let second = [
        WatchEvent::ListStarted,
        WatchEvent::Listed(item("b", "2", 2)),
        WatchEvent::Listed(item("c", "3", 5)),
    ];
    assert!(apply(&mut reflector, second).is_empty());
    assert_eq!(
        apply(&mut reflector, [WatchEvent::ListCompleted]),
        ["a deleted", "c 3 5"]
    );
}

#[test]
fn a_new_uid_means_a_new_object() {
    let mut reflector = Reflector::default();
    assert_eq!(
        apply(&mut reflector, [WatchEvent::Applied(item("a", "1", 1))]),
        ["a 1 1"]
    );
    assert_eq!(
        apply(&mut reflector, [WatchEvent::Applied(item("a", "9", 7))]),
        ["a deleted", "a 9 7"]
    );
    assert!(apply(&mut reflector, [WatchEvent::Applied(item("a", "9", 7))]).is_empty());
    assert_eq!(
        apply(&mut reflector, [WatchEvent::Deleted(key("a"))]),
        ["a deleted"]
    );
    assert!(apply(&mut reflector, [WatchEvent::Deleted(key("a"))]).is_empty());
}

#[test]
fn a_change_of_only_the_status_is_not_an_event() {
    let mut reflector = Reflector::default();
    apply(&mut reflector, [WatchEvent::Applied(item("a", "1", 1))]);
    let mut same = item("a", "1", 2);
    same.content = 1;
    let mut changes = Changes::default();
    reflector.apply(WatchEvent::Applied(same), &mut changes);
    assert!(changes.events.is_empty());
    assert_eq!(changes.statuses.len(), 1);
}

#[test]
fn an_incomplete_list_changes_nothing() {
    let mut reflector = Reflector::default();
    apply(
        &mut reflector,
        [
            WatchEvent::ListStarted,
            WatchEvent::Listed(item("a", "1", 1)),
            WatchEvent::ListCompleted,
        ],
    );
    let incomplete = [
        WatchEvent::ListStarted,
        WatchEvent::Listed(item("b", "2", 2)),
        WatchEvent::ListStarted,
    ];
    assert!(apply(&mut reflector, incomplete).is_empty());
    let complete = [
        WatchEvent::Listed(item("a", "1", 1)),
        WatchEvent::ListCompleted,
    ];
    assert!(apply(&mut reflector, complete).is_empty());
}

proptest! {
    /// Also after missed events, the sum of all changes is the current set of objects.
    #[test]
    fn changes_add_up_to_the_current_objects(
        rounds in proptest::collection::vec(
            (any::<bool>(), proptest::collection::btree_map(0..6_u8, (0..3_u8, 0..4_u32), 0..6)), 1..12)
    ) {
        let mut reflector = Reflector::default();
        let mut current: BTreeMap<String, (String, i64)> = BTreeMap::new();
        for (is_watch, objects) in rounds {
            let mut changes = Changes::default();
            let items = objects.iter().map(|(n, (uid, version))| item(&n.to_string(), &uid.to_string(), *version));
            if is_watch {
                let deleted: Vec<ObjectKey> = current.keys().filter(|n| !objects.contains_key(&n.parse().unwrap())).map(|n| key(n)).collect();
                deleted.into_iter().for_each(|key| reflector.apply(WatchEvent::Deleted(key), &mut changes));
                items.for_each(|item| reflector.apply(WatchEvent::Applied(item), &mut changes));
            } else {
                reflector.apply(WatchEvent::ListStarted, &mut changes);
                items.for_each(|item| reflector.apply(WatchEvent::Listed(item), &mut changes));
                reflector.apply(WatchEvent::ListCompleted, &mut changes);
            }
            for event in changes.events {
                match event {
                    Event::Delete(key) => { current.remove(key.name.as_str()); }
                    Event::Reject(rejected) => {
                        current.insert(rejected.key.name.clone().into(), (rejected.message(), rejected.generation));
                    }
                    Event::Apply(_) | Event::Forget(_) => unreachable!(),
                }
            }
            let expected: BTreeMap<String, (String, i64)> = objects.into_iter()
                .map(|(n, (uid, version))| (n.to_string(), (uid.to_string(), i64::from(version)))).collect();
            prop_assert_eq!(&current, &expected);
        }
    }
}
