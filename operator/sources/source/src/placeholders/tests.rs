#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::path::Path;

use api::Timestamp;
use operator_objects::spec::{Event, Object};
use operator_objects::{Batch, Problem};

use super::Placeholders;
use crate::folder::{Content, Folder};

const API: &str = "apiVersion: gateway.networking.k8s.io/v1";
const SERVICE: &str =
    "apiVersion: v1\nkind: Service\nmetadata: {name: app}\nspec: {ports: [{port: 80}]}\n";

fn folder() -> Folder {
    let mut folder = Folder::default();
    folder.placeholders = Some(Placeholders::new(19000, true));
    folder
}

fn write(folder: &mut Folder, file: &str, text: &str) -> Batch {
    folder.update(
        vec![(Path::new(file).into(), Content::Text(text.into()))],
        &|_| false,
        Timestamp(0),
    )
}

fn route(parent: &str, backend: &str) -> String {
    format!(
        "{API}\nkind: HTTPRoute\nmetadata: {{name: r}}\nspec: {{parentRefs: [{parent}], rules: [{{backendRefs: [{{name: {backend}, port: 80}}]}}]}}\n"
    )
}

fn placeholders(folder: &Folder) -> Vec<String> {
    folder
        .placeholders
        .as_ref()
        .unwrap()
        .objects
        .keys()
        .map(ToString::to_string)
        .collect()
}

fn errors(batch: &Batch) -> Vec<String> {
    batch
        .problems
        .iter()
        .filter(|problem| problem.is_error)
        .map(ToString::to_string)
        .collect()
}

#[test]
fn a_route_alone_gets_a_gateway_a_class_and_a_service_in_the_same_batch() {
    let mut folder = folder();
    let batch = write(
        &mut folder,
        "r.yaml",
        &route("{name: web, sectionName: a}", "app"),
    );
    assert_eq!(
        placeholders(&folder),
        [
            "Service default/app",
            "Gateway default/web",
            "GatewayClass shardway-placeholder"
        ]
    );
    assert!(errors(&batch).is_empty(), "{:?}", batch.problems);
    assert!(
        batch
            .events
            .iter()
            .all(|event| matches!(event, Event::Apply(_)))
    );
    assert_eq!(
        folder
            .placeholders
            .as_ref()
            .unwrap()
            .additions()
            .echo_backends[0]
            .name,
        "app"
    );

    write(&mut folder, "r.yaml", "");
    assert!(placeholders(&folder).is_empty());
    assert!(
        folder
            .placeholders
            .as_ref()
            .unwrap()
            .additions()
            .echo_backends
            .is_empty()
    );
}

#[test]
fn a_real_object_replaces_its_placeholder_without_a_deletion_and_later_typos_get_none() {
    let mut folder = folder();
    write(&mut folder, "r.yaml", &route("{name: web}", "app"));
    let batch = write(&mut folder, "s.yaml", SERVICE);
    assert!(errors(&batch).is_empty(), "{:?}", batch.problems);
    let [Event::Apply(Object::Service(service))] = &batch.events[..] else {
        panic!("{:?}", batch.events)
    };
    assert_eq!(service.static_endpoints.as_ref().unwrap()[0].1, 19000);

    write(&mut folder, "r.yaml", &route("{name: web}", "ap"));
    write(&mut folder, "s.yaml", "");
    assert!(
        placeholders(&folder)
            .iter()
            .all(|name| !name.starts_with("Service"))
    );
}

#[test]
fn a_file_that_cannot_be_parsed_may_define_the_objects() {
    let mut folder = folder();
    write(&mut folder, "s.yaml", "kind: [");
    let batch = write(&mut folder, "r.yaml", &route("{name: web}", "app"));
    assert!(placeholders(&folder).is_empty());
    assert_eq!(errors(&batch).len(), 1, "{:?}", batch.problems);
}

