//! The version record for each cause of an earlier version, and for ended holds.

use api::Kind;
use api_admin::version::{Cause, VersionRecord};

use super::*;
use crate::tests::specs::{read, unread};

fn shop_key() -> ObjectKey {
    Kind::HttpRoute.object("team", "shop")
}

fn rejection(key: &ObjectKey) -> Event {
    Event::Reject(Rejected {
        key: key.clone(),
        uid: None,
        generation: 7,
        problems: vec![api::Problem::invalid("spec: unknown field")],
        parents: Vec::new(),
        policy: Default::default(),
        ingress: None,
    })
}

impl World {
    /// The leader's check of each second.
    fn note_at(&mut self, seconds: i64) {
        let plan = self
            .planner
            .plan_version_notes(&self.committed, Timestamp(seconds));
        self.commit(plan);
    }

    fn record(&self, key: &ObjectKey) -> Option<VersionRecord> {
        self.planner.records().of(&self.committed, key)
    }

    /// Checks that this is the only listed object, and that it has only this cause.
    #[track_caller]
    fn assert_record(&self, key: &ObjectKey, cause: Cause, summary: &str) {
        let listed = self.planner.records().earlier(&self.committed, |_| true);
        assert_eq!(listed, [(key.clone(), cause)].into());
        let record = self.record(key).unwrap();
        let causes: Vec<_> = record.causes.iter().map(|found| found.cause).collect();
        assert_eq!(causes, [cause]);
        assert!(record.summary().starts_with(summary), "{record:?}");
    }
}

/// Generation 5 of `shop` is served, and generation 11 is pinned at the time 100.
fn pinned(level: u32) -> (Leader, String) {
    let mut leader = Leader::at_level(level, &[]);
    leader.0.note_at(1);
    let rollback = leader.rollback();
    leader.apply(&shop("v2"));
    leader.apply(&rollback);
    leader.0.note_at(100);
    (leader, rollback)
}

#[test]
fn an_object_in_its_newest_version_has_no_record_and_costs_no_commit() {
    let mut leader = Leader::at_level(5, &[]);
    leader.apply(&shop("v2"));
    leader.receive(vec![rejection(&Kind::HttpRoute.object("team", "new"))]);
    let before = leader.0.index;
    leader.0.note_at(1);
    assert_eq!(leader.0.index, before);
    for name in ["shop", "new"] {
        assert_eq!(leader.0.record(&Kind::HttpRoute.object("team", name)), None);
    }
}

#[test]
fn a_pin_keeps_its_time_for_the_next_leader_from_level_5() {
    for (level, since_ms) in [(5, Some(100_000)), (4, None)] {
        let (mut leader, _) = pinned(level);
        let summary = "generation 5 is served; the newest is 11. Pinned: Rollback undo";
        leader.0.assert_record(&shop_key(), Cause::Pinned, summary);
        assert_eq!(
            leader.0.record(&shop_key()).unwrap().since_ms,
            Some(100_000)
        );
        let stored = leader.0.committed.objects_with_version_notes();
        assert_eq!(stored.is_empty(), level == 4);
        leader.0.resync(&Unread::default());
        leader.0.note_at(200);
        assert_eq!(leader.0.record(&shop_key()).unwrap().since_ms, since_ms);
    }
}

#[test]
fn the_end_of_a_pin_stays_in_the_record_until_the_object_changes() {
    let (mut leader, _) = pinned(5);
    leader.apply(&with_authorizer(&shop("v2")));
    leader.0.note_at(200);
    leader.0.resync(&Unread::default());
    leader.0.note_at(300);
    let record = leader.0.record(&shop_key()).unwrap();
    assert_eq!(
        (record.summary().as_str(), record.since_ms),
        (
            "generation 15 is served. Its hold has ended: Rollback undo no longer pins it: with the earlier version, requests would lose a restriction (the filter ExternalAuth)",
            Some(200_000)
        )
    );
    let (records, undo) = (
        leader.0.planner.records(),
        Kind::Rollback.object("team", "undo"),
    );
    let crate::RollbackRecord {
        reason, message, ..
    } = records.rollback(&undo).unwrap();
    assert_eq!(reason, api::condition::Reason::PinEnded);
    assert!(message.ends_with(": 0 (at first 1)"), "{message}");
    assert_eq!(records.recently_ended(Timestamp(300)), [&shop_key()]);
    assert!(records.recently_ended(Timestamp(100_000)).is_empty());

    leader.apply(&shop("v1"));
    leader.0.note_at(400);
    assert_eq!(leader.0.record(&shop_key()), None);
    assert_eq!(leader.0.committed.objects_with_version_notes(), []);
}

#[test]
fn the_deletion_of_a_rollback_is_the_end_of_its_pins() {
    let (mut leader, rollback) = pinned(5);
    leader.delete(&rollback);
    let end = leader.0.record(&shop_key()).unwrap().end_of_hold.unwrap();
    assert!(end.starts_with("its Rollback has ended"), "{end}");
}

#[test]
fn a_pinned_object_that_becomes_invalid_has_both_causes() {
    let (mut leader, _) = pinned(5);
    leader.receive(vec![rejection(&shop_key())]);
    let record = leader.0.record(&shop_key()).unwrap();
    let causes: Vec<_> = record.causes.iter().map(|found| found.cause).collect();
    assert_eq!(causes, [Cause::Pinned, Cause::LastValid]);
    assert_eq!(
        record.generations(),
        "generation 5 is served; the newest is 7"
    );
}

