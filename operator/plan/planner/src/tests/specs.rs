//! The last valid version of each object across restarts, and objects above the format level.

use api_snapshot::Level;

use super::*;

const POLICY: &str = "
apiVersion: shardway.dev/v1alpha1
kind: ClientPolicy
metadata: {name: strict, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}]
  proxyProtocol: {mode: Required, trustedCIDRs: [127.0.0.0/8]}
";
const TENANT: &str = "
apiVersion: shardway.dev/v1alpha1
kind: Tenant
metadata: {name: acme}
spec:
  namespaces: {matchLabels: {tenant: acme}}
";
const NAMESPACE: &str = "
apiVersion: v1
kind: Namespace
metadata: {name: team, labels: {tenant: acme}}
spec: {}
";

fn manifests() -> Vec<String> {
    let (gateway, route) = (
        gateway("web", "127.1.0.1", &[80]),
        route("shop", "web", "shop"),
    );
    vec![
        CLASS.into(),
        gateway,
        route,
        service("shop", "10.0.0.1:80"),
        POLICY.into(),
        TENANT.into(),
        NAMESPACE.into(),
    ]
}

/// All objects of a kind.
pub(super) fn unread(kind: api::Kind) -> Unread {
    Unread {
        kinds: [(kind, None)].into(),
        ..Unread::default()
    }
}

/// With rejections. The folder has first seen the objects at `created_at`.
pub(super) fn read(manifests: &[String], created_at: i64) -> Vec<Event> {
    let documents = parse(&manifests.join("---"))
        .into_iter()
        .map(Result::unwrap);
    let provenance = Provenance {
        uid: format!("uid-{created_at}"),
        generation: 1,
        created_at: Timestamp(created_at),
    };
    let events = documents.map(|document| match decode_object(&document, &provenance) {
        Decoded::Object(object) => Event::Apply(object),
        Decoded::Rejected(rejected) => Event::Reject(rejected),
        Decoded::Ignored { message, .. } => panic!("{message}"),
    });
    events.collect()
}

impl World {
    pub(super) fn at_level(level: u32, manifests: &[String]) -> Self {
        let mut world = Self::new("");
        world.set_level(level);
        world.restart_with(read(manifests, 1), &Unread::default());
        world
    }

    fn set_level(&mut self, level: u32) {
        self.index += 1;
        self.committed
            .apply(Revision(self.index), Command::SetLevel(Level(level)));
        self.resync(&Unread::default());
    }

    /// Returns the first plan of the new process.
    pub(super) fn restart_with(&mut self, events: Vec<Event>, unread: &Unread) -> Plan {
        self.planner = new_planner();
        self.planner.versions_mut().load(events);
        self.resync(unread)
    }

    pub(super) fn resync(&mut self, unread: &Unread) -> Plan {
        self.planner.restore(&self.committed);
        self.reconcile(unread)
    }

    /// As a leader that stays the leader.
    pub(super) fn reconcile(&mut self, unread: &Unread) -> Plan {
        let plan = self.planner.reconcile(&self.committed, unread).plan;
        assert!(plan.delta.level() <= self.committed.level());
        self.commit(plan.clone());
        self.activate();
        plan
    }
}

#[test]
fn an_invalid_edit_of_any_kind_changes_nothing_after_a_restart() {
    for at in 0..manifests().len() {
        let (mut world, mut edited) = (World::at_level(2, &manifests()), manifests());
        edited[at] += "typo: 1\n";
        let plan = world.restart_with(read(&edited, 1), &Unread::default());
        assert_eq!(world.planner.index().rejections().len(), 1);
        assert_eq!(plan, Plan::default(), "{}", edited[at]);
    }
}

#[test]
fn an_unread_restriction_stays_until_it_is_known_to_be_deleted() {
    let mut world = World::at_level(2, &manifests());
    assert_eq!(
        world.restart_with(read(&manifests()[..4], 1), &Unread::any()),
        Plan::default()
    );
    assert!(world.planner.versions().kept().waits_for_unread());
    let delta = world.resync(&Unread::default()).delta;
    assert_eq!(
        (
            delta.gateways.len(),
            delta.specs.len(),
            world.committed.specs().len()
        ),
        (1, 3, 4)
    );
}