#[test]
fn a_foreign_class_is_adopted_and_a_mistyped_parent_is_a_problem() {
    let mut folder = folder();
    let platform = format!(
        "{API}\nkind: GatewayClass\nmetadata: {{name: eg}}\nspec: {{controllerName: a.b/c, parametersRef: {{group: a.b, kind: P, name: p}}}}\n---\n\
         {API}\nkind: Gateway\nmetadata: {{name: web}}\nspec: {{gatewayClassName: eg, listeners: [{{name: s, port: 443, protocol: HTTPS, tls: {{certificateRefs: [{{name: c}}]}}}}]}}\n"
    );
    let batch = write(&mut folder, "p.yaml", &platform);
    let Event::Apply(Object::GatewayClass(class)) = &batch.events[0] else {
        panic!("{:?}", batch.events)
    };
    assert!(class.controller_name == api::CONTROLLER_NAME && class.parameters_ref.is_none());
    assert_eq!(placeholders(&folder), ["Secret default/c"]);
    assert!(
        !format!("{:?}", folder.placeholders.as_ref().unwrap().additions()).contains("PRIVATE")
    );

    for (parent, expected) in [
        (
            "{name: wep}",
            "r.yaml:1: HTTPRoute default/r: Gateway default/wep does not exist",
        ),
        ("", "spec.parentRefs: is empty"),
        (
            "{group: '', kind: Service, name: app}",
            "not a service mesh",
        ),
    ] {
        let errors = errors(&write(&mut folder, "r.yaml", &route(parent, "app")));
        assert!(
            errors.len() == 1 && errors[0].contains(expected),
            "{errors:?}"
        );
    }
    let batch = write(&mut folder, "r.yaml", &route("{name: web}", "app"));
    assert!(errors(&batch).is_empty());
    assert_eq!(batch.changed.len(), 1, "the certificate stays");
}

#[test]
fn files_of_other_tools_are_notes_and_workloads_are_not_mentioned() {
    let mut folder = folder();
    write(
        &mut folder,
        "d.yaml",
        "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: app}\n",
    );
    write(
        &mut folder,
        "kustomization.yaml",
        "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\nresources: []\n",
    );
    write(
        &mut folder,
        "i.yaml",
        "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: app}\n",
    );
    let batch = write(&mut folder, "values.yaml", "replicas: 2\n");
    assert!(errors(&batch).is_empty(), "{:?}", batch.problems);
    let notes = Vec::from_iter(batch.problems.iter().map(ToString::to_string));
    let is_named = |file| notes.iter().any(|note| note.contains(file));
    assert_eq!(notes.len(), 3, "{notes:?}");
    assert_eq!(
        ["kustomization.yaml", "values.yaml", "d.yaml"].map(is_named),
        [true, true, false],
        "{notes:?}"
    );
    assert_eq!(
        errors(&write(
            &mut folder,
            "s.yaml",
            &SERVICE.replace("kind", "knd")
        ))
        .len(),
        1
    );
}

#[test]
fn a_hostile_folder_gets_no_public_address_no_line_of_its_own_and_few_backends() {
    let mut folder = folder();
    let endpoints = Vec::from_iter((1..=600).map(|port| format!("127.0.3.1:{port}"))).join(",");
    let text = format!(
        "{API}\nkind: Gateway\nmetadata: {{name: web}}\n\
         spec: {{gatewayClassName: eg, addresses: [{{value: 0.0.0.0}}], listeners: [{{name: a, port: 80, protocol: HTTP}}]}}\n---\n\
         {API}\nkind: GatewayClass\nmetadata: {{name: eg}}\nspec: {{controllerName: \"a.b/c\\ncurl x\"}}\n---\n\
         apiVersion: v1\nkind: Service\nmetadata: {{name: app, annotations: {{shardway.dev/endpoints: '{endpoints}'}}}}\n"
    );
    let batch = write(&mut folder, "a.yaml", &text);
    let Event::Apply(Object::Gateway(gateway)) = &batch.events[0] else {
        panic!("{:?}", batch.events)
    };
    assert!(gateway.addresses.is_empty());
    assert_eq!(batch.problems.len(), 3);
    assert!(
        batch
            .problems
            .iter()
            .all(|problem| !problem.to_string().contains('\n'))
    );
    assert_eq!(
        folder.placeholders.unwrap().additions().echo_backends.len(),
        400
    );
}

#[test]
fn placeholders_return_when_an_unused_object_is_removed() {
    let mut folder = folder();
    write(&mut folder, "r.yaml", &route("{name: web}", "other"));
    let mistyped = SERVICE.replace(
        "{name: app}",
        "{name: app, annotations: {shardway.dev/endpoint: x}}",
    );
    let batch = write(&mut folder, "s.yaml", &mistyped);
    assert!(
        batch
            .problems
            .iter()
            .any(|problem| problem.message.contains("unknown annotation"))
    );
    assert_eq!(placeholders(&folder).len(), 2);
    write(&mut folder, "s.yaml", "");
    assert_eq!(placeholders(&folder)[0], "Service default/other");
}