#[test]
fn a_stage_and_its_failure_have_the_generation_of_the_other_shards() {
    let mut leader = Leader::new(&[STAGED]);
    leader.apply(&shop("v2"));
    let generations = "generation 5 is served; the newest is 13";
    let summary = format!("{generations}. Staged: one shard tries");
    leader.0.assert_record(&shop_key(), Cause::Staged, &summary);
    leader.observe(10);
    let summary = format!("{generations}. Reverted: ");
    leader
        .0
        .assert_record(&shop_key(), Cause::Reverted, &summary);
}

#[test]
fn a_skipped_stage_is_recorded_although_no_check_has_seen_it() {
    let mut leader = Leader::at_level(5, &[STAGED]);
    leader.apply(&with_authorizer(&shop("v2")));
    leader.0.note_at(100);
    leader.0.resync(&Unread::default());
    let end = leader.0.record(&shop_key()).unwrap().end_of_hold.unwrap();
    assert!(end.starts_with("it has skipped its stage"), "{end}");
}

#[test]
fn a_new_member_of_a_batch_has_no_served_version() {
    let mut leader = Leader::new(&[]);
    leader.apply(&route("wiki", "web", "v2").replace(
        "team}",
        "team, annotations: {shardway.dev/batch: a, shardway.dev/batch-size: '2'}}",
    ));
    leader.0.assert_record(
        &Kind::HttpRoute.object("team", "wiki"),
        Cause::BatchIncomplete,
        "no version is served; the newest is 11. BatchIncomplete: ",
    );
}

#[test]
fn a_rejected_object_has_its_last_valid_version_until_it_is_corrected() {
    let mut leader = Leader::at_level(5, &[]);
    leader.receive(vec![rejection(&shop_key())]);
    leader.0.note_at(100);
    let summary = "generation 5 is served; the newest is 7. LastValid: spec: unknown field";
    leader
        .0
        .assert_record(&shop_key(), Cause::LastValid, summary);
    leader.apply(&shop("v2"));
    leader.0.note_at(200);
    assert_eq!(leader.0.record(&shop_key()), None);
    assert_eq!(leader.0.committed.objects_with_version_notes(), []);
}

#[test]
fn a_route_with_a_fallback_has_the_generation_of_the_fallback() {
    let mut leader = Leader::new(&[]);
    leader.apply(&shop("v2").replace(
        "rules: [{",
        "rules: [{sessionPersistence: {type: Header, header: {name: TE}}, ",
    ));
    let summary = "generation 5 is served; the newest is 11. Fallback: Fall Back";
    leader
        .0
        .assert_record(&shop_key(), Cause::Fallback, summary);
}

#[test]
fn a_policy_with_a_mistyped_target_names_its_previous_target() {
    let mut leader = Leader::at_level(4, &[POLICY]);
    leader.apply(&POLICY.replace("name: shop", "name: shpo"));
    leader.0.assert_record(
        &Kind::SecurityPolicy.object("team", "vpn"),
        Cause::PreviousTargets,
        "generation 13 is served. PreviousTargets: one of its targets does not exist, so it still applies to HTTPRoute shop;",
    );
}

#[test]
fn an_unread_route_has_its_stored_version_in_a_folder_and_its_rules_in_a_cluster() {
    let others = [
        CLASS.into(),
        gateway("web", "127.1.0.1", &[80]),
        service("v1", "10.0.0.1:80"),
    ];
    for (unread, cause) in [
        (Unread::any(), Cause::Unread),
        (unread(Kind::HttpRoute), Cause::KeptRules),
    ] {
        let mut world = World::at_level(5, &[&others[..], &[shop("v1")]].concat());
        world.restart_with(read(&others, 1), &unread);
        let summary = format!("generation 1 is served. {}: ", cause.as_str());
        world.assert_record(&shop_key(), cause, &summary);
    }
}

#[test]
fn a_route_whose_file_breaks_has_a_record_without_a_restart() {
    let Leader(mut world, ..) = Leader::at_level(5, &[]);
    world.planner.set_in_broken_files(&Unread {
        in_broken_files: std::sync::Arc::new([shop_key()].into()),
        ..Unread::any()
    });
    let summary = "generation 5 is served. Unread: its file cannot be read";
    world.assert_record(&shop_key(), Cause::Unread, summary);
    world.planner.set_in_broken_files(&Unread::default());
    assert_eq!(world.record(&shop_key()), None);
}

#[test]
fn a_rejected_secret_has_its_last_certificate_also_after_a_restart() {
    let web = gateway("web", "127.1.0.1", &[443]).replace(
        "protocol: HTTP",
        "protocol: HTTPS, tls: {certificateRefs: [{name: tls}]}",
    );
    let (manifests, secret) = ([CLASS.into(), web], Kind::Secret.object("team", "tls"));
    let mut world = World::at_level(5, &manifests);
    world.change(vec![crate::tests::unread::secret("tls")]);
    world.change(vec![rejection(&secret)]);
    let summary = "an earlier version is served; the newest is 7. LastCertificate: ";
    world.assert_record(&secret, Cause::LastCertificate, summary);
    let mut events = read(&manifests, 1);
    events.push(rejection(&secret));
    world.restart_with(events, &Unread::default());
    world.assert_record(&secret, Cause::LastCertificate, summary);
}
