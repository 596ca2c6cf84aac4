//! A rehearsal predicts what the leader then does with an edit.

use api::Kind;
use operator_versions::{Forecast, Rehearsal, Wait};

use super::*;

impl Leader {
    /// Applies the manifests, and returns the forecast for one route. Checks that the leader holds
    /// exactly the objects that were predicted to wait.
    #[track_caller]
    fn rehearse(&mut self, manifests: &str, route: &str) -> Option<Forecast> {
        let edits = events_of_generation(manifests, Some(self.1.cast_signed() + 1));
        let keys: Vec<_> = edits.iter().map(Event::key).collect();
        let versions = self.0.planner.versions();
        let rehearsal = versions.rehearsal(&self.0.committed, edits.clone());
        let mut forecasts = rehearsal.map(Rehearsal::run).unwrap_or_default();
        let plan = self.0.plan(edits).plan;
        self.0.commit(plan);
        for key in keys {
            let forecast = forecasts.get(&key);
            let waits = matches!(forecast, Some(Forecast::Waits(_) | Forecast::ShiftsWeights));
            let is_held = self.0.planner.versions().holds().is_held(&key);
            assert_eq!(waits, is_held, "{key}: {forecast:?}");
        }
        forecasts.remove(&Kind::HttpRoute.object("team", route))
    }
}

#[track_caller]
fn assert_ends(forecast: Option<Forecast>, expected: &Wait, cause: &str) {
    let Some(Forecast::Ends(wait, Some(violation))) = &forecast else {
        panic!("{forecast:?}");
    };
    assert_eq!(wait, expected);
    assert!(violation.to_string().contains(cause), "{violation}");
}

#[test]
fn the_hold_of_an_edit_is_predicted() {
    for (settings, edit, expected) in [
        (&[STAGED][..], shop("v2"), Some(Wait::Stage)),
        (&[STAGED], shop("v1, weight: 5"), None),
        (&[], shop("v2"), None),
        (&[], in_batch(&shop("v2")), Some(Wait::Batch)),
    ] {
        let forecast = Leader::new(settings).rehearse(&edit, "shop");
        assert_eq!(forecast, expected.map(Forecast::Waits), "{edit}");
    }
}

#[test]
fn a_pin_stays_for_the_loss_that_force_has_accepted() {
    for is_forced in [false, true] {
        let mut leader = Leader::at_level(5, &[]);
        let rollback = leader.rollback().replace("false", "true");
        let v2 = shop("v2");
        leader.apply(&if is_forced { with_authorizer(&v2) } else { v2 });
        leader.apply(&rollback);
        let forecast = leader.rehearse(&with_authorizer(&shop("v1")), "shop");
        let pin = Wait::Pin("undo".into());
        if is_forced {
            assert_eq!(forecast, Some(Forecast::Waits(pin)));
        } else {
            assert_ends(forecast, &pin, "ExternalAuth");
        }
    }
}

#[test]
fn a_restricted_route_skips_its_stage_if_an_unchanged_one_has_its_requests() {
    let admin = with_authorizer(&at("admin", "/admin", "v2"));
    let forecast = Leader::new(&[STAGED]).rehearse(&admin, "admin");
    assert_ends(forecast, &Wait::Stage, "ExternalAuth");

    let mut leader = Leader::new(&[&at("shop", "/shop", "v1"), STAGED]);
    let forecast = leader.rehearse(&admin, "admin");
    assert_eq!(forecast, Some(Forecast::Waits(Wait::Stage)));
}

#[test]
fn the_second_half_of_a_move_skips_its_stage() {
    let mut leader = Leader::new(&[STAGED]);
    leader.delete(&shop("v1"));
    let forecast = leader.rehearse(&route("cart", "web", "v2"), "cart");
    assert_ends(forecast, &Wait::Stage, "");
}

#[test]
fn a_deleted_filter_counts_as_its_last_version() {
    let filter = "{apiVersion: shardway.dev/v1alpha1, kind: RouteFilter, metadata: {name: language, namespace: team},
      spec: {actions: [{requestHeaders: {set: [{name: X-Language, value: en}]}}]}}";
    let edit = shop("v1").replace(
        "rules: [{",
        "rules: [{filters: [{type: ExtensionRef, extensionRef: {group: shardway.dev, kind: RouteFilter, name: language}}], ",
    );
    let mut leader = Leader::at_level(5, &[STAGED]);
    leader.apply(filter);
    leader.delete(filter);
    let forecast = leader.rehearse(&edit, "shop");
    assert_eq!(forecast, Some(Forecast::Waits(Wait::Stage)));

    let forecast = Leader::at_level(5, &[STAGED]).rehearse(&edit, "shop");
    assert_ends(forecast, &Wait::Stage, "");
}

#[test]
fn new_weights_of_a_held_route_take_effect() {
    let split = |path, weight: u32| {
        let backends = format!("v1, weight: {weight}, port: 80}}, {{name: v2, weight: 1");
        at("shop", path, &backends)
    };
    let mut leader = Leader::new(&[&split("/old", 6), STAGED]);
    leader.apply(&split("/new", 6));
    let forecast = leader.rehearse(&split("/new", 9), "shop");
    assert_eq!(forecast, Some(Forecast::ShiftsWeights));
}
