//! `clientIPs`, failed policies, and the headers of a ClientPolicy.

use api_snapshot::config::{
    AddedHeaders, ClientAddresses, ClientField, ClientIp, Filter, PolicyField,
};

use crate::site::{
    Site, authorizer_filter, enforced, from, listener_with, on_gateway, on_rule, ranges, response,
    strings, to_backend,
};

pub(crate) fn client_ips(allow: &[&str], deny: &[&str]) -> PolicyField {
    PolicyField::ClientAddresses(ClientAddresses {
        allow: ranges(allow),
        deny: ranges(deny),
    })
}

#[test]
fn lists_apply_also_to_requests_without_a_rule() {
    let site = Site::new([]);
    let list = client_ips(&["10.0.0.0/8", "fd00::/8"], &["10.1.0.0/16"]);
    site.serve(vec![to_backend("/app")], [on_gateway([list])]);
    for (client, statuses) in [
        ("10.0.0.1", [200, 404]),
        ("::ffff:10.0.0.1", [200, 404]),
        ("fd00::1", [200, 404]),
        ("10.1.0.1", [403, 403]),
        ("::ffff:10.1.0.1", [403, 403]),
        ("10.0.0.1, 192.0.2.1", [403, 403]),
        ("nonsense", [403, 403]),
    ] {
        let status = |path| site.get(path, &[from(client)]).status();
        assert_eq!(["/app", "/other"].map(status), statuses, "{client}");
    }
}

#[test]
fn a_client_cannot_state_its_own_address() {
    let site = Site::new([]);
    let policy = on_gateway([client_ips(&["10.0.0.0/8"], &[])]);
    site.serve_listener(listener_with([]), vec![to_backend("/")], [policy]);
    assert_eq!(
        site.get("/", &[from("10.0.0.1"), ("x-real-ip", "10.0.0.1")])
            .status(),
        403
    );
}

#[test]
fn an_enforced_list_comes_before_the_authorizer_of_the_listener() {
    let site = Site::new([]);
    let authorizer = site.start("auth", |_| response(200, &[], ""));
    let mut listener = listener_with([ClientField::ClientIp(ClientIp::TrustedHops(1))]);
    listener.filters = vec![Filter::ExternalAuth(Box::new(authorizer_filter()))];
    let policy = enforced(on_gateway([client_ips(&["10.0.0.0/8"], &[])]));
    site.serve_listener(listener, vec![to_backend("/")], [policy]);
    assert_eq!(site.get("/", &[from("192.0.2.1")]).status(), 403);
    assert_eq!(authorizer.seen().len(), 0);
    assert_eq!(site.get("/", &[from("10.0.0.1")]).status(), 200);
    assert_eq!(authorizer.seen().len(), 1);
}

#[test]
fn no_other_policy_lifts_a_failed_one() {
    let site = Site::new([]);
    let mut own = on_rule(0, [client_ips(&[], &[])]);
    own.merging.disabled = strings(&["spec"]);
    site.serve(
        vec![to_backend("/app")],
        [on_gateway([PolicyField::Failed]), own],
    );
    assert_eq!(
        ["/app", "/other"].map(|path| site.get(path, &[]).status()),
        [500; 2]
    );
    assert_eq!(site.backend.seen().len(), 0);
}

#[test]
fn the_real_ip_and_the_request_id_replace_those_of_a_client() {
    let site = Site::new([]);
    let added = ClientField::Headers(AddedHeaders {
        real_ip: true,
        request_id: true,
    });
    let sent = [
        from("10.0.0.1"),
        ("x-real-ip", "10.0.0.2"),
        ("x-request-id", "sent"),
        ("x_request_id", "sent"),
        ("connection", "x-real-ip"),
    ];
    site.serve_listener(listener_with([added.clone()]), vec![to_backend("/")], []);
    let [first, second] = [(); 2].map(|()| site.get("/", &sent).forwarded());
    assert_eq!(first.header("x-real-ip"), Some("127.0.0.1"));
    let id = first.header("x-request-id").unwrap();
    assert!(
        id.len() == 32 && id.bytes().all(|digit| digit.is_ascii_hexdigit()),
        "{id}"
    );
    assert_ne!(second.header("x-request-id"), Some(id));
    assert!(!first.head.contains("sent"));

    let hops = ClientField::ClientIp(ClientIp::TrustedHops(1));
    site.serve_listener(listener_with([added, hops]), vec![to_backend("/")], []);
    let of_proxy = site.get("/", &sent).forwarded();
    assert_eq!(of_proxy.header("x-real-ip"), Some("10.0.0.1"));
    assert_eq!(of_proxy.header("x-request-id"), Some("sent"));
}
