//! Limits on what one tenant can multiply.

use crate::common::*;
use api::condition::{Reason, types};
use api::{GatewayKey, RouteKey, Timestamp};
use operator_index::{Dirty, Index};
use operator_objects::spec::*;
use operator_translate::{Settings, Translation};

/// Names of the routes of namespace `a` that are served, in alphabetical order.
fn served(translation: &Translation) -> Vec<String> {
    let gateways = [GatewayKey::new("a", "web"), GatewayKey::new("b", "web")];
    let keys = gateways
        .iter()
        .flat_map(|key| translation.entries(key).into_keys());
    let names = keys.filter_map(|key| match key {
        api_snapshot::GatewayEntryKey::Rule(route, _) => Some(route.name.into()),
        _ => None,
    });
    let mut names: Vec<String> = names.collect();
    names.dedup();
    names
}

fn accepted(translation: &Translation, name: &str) -> Reason {
    let status = translation
        .route_status(&RouteKey::http("a", name))
        .unwrap();
    let conditions = &status.parents[0].conditions;
    let accepted = conditions.iter().find(|of| of.type_ == types::ACCEPTED);
    accepted.unwrap().reason
}

/// A class, a Gateway and a Service.
fn index() -> Index {
    let mut index = Index::new();
    let listeners = vec![listener("http", 80, None)];
    for object in [
        Object::GatewayClass(class("ours", true)),
        Object::Gateway(gateway("a", "web", "ours", listeners)),
        Object::Service(service("a", "app", &[80])),
    ] {
        index.apply(Event::Apply(object));
    }
    index
}

#[test]
fn the_youngest_routes_of_a_namespace_beyond_its_limit_are_refused() {
    let make = |name: &str, age: i64, paths: usize| {
        let rules = (0..paths).map(|at| rule(&format!("/{at}"), vec![to(None, "app", 80)]));
        let parents = vec![parent("a", "web", None)];
        let mut route = route("a", name, parents, rules.collect());
        route.meta.created_at = Timestamp(age);
        Event::Apply(Object::Route(route))
    };
    let settings = |bytes| Settings {
        namespace_bytes_max: bytes,
        ..Settings::default()
    };
    // Three routes fit, four do not.
    let fits = |bytes: usize, routes: usize| {
        let mut index = index();
        for name in ["a", "b", "c", "d"].iter().take(routes) {
            index.apply(make(name, 1, 10));
        }
        Translation::full_with(&index, settings(bytes)).refused_routes() == 0
    };
    let max = (1..)
        .map(|kib| kib * 256)
        .find(|bytes| fits(*bytes, 3))
        .unwrap();
    // Half a route more.
    let max = max * 7 / 6;
    assert!(!fits(max, 4));

    let mut index = index();
    let mut translation = Translation::with(settings(max));
    translation.update(&index, Dirty::all(&index));
    let mut step = |event: Event| {
        let dirty = index.apply(event);
        translation.update(&index, dirty);
        let full = Translation::full_with(&index, settings(max));
        let all = |of: &Translation| {
            let statuses = of
                .statuses()
                .map(|(key, status)| format!("{key} {status:?}"));
            (served(of), statuses.collect::<Vec<_>>())
        };
        assert_eq!(
            all(&translation),
            all(&full),
            "the order of events does not matter"
        );
        let routes = ["d", "c", "b", "a"].map(|name| {
            let exists = index.route(&RouteKey::http("a", name)).is_some();
            exists.then(|| accepted(&translation, name))
        });
        (
            served(&translation).join(""),
            routes,
            translation.refused_routes(),
        )
    };
    step(make("d", 1, 10));
    step(make("c", 2, 10));
    assert_eq!(step(make("a", 9, 10)).0, "acd");
    // It is older than `a`.
    let (served, routes, refused) = step(make("b", 3, 10));
    assert_eq!((served.as_str(), refused), ("bcd", 1));
    assert_eq!(routes[3], Some(Reason::LimitExceeded));
    assert_eq!(routes[0], Some(Reason::Accepted));
    // A smaller route makes room.
    assert_eq!(step(make("c", 2, 1)).0, "abcd");
    assert_eq!(step(make("c", 2, 10)).0, "bcd");
    let (served, _, refused) = step(Event::Delete(RouteKey::http("a", "d").object()));
    assert_eq!((served.as_str(), refused), ("abc", 0));
}