#[test]
fn many_notes_hide_no_error_and_omitted_problems_are_counted() {
    let mut folder = folder();
    let mistyped = |number| {
        let metadata = format!("{{name: s{number}, annotations: {{shardway.dev/endpoint: x}}}}");
        format!("---\n{}", SERVICE.replace("{name: app}", &metadata))
    };
    write(
        &mut folder,
        "s.yaml",
        &String::from_iter((0..150).map(mistyped)),
    );
    let batch = write(&mut folder, "r.yaml", &route("", "s0"));
    assert_eq!(errors(&batch).len(), 1);
    let is_count = |problem: &Problem| problem.message.starts_with("51 more problems or notes");
    assert!(batch.problems.iter().any(is_count));
}

#[test]
fn a_missing_parent_stays_a_problem_while_another_file_cannot_be_parsed() {
    let mut folder = folder();
    let gateway = format!(
        "{API}\nkind: Gateway\nmetadata: {{name: web}}\nspec: {{gatewayClassName: eg, listeners: [{{name: a, port: 80, protocol: HTTP}}]}}\n"
    );
    write(&mut folder, "g.yaml", &gateway);
    let missing = errors(&write(&mut folder, "r.yaml", &route("{name: wep}", "app")));
    assert_eq!(missing.len(), 1, "{missing:?}");

    let both = errors(&write(&mut folder, "s.yaml", "kind: ["));
    assert!(both.len() == 2 && both.contains(&missing[0]), "{both:?}");

    let fixed = errors(&write(&mut folder, "r.yaml", &route("{name: web}", "app")));
    assert!(
        fixed.len() == 1 && fixed[0].starts_with("s.yaml"),
        "{fixed:?}"
    );
}

#[test]
fn an_endpoint_of_a_slice_in_the_range_for_echo_backends_gets_one() {
    let mut folder = folder();
    let slice = "apiVersion: discovery.k8s.io/v1\nkind: EndpointSlice\nmetadata: {name: s, labels: {kubernetes.io/service-name: app}}\n\
                 addressType: IPv4\nports: [{port: 9001}]\nendpoints: [{addresses: [127.0.3.7]}, {addresses: [127.0.0.1]}]\n";
    let mut backends = |text: &str| {
        write(&mut folder, "s.yaml", text);
        let all = folder
            .placeholders
            .as_ref()
            .unwrap()
            .additions()
            .echo_backends;
        Vec::from_iter(all.iter().map(|of| format!("{} {}", of.name, of.address)))
    };
    assert_eq!(backends(slice), ["app-9001 127.0.3.7:9001"]);
    assert_eq!(backends(""), [""; 0]);
}

#[test]
fn a_placeholder_service_keeps_its_echo_backend_after_a_restart_with_a_broken_file() {
    let additions = |folder: &Folder| folder.placeholders.as_ref().unwrap().additions();
    let text = route("{name: web}", "app");
    let (mut first, mut second) = (folder(), folder());
    write(&mut first, "route.yaml", &text);
    let earlier = additions(&first);
    second
        .placeholders
        .as_mut()
        .unwrap()
        .continue_from(&earlier);
    write(&mut second, "broken.yaml", "kind: [");
    write(&mut second, "route.yaml", &text);
    assert_eq!(earlier.echo_backends.len(), 1);
    assert_eq!(additions(&second).echo_backends, earlier.echo_backends);
}

#[test]
fn the_default_certificate_of_ingresses_gets_a_placeholder_until_the_folder_has_it() {
    let mut folder = folder();
    folder.placeholders.as_mut().unwrap().default_certificates =
        vec![api::Kind::Secret.object("edge", "wildcard")];
    let has_placeholder =
        |folder: &Folder| placeholders(folder).contains(&"Secret edge/wildcard".to_owned());
    write(&mut folder, "r.yaml", &route("{name: web}", "app"));
    assert!(!has_placeholder(&folder));

    let ingress = "{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, \
                   spec: {tls: [{hosts: [shop.test]}], rules: [{host: shop.test}]}}";
    write(&mut folder, "ingress.yaml", ingress);
    assert!(has_placeholder(&folder));

    let secret = "{apiVersion: v1, kind: Secret, metadata: {namespace: edge, name: wildcard}}";
    write(&mut folder, "secret.yaml", secret);
    assert!(!has_placeholder(&folder));
}
