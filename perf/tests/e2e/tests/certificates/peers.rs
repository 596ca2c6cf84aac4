//! The certificates of backends and of clients.

use std::fs;

use perf_e2e::{Up, wait_for};
use serde_json::json;

use super::{Files, gateway, listener, object};

const ACCEPTED: &str = "";

/// The name, the script, whether OpenSSL accepts the certificate, and the reason in the log if Shardway does not. `$n.ca` is trusted; by default
/// it is `root`.
#[rustfmt::skip]
const BACKENDS: &[(&str, &str, bool, &str)] = &[
    ("issued", "chain", true, ACCEPTED),
    ("self-signed", "self_signed; cp $n.crt $n.ca", true, ACCEPTED),
    ("listed-leaf", "chain; cp $n.leaf $n.ca", true, ACCEPTED),
    ("listed-middle", "issue \"$(san)\"; cp middle.crt $n.ca", true, ACCEPTED),
    ("p-521", "key EC ec_paramgen_curve:P-521; chain; echo -tls1_2 > $n.flags", true, ACCEPTED),
    ("group-521", "chain; echo -groups P-521 > $n.flags", true, ACCEPTED),
    ("bom", r"chain; change ca sed '1s/^/\xef\xbb\xbf/'", true, ACCEPTED),
    ("trusted", "chain; change ca openssl x509 -trustout", true, ACCEPTED),
    ("joined", "chain; { printf %s \"$(cat self-signed.crt)\"; cat root.crt; } > $n.ca", false, ACCEPTED),
    ("commented", "chain; sed 's/^/# /' self-signed.crt >> $n.ca", true, ACCEPTED),
    ("beside-expired", "(n=old; by=root days=-1 issue basicConstraints=CA:TRUE); chain; cat old.crt >> $n.ca", true, ACCEPTED),
    ("expired-issuer", "by=old issue \"$(san)\"; cp old.crt $n.ca", false, "expired at"),
    ("by-a-peer", "(n=peer; issue basicConstraints=CA:FALSE); by=peer issue \"$(san)\"; cp peer.crt $n.ca", false, "lacks CA:TRUE"),
    ("stranger", "self_signed; cp self-signed.crt $n.ca", false, "is self-signed, and ca.crt does not contain it"),
    ("no-middle", "issue \"$(san)\"", false, "CN=middle.test"),
    ("expired", "days=-1 chain", false, "expired at"),
    ("listed-expired", "days=-1 chain; cp $n.leaf $n.ca", false, "expired at"),
    ("other-name", "issue \"$(san a.test)\"; cat middle.crt >> $n.crt", false, "none of the names that the policy requires"),
    ("listed-name", "cp self-signed.key $n.key; cp self-signed.crt $n.crt; cp $n.crt $n.ca", false, "none of the names"),
    ("for-clients", "chain extendedKeyUsage=clientAuth", false, "lacks serverAuth"),
    ("listed-purpose", "self_signed -addext extendedKeyUsage=clientAuth; cp $n.crt $n.ca", false, "lacks serverAuth"),
    ("listed-critical", "self_signed -addext 1.2.3.4=critical,ASN1:NULL; cp $n.crt $n.ca", false, "the critical extension"),
    ("rsa-1024", "key RSA rsa_keygen_bits:1024; chain", false, "an RSA key of 1024 bits"),
    ("sha-1", "flags=-sha1 chain", false, "such as SHA-1"),
    ("common-name", "issue keyUsage=digitalSignature; cat middle.crt >> $n.crt", true, "no subjectAltName"),
    ("version-1", "version_1; cat middle.crt >> $n.crt", true, "X.509 version 1"),
    ("policies", "chain certificatePolicies=critical,1.2.3.4", true, "2.5.29.32"),
    ("authority", "chain basicConstraints=CA:TRUE", true, "has CA:TRUE"),
];