#[test]
fn routes_with_expressions_that_are_too_complex_count_for_the_limit() {
    let mut index = index();
    let make = |name: &str, age: i64, expressions: &[String]| {
        let rules = expressions.iter().map(|text| {
            let mut rule = rule(text, vec![to(None, "app", 80)]);
            rule.matches[0].path.kind = PathMatchType::RegularExpression;
            rule
        });
        let parents = vec![parent("a", "web", None)];
        let mut route = route("a", name, parents, rules.collect());
        route.meta.created_at = Timestamp(age);
        Event::Apply(Object::Route(route))
    };
    let complex = |name: &str| {
        let texts = (0..4).map(|at| format!("/{name}(.*a.{{{}}}){{30}}", 40 + at));
        texts.collect::<Vec<_>>()
    };
    let settings = Settings {
        namespace_bytes_max: 2 << 20,
        ..Settings::default()
    };
    let mut translation = Translation::with(settings.clone());
    translation.update(&index, Dirty::all(&index));
    let mut step = |events: Vec<Event>| {
        let mut dirty = Dirty::default();
        for event in events {
            dirty.merge(index.apply(event));
        }
        translation.update(&index, dirty);
        let full = Translation::full_with(&index, settings.clone());
        let all = |of: &Translation| {
            let statuses = of.statuses();
            let statuses = statuses.map(|(key, status)| format!("{key} {status:?}"));
            (served(of), statuses.collect::<Vec<_>>())
        };
        assert_eq!(
            all(&translation),
            all(&full),
            "the order of events does not matter"
        );
        (served(&translation).join(" "), translation.refused_routes())
    };
    let names: Vec<String> = (10..60).map(|at| format!("r{at}")).collect();
    // Most of them are refused without compiling their expressions.
    let attack = names.iter().map(|name| make(name, 2, &complex(name)));
    let (served, refused) = step(attack.collect());
    assert_eq!(served, "");
    assert!((45..50).contains(&refused), "{refused}");
    // An older route is served, a younger one is not.
    let usual = |name: &str, age| make(name, age, &["/v[0-9]+/.*".to_owned()]);
    assert_eq!(step(vec![usual("old", 1), usual("young", 3)]).0, "old");
    assert_eq!(
        step(vec![make("old", 1, &["/v[0-9]/.*".to_owned()])]).0,
        "old"
    );
    // Without the others, there is room for it.
    let delete = names
        .iter()
        .map(|name| Event::Delete(RouteKey::http("a", name).object()));
    assert_eq!(step(delete.collect()), ("old young".to_owned(), 0));
}

