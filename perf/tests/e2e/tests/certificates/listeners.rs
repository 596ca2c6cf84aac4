//! The certificates that listeners serve.

use perf_e2e::wait_for;
use serde_json::json;

use super::{Files, gateway, listener, manifest, object, problem, status};

const SERVED: &str = "";

/// The name, the script, whether `openssl s_server` serves the files, and the cause in the message if Shardway does not.
#[rustfmt::skip]
const CASES: &[(&str, &str, bool, &str)] = &[
    ("plain", "chain", true, SERVED),
    ("version-1", "version_1; cat middle.crt >> $n.crt", true, SERVED),
    ("policies", "chain certificatePolicies=critical,1.2.3.4", true, SERVED),
    ("unknown-critical", "chain 1.2.3.4=critical,ASN1:NULL", true, SERVED),
    ("authority", "chain basicConstraints=critical,CA:TRUE", true, SERVED),
    ("expired", "days=-1 chain", true, SERVED),
    ("sha-1", "flags=-sha1 chain", true, SERVED),
    ("rsa", "key RSA; chain", true, SERVED),
    ("pkcs-1", "cp rsa.key $n.key; chain; change key openssl rsa -traditional", true, SERVED),
    ("wrong-label", "cp rsa.key $n.key; chain; change key sed 's/PRIVATE KEY/RSA &/'", true, SERVED),
    ("three-primes", "key RSA rsa_keygen_primes:3; chain", true, "more than two primes"),
    ("exponent-3", "key RSA rsa_keygen_pubexp:3; chain", true, SERVED),
    ("p-384", "openssl ecparam -name secp384r1 -genkey -out $n.key; chain", true, SERVED),
    ("p-521", "key EC ec_paramgen_curve:P-521; chain", true, SERVED),
    ("no-public-key", "chain; change key openssl ec -no_public", true, SERVED),
    ("ed25519", "key ED25519; chain", true, SERVED),
    ("one-file", "chain; cat $n.key >> $n.crt; cp $n.crt $n.key", true, SERVED),
    ("with-text", "chain; change crt openssl x509 -text; cat middle.crt >> $n.crt", true, SERVED),
    ("trusted", "chain; change crt openssl x509 -addtrust serverAuth; cat middle.crt >> $n.crt", true, SERVED),
    ("crlf", r"chain; change crt sed 's/$/\r/'; change key sed 's/$/\r/'", true, SERVED),
    ("bom", r"chain; for f in crt key; do change $f sed '1s/^/\xef\xbb\xbf/'; done", true, SERVED),
    ("joined", "chain; { printf %s \"$(cat $n.leaf)\"; cat middle.crt; } > $n.crt", false, SERVED),
    ("one-line", r"chain; change crt tr '\n' ' '", false, SERVED),
    ("rsa-1024", "key RSA rsa_keygen_bits:1024; chain", true, "an RSA key of 1024 bits"),
    ("rsa-pss", "key RSA-PSS; chain", true, "an RSA-PSS key"),
    ("ed448", "key ED448; chain", true, "an Ed448 key"),
    ("secp256k1", "key EC ec_paramgen_curve:secp256k1; chain", true, "the curve secp256k1"),
    ("explicit", "key EC ec_paramgen_curve:P-256 ec_param_enc:explicit; chain", true, "explicit curve parameters"),
    ("compressed", "key EC ec_paramgen_curve:P-256; change key openssl ec -conv_form compressed; chain", true, "a compressed point"),
    ("der", "chain; change crt openssl x509 -outform DER", true, "convert it from DER"),
    ("leaf-last", "chain; cat middle.crt $n.leaf > $n.crt", false, "belongs to certificate 2 of tls.crt"),
    ("other-key", "chain; cp plain.key $n.key", false, "does not belong to the first certificate"),
    ("encrypted", "chain; change key openssl pkey -aes128 -passout pass:secret", false, "it is encrypted"),
    ("encrypted-sec1", "chain; change key openssl ec -aes128 -passout pass:secret", false, "it is encrypted"),
    ("request", "request > $n.crt", false, "but a block CERTIFICATE REQUEST"),
    ("twice", "chain; change crt openssl base64", false, "base64 once too often"),
    ("pkcs-7", "chain; change crt openssl crl2pkcs7 -nocrl -certfile $n.crt", false, "PKCS #7"),
];

