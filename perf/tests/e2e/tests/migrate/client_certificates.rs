//! `auth-tls-secret` admits the same clients as nginx, and tells backends the same about them.

use std::fs;

use perf_e2e::wait_for;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer,
    DistinguishedName, DnType, IsCa, KeyIdMethod, KeyPair, RevokedCertParams, date_time_ymd,
};
use serde_json::{Value, json};

use super::nginx::Nginx;
use super::{Form, Migrated, full_name, ingress, output_of, secret, service};

const HEADERS: [&str; 4] = [
    "ssl-client-verify",
    "ssl-client-subject-dn",
    "ssl-client-issuer-dn",
    "ssl-client-cert",
];
const SERVER: &str = r#"server { listen unix:socket ssl; ssl_certificate server.pem; ssl_certificate_key server.pem;
    ssl_client_certificate ca.crt; ssl_crl ca.crl; ssl_verify_client on;
    location / { return 200 "$ssl_client_verify\n$ssl_client_s_dn\n$ssl_client_i_dn\n$ssl_client_escaped_cert"; } }"#;

type Issuer = CertifiedIssuer<'static, KeyPair>;

/// The certificate and its key.
fn client(issuer: &Issuer, serial: u64) -> String {
    let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
    (params.serial_number, params.distinguished_name) =
        (Some(serial.into()), DistinguishedName::new());
    params.distinguished_name.push(DnType::CountryName, "DE");
    params
        .distinguished_name
        .push(DnType::OrganizationName, "#Café, \"Ltd\" ");
    params
        .distinguished_name
        .push(DnType::CommonName, "ann+1,CN=admin");
    params.signed_by(&key, issuer).unwrap().pem() + &key.serialize_pem()
}

fn revocation_list(issuer: &Issuer, serial: u64) -> String {
    let revoked = RevokedCertParams {
        serial_number: serial.into(),
        revocation_time: date_time_ymd(2020, 1, 1),
        reason_code: None,
        invalidity_date: None,
    };
    let list = CertificateRevocationListParams {
        this_update: date_time_ymd(2020, 1, 1),
        next_update: date_time_ymd(2049, 1, 1),
        crl_number: 1.into(),
        issuing_distribution_point: None,
        revoked_certs: vec![revoked],
        key_identifier_method: KeyIdMethod::Sha256,
    };
    list.signed_by(issuer).unwrap().pem().unwrap()
}

#[test]
fn clients_and_their_headers_are_those_of_nginx() {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let (server, list) = (
        rcgen::generate_simple_self_signed(["mutual", "front", "open"].map(full_name)).unwrap(),
        revocation_list(&issuer, 200),
    );
    let annotations =
        json!({"auth-tls-secret": "clients", "auth-tls-pass-certificate-to-upstream": "true"});
    let mut mutual = ingress("mutual", "mutual", &["Prefix / main"], &annotations);
    mutual["spec"]["tls"] = json!([{"secretName": "server"}]);
    let below = |issuer: &Issuer, name: &str, serial: u64| {
        let mut params = CertificateParams::default();
        (params.is_ca, params.serial_number) = (
            IsCa::Ca(BasicConstraints::Unconstrained),
            Some(serial.into()),
        );
        params.distinguished_name.push(DnType::CommonName, name);
        CertifiedIssuer::signed_by(params, KeyPair::generate().unwrap(), issuer).unwrap()
    };
    let revoked_authority = below(&issuer, "revoked", 200);
    let lowest = below(&revoked_authority, "lowest", 1);
    let others = [
        service("main"),
        secret(
            "server",
            "kubernetes.io/tls",
            &json!({"tls.crt": server.cert.pem(), "tls.key": server.signing_key.serialize_pem()}),
        ),
        secret(
            "clients",
            "Opaque",
            &json!({"ca.crt": issuer.pem() + &revoked_authority.pem() + &lowest.pem(), "ca.crl": list}),
        ),
    ];
    let [front, open] = ["front", "open"].map(|name| {
        let mut own = ingress(name, name, &["Prefix / main"], &json!({}));
        own["spec"]["tls"] = json!([{"hosts": [full_name(name)], "secretName": "server"}]);
        own
    });
    let served = Migrated::serve(Form::Original, &[mutual, front, open], &others);
    for (name, text) in [
        (
            "server.pem",
            server.cert.pem() + &server.signing_key.serialize_pem(),
        ),
        ("ca.crt", issuer.pem()),
        ("ca.crl", list.clone()),
        ("valid.pem", client(&issuer, 201)),
        ("revoked.pem", client(&issuer, 200)),
        ("below.pem", client(&lowest, 2)),
    ] {
        fs::write(served.folder.path().join(name), text).unwrap();
    }
    let url = format!("https://{}/", full_name("mutual"));
    let headers_of = |file: &str| {
        let echoed = output_of(served.curl().args([
            &url,
            "--cert",
            file,
            "-Hssl-client-verify:forged",
            "-Hssl-client-cert:forged",
        ]));
        let echoed: Value = serde_json::from_str(&echoed).ok()?;
        Some(
            HEADERS
                .map(|name| echoed["headers"][name].as_str().unwrap().to_owned())
                .join("\n"),
        )
    };
    assert_eq!(["revoked.pem", "below.pem"].map(headers_of), [None, None]);
    let ours = headers_of("valid.pem").unwrap();
    if let Some(nginx) = Nginx::start(served.folder.path(), SERVER) {
        let [valid, revoked] = ["valid.pem", "revoked.pem"]
            .map(|file| output_of(nginx.curl().args([&url, "--cert", file])));
        assert_eq!(ours, valid);
        assert!(revoked.contains("400"), "{revoked}");
    }
    for (host, expected) in [("open", "200"), ("mutual", "421")] {
        let (url, header) = (
            format!("https://{}/", full_name("front")),
            format!("Host: {}", full_name(host)),
        );
        let status =
            output_of(
                served
                    .curl()
                    .args(["-o/dev/null", "-w%{http_code}", "-H", &header, &url]),
            );
        let explained = served
            .up
            .shardway(&["explain", &url, "-H", &header])
            .unwrap();
        assert_eq!(status, expected, "{host} with another server name");
        assert_eq!(
            explained.contains(&format!("Ingress apps/{host}")),
            expected == "200",
            "{explained}"
        );
    }
    // A damaged list could have any client.
    let good = json!(list).to_string();
    let damaged = json!(list.clone() + &list[1..]).to_string();
    for (old, new, is_admitted) in [(&*good, &*damaged, false), (&*damaged, &*good, true)] {
        served.up.edit("others.yaml", |text| text.replace(old, new));
        wait_for("the new list", || {
            (headers_of("valid.pem").is_some() == is_admitted).then_some(())
        });
    }
}