#[test]
fn the_largest_backends_of_a_namespace_lose_the_endpoints_beyond_its_limit() {
    const MAX: usize = 10;
    let settings = Settings {
        namespace_endpoints_max: MAX,
        ..Settings::default()
    };
    let mut index = Index::new();
    let listeners = vec![listener("http", 80, None)];
    let names = ["one", "two", "three"];
    let refs = |names: &[&str]| names.iter().map(|name| to(None, name, 80)).collect();
    let with = |names: &[&str]| {
        let rules = vec![rule("/", refs(names))];
        let route = route("a", "all", vec![parent("a", "web", None)], rules);
        Event::Apply(Object::Route(route))
    };
    for object in [
        Object::GatewayClass(class("ours", true)),
        Object::Gateway(gateway("a", "web", "ours", listeners)),
    ] {
        index.apply(Event::Apply(object));
    }
    let pods = |name: &str, count: usize| {
        let addresses: Vec<String> = (1..=count).map(|pod| format!("10.0.0.{pod}")).collect();
        let addresses: Vec<&str> = addresses.iter().map(String::as_str).collect();
        Event::Apply(Object::EndpointSlice(slice(
            "a", name, name, 80, &addresses,
        )))
    };
    for name in names {
        index.apply(Event::Apply(Object::Service(service("a", name, &[80]))));
        index.apply(pods(name, 3));
    }
    let mut translation = Translation::with(settings.clone());
    translation.update(&index, Dirty::all(&index));
    let mut was_limited = false;
    let mut step = |event: Event| {
        let dirty = index.apply(event);
        let statuses = translation.update(&index, dirty).statuses;
        let all = RouteKey::http("a", "all");
        let is_limited = translation.limited_backends(&all).count() > 0;
        // The condition of the route names the backend.
        assert!(
            is_limited == was_limited || statuses.contains(&all.object()),
            "{is_limited} {statuses:?}"
        );
        was_limited = is_limited;
        let counts = |translation: &Translation| {
            let backends = translation.backends();
            let counts = backends.map(|(key, backend)| (key.name.clone(), backend.endpoints.len()));
            (
                counts
                    .map(|(name, count)| format!("{name} {count}"))
                    .collect::<Vec<_>>()
                    .join(", "),
                translation.namespaces_at_endpoints_limit().len(),
            )
        };
        let found = counts(&translation);
        let full = Translation::full_with(&index, settings.clone());
        assert_eq!(found, counts(&full), "the order of events does not matter");
        found
    };
    let all = |text: &str, at_limit: usize| (text.to_owned(), at_limit);
    assert_eq!(step(with(&names)), all("one 3, three 3, two 3", 0));
    assert_eq!(step(pods("two", 4)), all("one 3, three 3, two 4", 0));
    // The largest one is cut to a power of two, so that all have at most 10.
    assert_eq!(step(pods("two", 9)), all("one 3, three 3, two 4", 1));
    assert_eq!(step(pods("two", 1)), all("one 3, three 3, two 1", 0));
    step(pods("two", 9));
    assert_eq!(step(with(&names[..2])), all("one 3, two 4", 1));
}

#[test]
fn a_gateway_has_a_limited_number_of_ports_but_not_of_listeners() {
    let mut index = index();
    let mut web = gateway("a", "web", "ours", vec![listener("http", 80, None)]);
    web.allowed_listeners = AllowedNamespaces::All;
    index.apply(Event::Apply(Object::Gateway(web)));
    let mut apply = |name: &str, age: i64, listeners: Vec<Listener>| {
        let mut meta = meta("a", name);
        meta.created_at = Timestamp(age);
        index.apply(Event::Apply(Object::ListenerSet(ListenerSet {
            meta,
            gateway: Some(GatewayKey::new("a", "web")),
            listeners,
        })));
        let mut translation = Translation::new();
        translation.update(&index, Dirty::all(&index));
        let status = |name: &str| {
            let key = api::ListenerSetKey::new("a", name);
            let status = translation.listener_set_status(&key).unwrap().clone();
            let reasons = status.listeners.iter().map(|of| of.conditions[0].reason);
            (status.conditions[0].reason, reasons.collect::<Vec<_>>())
        };
        let listeners = Vec::from_iter(translation.listeners(&GatewayKey::new("a", "web")));
        let closed = listeners.iter().filter(|(_, of)| of.is_closed).count();
        (
            status("ports"),
            status(name),
            (listeners.len() - closed, closed),
        )
    };
    // With port 80, one too many.
    let ports = (1000..1064).map(|port| listener(&port.to_string(), port, None));
    let (_, (of_set, of_listeners), served) = apply("ports", 1, ports.collect());
    assert_eq!((of_set, served), (Reason::ListenersNotValid, (64, 0)));
    assert_eq!(
        of_listeners[62..],
        [Reason::Accepted, Reason::TooManyListeners]
    );
    for set in 0..17 {
        let hosts = (0..64).map(|host| format!("h{host}.s{set}.test"));
        let listeners = hosts.map(|host| listener(&host, 80, Some(&host)));
        let (first, last, served) = apply(&format!("s{set}"), 2 + set, listeners.collect());
        assert_eq!(first.1, of_listeners, "older sets keep their listeners");
        if set == 16 {
            assert_eq!((last.0, served), (Reason::Accepted, (18 * 64, 0)));
        }
    }
}