/// The names of the routes with committed rules.
fn served_routes(world: &World) -> String {
    let mut names = std::collections::BTreeSet::new();
    for (_, chain) in world.committed.gateways() {
        for (key, _) in chain.tip_entries().iter() {
            if let Ok(GatewayEntryKey::Rule(route, _)) = decode("key", key) {
                names.insert(route.name.to_string());
            }
        }
    }
    Vec::from_iter(names).join(" ")
}

#[test]
fn a_route_of_a_broken_file_ends_when_the_repaired_file_lacks_it() {
    let (mut world, mut others) = (World::at_level(2, &manifests()), manifests());
    others.remove(2);
    world.restart_with(read(&others, 1), &Unread::any());
    assert_eq!(served_routes(&world), "shop");
    world.reconcile(&Unread::default());
    assert_eq!(served_routes(&world), "");
}

#[test]
fn routes_keep_their_room_while_their_gateway_is_unread() {
    let mut all = manifests();
    all.push(route("blog", "web", "shop"));
    let mut world = World::at_level(2, &all);
    all[5] = format!("{TENANT}  quota: {{routes: 1}}\n");
    world.restart_with(read(&all, 1), &Unread::default());
    assert_eq!(world.planner.index().rejections().len(), 0);
    let gateway = all.remove(1);
    world.restart_with(read(&all, 1), &unread(api::Kind::Gateway));
    assert_eq!(served_routes(&world), "blog shop");
    world.planner.versions_mut().load(read(&[gateway], 1));
    world.reconcile(&Unread::default());
    assert_eq!(served_routes(&world), "blog shop");
}

#[test]
fn a_deleted_route_of_an_unread_gateway_loses_its_room() {
    let (mut world, mut others) = (World::at_level(2, &manifests()), manifests());
    others.remove(1);
    world.restart_with(read(&others, 1), &unread(api::Kind::Gateway));
    let tenant = api::TenantId::Tenant("acme".into());
    let routes = |world: &World| world.planner.versions().translation().used(&tenant).routes;
    assert_eq!(routes(&world), 1);
    let route = api::Kind::HttpRoute.object("team", "shop");
    world.change(vec![Event::Delete(route)]);
    assert_eq!(routes(&world), 0);
}

#[test]
fn a_replica_with_its_own_folder_records_continues_the_committed_identities() {
    let mut world = World::at_level(2, &manifests());
    assert_eq!(
        world.restart_with(read(&manifests(), 7), &Unread::default()),
        Plan::default()
    );
    assert_eq!(world.plan(read(&manifests(), 7)).plan, Plan::default());
}

#[test]
fn a_field_above_the_level_waits_for_it() {
    let mut with_case = manifests();
    with_case[4] += "  headerCase: Preserve\n";
    let mut world = World::at_level(1, &with_case);
    let level = |world: &World| world.committed.gateway(&key("web")).unwrap().level();
    assert_eq!(
        (level(&world), world.committed.specs().len()),
        (Level(1), 0)
    );
    assert_eq!(
        world
            .planner
            .versions()
            .object_above(Level(1))
            .unwrap()
            .name,
        "strict"
    );
    world.set_level(2);
    assert_eq!(
        (level(&world), world.committed.specs().len()),
        (Level(2), 7)
    );
    world.change(read(&manifests(), 1));
    assert_eq!(
        (
            level(&world),
            world.planner.versions().object_above(Level(1))
        ),
        (Level(1), None)
    );
    world.change(read(&[format!("{POLICY}typo: 1")], 1));
    assert!(world.planner.versions().object_above(Level(1)).is_some());
}

#[test]
fn a_namespace_cannot_fill_the_state_and_secrets_are_never_stored() {
    let large = |kind: &str, number| {
        let text = "a".repeat(1_000_000);
        format!(
            "\n{{apiVersion: v1, kind: {kind}, metadata: {{name: n{number}, namespace: big}}, data: {{a: {text}}}}}\n"
        )
    };
    let mut world = World::at_level(2, &[CLASS.into()]);
    world.change(read(&[large("Secret", 0)], 1));
    assert_eq!(world.committed.specs().len(), 1);
    (0..18).for_each(|number| world.change(read(&[large("ConfigMap", number)], 1)));
    world.change(read(&[POLICY.into()], 1));
    assert_eq!(
        (
            world.committed.specs().len(),
            world.planner.versions().omitted_specs()
        ),
        (18, 2)
    );
}