#[test]
fn a_listener_serves_what_openssl_serves_or_names_the_cause() {
    let Some(files) = Files::new() else { return };
    let mut objects = vec![gateway(
        CASES
            .iter()
            .map(|(name, ..)| listener(name, &[name]))
            .collect(),
    )];
    for (name, script, ..) in CASES {
        files.make(name, script);
        objects.push(files.tls_secret(name));
    }
    let (up, address) = files.up(&objects);
    let (status, mut wrong) = (status(&up), Vec::new());
    for (name, _, openssl_serves, cause) in CASES {
        let served = files.handshake(&address, &format!("-servername {name}.test -auth_level 1"));
        // What a client says about the intact chain.
        let (is_valid, _) = files.run(
            name,
            "openssl verify -auth_level 1 -CAfile root.crt -untrusted middle.crt $n.leaf",
        );
        let expected = (*cause == SERVED).then(|| ((*name).to_owned(), is_valid));
        let problem = problem(&status, name).unwrap_or_default();
        let by_openssl = files.server(name).is_some();
        if served != expected || !problem.contains(cause) || by_openssl != *openssl_serves {
            wrong.push(format!("{name}: {served:?}, expected {expected:?}; openssl serves it: {by_openssl}; {problem}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn a_broken_renewal_does_not_replace_the_certificate() {
    let Some(files) = Files::new() else { return };
    files.make("first", "chain");
    let (up, address) = files.up(&[
        gateway(vec![listener("site", &["site"])]),
        renewal(&files, "first"),
    ]);
    let served = || files.handshake(&address, "-servername site.test");
    let renew = |name| {
        let text = manifest(&[renewal(&files, name)]);
        up.edit("objects.yaml", |old| {
            old[..old.rfind("---\n{").unwrap()].to_owned() + &text
        });
    };
    for (name, script, cause) in [
        (
            "cut",
            "chain; change crt head -n -2",
            "block 2 has no line END CERTIFICATE",
        ),
        (
            "short",
            "chain; change crt sed \"$(($(wc -l < $n.leaf) + 4))d\"",
            "certificate 2 is damaged",
        ),
        (
            "marker",
            "chain; change crt sed '2,$s/^-----BEGIN/----BEGIN/'",
            "the BEGIN line of block 2",
        ),
        ("key", "chain; cp first.key $n.key", "does not belong"),
    ] {
        files.make(name, script);
        renew(name);
        wait_for(cause, || {
            problem(&status(&up), "site").filter(|text| text.contains(cause))
        });
        assert_eq!(served(), Some(("first".into(), true)), "{name}");
    }
    files.make("second", "version_1; cat middle.crt >> $n.crt");
    renew("second");
    wait_for("the renewal", || {
        served().filter(|of| *of == ("second".into(), true))
    });
}

/// The files of a case as the Secret `site`.
fn renewal(files: &Files, name: &str) -> serde_json::Value {
    let mut secret = files.tls_secret(name);
    secret["metadata"]["name"] = "site".into();
    secret
}

/// A listener, its Secrets, and the flags of clients, each with the certificate that it gets.
type Choice<'a> = (&'a str, &'a [&'a str], &'a [(&'a str, &'a str)]);

#[test]
fn a_client_gets_the_best_certificate_for_its_name_and_algorithms() {
    let Some(files) = Files::new() else { return };
    let any = "\"$(san '*.shop.test')\"";
    let certificates = [
        ("rsa", format!("key RSA; issue {any}")),
        ("ecdsa", format!("issue {any}")),
        (
            "p-384",
            format!("key EC ec_paramgen_curve:P-384; issue {any}"),
        ),
        ("ed25519", format!("key ED25519; issue {any}")),
        ("expired", "days=-1 issue \"$(san dates.shop.test)\"".into()),
        ("exact", "issue \"$(san names.shop.test)\"".into()),
        (
            "common",
            "cn=old.shop.test issue keyUsage=digitalSignature".into(),
        ),
    ];
    let (only_rsa, only_ecdsa) = (
        "-cipher ECDHE-RSA-AES128-GCM-SHA256",
        "-cipher ECDHE-ECDSA-AES128-GCM-SHA256",
    );
    let cases: &[Choice<'_>] = &[
        (
            "one",
            &["ecdsa", "rsa", "ed25519"],
            &[
                ("", "ecdsa"),
                (&format!("-tls1_2 {only_rsa}"), "rsa"),
                ("-tls1_3 -sigalgs rsa_pss_rsae_sha256", "rsa"),
                ("-sigalgs ed25519", "ed25519"),
                // In TLS 1.3, the cipher suite says nothing about the key.
                (only_rsa, "ecdsa"),
            ],
        ),
        (
            "two",
            &["rsa", "p-384", "ecdsa"],
            &[
                ("", "rsa"),
                (&format!("-tls1_2 {only_ecdsa}"), "p-384"),
                (&format!("-tls1_2 {only_ecdsa} -groups P-256"), "ecdsa"),
                (
                    "-tls1_3 -sigalgs rsa_pkcs1_sha256:ecdsa_secp256r1_sha256",
                    "ecdsa",
                ),
            ],
        ),
        ("legacy", &["ecdsa", "rsa"], &[(only_rsa, "rsa")]),
        (
            "dates",
            &["expired", "exact", "rsa"],
            &[("", "rsa"), ("-sigalgs ecdsa_secp256r1_sha256", "expired")],
        ),
        (
            "names",
            &["rsa", "exact"],
            &[("", "exact"), ("-sigalgs rsa_pss_rsae_sha256", "rsa")],
        ),
        ("old", &["exact", "common"], &[("", "common")]),
        ("uncovered", &["expired", "exact"], &[("", "exact")]),
    ];
    let listeners = cases.iter().map(|(name, secrets, _)| {
        let mut listener = listener(name, secrets);
        listener["hostname"] = format!("{name}.shop.test").into();
        listener
    });
    let target = json!({"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "edge", "sectionName": "legacy"});
    let mut policy = object(
        "ClientPolicy",
        "legacy",
        json!({"targetRefs": [target], "tls": {"maxVersion": "1.2"}}),
    );
    policy["apiVersion"] = "shardway.dev/v1alpha1".into();
    let mut objects = vec![gateway(listeners.collect()), policy];
    for (name, script) in &certificates {
        files.make(name, script);
        objects.push(files.tls_secret(name));
    }
    let (_up, address) = files.up(&objects);
    for (name, _, clients) in cases {
        for (flags, expected) in *clients {
            let served =
                files.handshake(&address, &format!("-servername {name}.shop.test {flags}"));
            assert_eq!(
                served.map(|(name, _)| name).as_deref(),
                Some(*expected),
                "{name} {flags}"
            );
        }
    }
}

#[test]
fn a_listener_without_its_secret_keeps_its_host_from_a_wildcard() {
    let Some(files) = Files::new() else { return };
    files.make("wide", "chain");
    files.make("broken", "chain; cp wide.key $n.key");
    let http = |name: &str, protocol: &str| json!({"name": format!("http-{name}"), "port": 8080, "protocol": protocol, "hostname": format!("{name}.test")});
    let mut listeners = vec![
        listener("wide", &["wide"]),
        http("wide", "HTTP"),
        listener("staff", &["broken"]),
        http("staff", "Http"),
    ];
    (listeners[0]["hostname"], listeners[1]["hostname"]) = ("*.test".into(), "*.test".into());
    let redirect = json!({"filters": [{"type": "RequestRedirect", "requestRedirect": {"hostname": "blog.test"}}]});
    let route = object(
        "HTTPRoute",
        "all",
        json!({"parentRefs": [{"name": "edge"}], "rules": [redirect]}),
    );
    let (up, address) = files.up(&[
        gateway(listeners),
        route,
        files.tls_secret("wide"),
        files.tls_secret("broken"),
    ]);
    let (_, http_port, _) = up.binding("default", "edge", 8080);
    let http_address = format!("{}:{http_port}", address.split(':').next().unwrap());
    let status = |address: &str, arguments: &str| {
        up.shell(&format!("curl -sk --noproxy '*' -o /dev/null -w '%{{http_code}}' --connect-to ::{address} {arguments} || true"))
    };
    for (address, arguments, expected) in [
        (&address, "https://news.test/", "302"),
        (&address, "https://staff.test/", "000"),
        (&address, "https://news.test/ -H 'Host: staff.test'", "421"),
        (&http_address, "http://news.test/", "302"),
        (&http_address, "http://staff.test/", "503"),
    ] {
        assert_eq!(status(address, arguments).trim(), expected, "{arguments}");
    }
    for (url, expected) in [
        ("https://staff.test:8443/", "its listener cannot be served"),
        ("http://staff.test:8080/", "503"),
    ] {
        let text = up.shardway(&["explain", url]).unwrap_or_else(|error| error);
        assert!(text.contains(expected), "{text}");
    }
}