#[test]
fn a_backend_that_openssl_accepts_works_or_the_log_names_the_cause() {
    let Some(files) = Files::new() else { return };
    let mut objects = vec![gateway(vec![
        json!({"name": "http", "port": 8443, "protocol": "HTTP"}),
    ])];
    let servers = Vec::from_iter(BACKENDS.iter().map(|(name, script, ..)| {
        files.make(name, &format!("cp root.crt $n.ca; {script}"));
        let (server, host) = (files.server(name).unwrap(), format!("{name}.test"));
        let metadata = json!({"name": name, "annotations": {"shardway.dev/endpoints": server.address}});
        let validation = json!({"hostname": host, "caCertificateRefs": [{"group": "", "kind": "Secret", "name": name}]});
        let rule = json!({"backendRefs": [{"name": name, "port": 443}]});
        objects.extend([
            files.secret(name, "Opaque", &[("ca.crt", "$n.ca")]),
            json!({"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": {"ports": [{"port": 443}]}}),
            object("BackendTLSPolicy", name, json!({"targetRefs": [{"group": "", "kind": "Service", "name": name}], "validation": validation})),
            object("HTTPRoute", name, json!({"parentRefs": [{"name": "edge"}], "hostnames": [host], "rules": [rule]})),
        ]);
        server
    }));
    let (up, address) = files.up(&objects);
    let mut wrong = Vec::new();
    for ((name, _, openssl_accepts, reason), server) in BACKENDS.iter().zip(&servers) {
        // As curl, which also trusts a certificate in its file that is not a root.
        let verify = "-CAfile $n.ca -partial_chain -auth_level 2 -verify_hostname $n.test -verify_return_error";
        let (by_openssl, _) = files.run(
            name,
            &format!("openssl s_client -connect {} {verify}", server.address),
        );
        let status = up.shell(&format!("curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' -H 'Host: {name}.test' http://{address}/"));
        let logged = match status.trim() {
            "503" => wait_for(&format!("a warning about {name}"), || warning(&up, name)),
            _ => String::new(),
        };
        let expected = if *reason == ACCEPTED { "200" } else { "503" };
        if status.trim() != expected || !logged.contains(reason) || by_openssl != *openssl_accepts {
            wrong.push(format!(
                "{name}: {status}; openssl accepts it: {by_openssl}; {logged}"
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// The line in the log of a shard about a failed handshake with a Service.
fn warning(up: &Up, service: &str) -> Option<String> {
    let files = fs::read_dir(&up.data)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let logs = files.filter(|path| path.extension().is_some_and(|of| of == "log"));
    let text: String = logs.map(|path| fs::read_to_string(path).unwrap()).collect();
    let backend = format!("default/{service}:443");
    let mut lines = text
        .lines()
        .filter(|line| line.contains("the tls handshake with a backend failed"));
    lines
        .find(|line| line.contains(&backend))
        .map(str::to_owned)
}

#[test]
fn clients_are_accepted_as_openssl_accepts_them() {
    let Some(files) = Files::new() else { return };
    let clients = [
        ("issued", "chain", true),
        ("listed", "self_signed; cat $n.crt >> clients.ca", true),
        ("stranger", "self_signed", false),
        (
            "listed-purpose",
            "self_signed -addext extendedKeyUsage=serverAuth; cat $n.crt >> clients.ca",
            false,
        ),
        ("expired", "days=-1 chain", false),
        (
            "peer",
            "self_signed -addext basicConstraints=CA:FALSE -config /dev/null; cat $n.crt >> clients.ca",
            true,
        ),
        ("by-a-peer", "by=peer issue \"$(san)\"", false),
    ];
    files.make("site", "chain; cp root.crt clients.ca");
    for (name, script, _) in clients {
        files.make(name, script);
    }
    let mut gateway = gateway(vec![listener("site", &["site"])]);
    let validation =
        json!({"caCertificateRefs": [{"group": "", "kind": "Secret", "name": "clients"}]});
    gateway["spec"]["tls"] = json!({"frontend": {"default": {"validation": validation}}});
    let trusted = files.secret("clients", "Opaque", &[("ca.crt", "clients.ca")]);
    let (_up, address) = files.up(&[gateway, files.tls_secret("site"), trusted]);
    for (name, _, expected) in clients {
        let verify =
            "openssl verify -purpose sslclient -CAfile clients.ca -untrusted middle.crt $n.leaf";
        let request = format!(
            "curl -sk --noproxy '*' --cert $n.crt --key $n.key --connect-to ::{address} https://site.test/"
        );
        assert_eq!(
            [files.run(name, verify).0, files.run(name, &request).0],
            [expected; 2],
            "{name}"
        );
    }
}
