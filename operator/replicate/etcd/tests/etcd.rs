//! Faults of etcd under running replicas, and wrong settings.

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, GetOptions, KeyValue, Permission};
use operator_consensus::{Log, ProposeError};
use operator_etcd::{Config, EtcdError};
use tokio::runtime::Runtime;

use crate::group::{Group, List, Store, wait_for};
use crate::server::Etcd;

fn content(etcd: &Etcd, runtime: &Runtime) -> (i64, Vec<KeyValue>) {
    let all = runtime.block_on(
        etcd.client(runtime)
            .get("/", Some(GetOptions::new().with_prefix())),
    );
    let mut all = all.unwrap();
    (all.header().unwrap().revision(), all.take_kvs())
}

/// Starts a replica, and commits an entry.
fn try_start(config: Config, runtime: &Runtime) -> Result<(), EtcdError> {
    let log = operator_etcd::start(config, runtime.handle().clone(), List::default(), drop)?;
    wait_for("a commit", || {
        runtime.block_on(log.propose("a secret".into())).ok()
    });
    log.shutdown();
    Ok(())
}

#[test]
fn running_replicas_follow_a_restore_of_etcd() {
    let Some(mut group) = Etcd::create().map(Group::start) else {
        return;
    };
    group.commit("a");
    group.store.copy_data(false);
    group.commit("lost");
    group.wait_until_all_have(&["a", "lost"]);
    // It sees the log only when that has the same length again.
    let absent = (group.leader() + 1) % 3;
    group.store.drop_responses(absent, true);
    group.store.copy_data(true);
    group.commit("b");
    group.store.drop_responses(absent, false);
    group.wait_until_all_have(&["a", "b"]);
}

#[test]
fn a_full_quota_refuses_entries_until_etcd_is_compacted() {
    let Some(etcd) = Etcd::new() else { return };
    let group = Group::start(etcd.run_with(&["--quota-backend-bytes=4000000"]));
    group.commit("a");
    let mut client = group.store.client(&group.runtime);
    while group
        .runtime
        .block_on(client.put("other", vec![0; 500_000], None))
        .is_ok()
    {}
    let refusal = wait_for("the refusal", || {
        group
            .propose(group.leader(), "b")
            .err()
            .filter(|error| matches!(error, ProposeError::DiskFull(_)))
    });
    assert!(
        refusal.to_string().contains("etcdctl alarm disarm"),
        "{refusal}"
    );
    let (revision, _) = content(&group.store, &group.runtime);
    group.runtime.block_on(async {
        client
            .compact(
                revision,
                Some(etcd_client::CompactionOptions::new().with_physical()),
            )
            .await
            .unwrap();
        client.defragment().await.unwrap();
        for alarm in client
            .alarm(AlarmAction::Get, AlarmType::Nospace, None)
            .await
            .unwrap()
            .alarms()
        {
            let mut options = AlarmOptions::new();
            options.with_member(alarm.member_id());
            client
                .alarm(AlarmAction::Deactivate, AlarmType::Nospace, Some(options))
                .await
                .unwrap();
        }
    });
    group.commit("b");
    group.wait_until_all_have(&["a", "b"]);
}

#[test]
fn values_are_sealed_and_another_owner_or_key_changes_nothing() {
    let (Some(etcd), runtime) = (Etcd::create(), Runtime::new().unwrap()) else {
        return;
    };
    try_start(etcd.config(0), &runtime).unwrap();
    let (revision, values) = content(&etcd, &runtime);
    assert!(
        values
            .iter()
            .all(|of| !String::from_utf8_lossy(of.value()).contains("secret"))
    );
    let other = Config {
        installation: "theirs".into(),
        ..etcd.config(0)
    };
    assert!(matches!(
        try_start(other, &runtime),
        Err(EtcdError::OtherInstallation { .. })
    ));
    etcd.write("key", "short");
    assert!(matches!(
        try_start(etcd.config(0), &runtime),
        Err(EtcdError::Credentials { .. })
    ));
    etcd.write("key", &"x".repeat(32));
    assert_eq!(
        try_start(etcd.config(0), &runtime),
        Err(EtcdError::Sealed("key-check".into()))
    );
    assert_eq!(content(&etcd, &runtime).0, revision);

    etcd.write("key", &"k".repeat(32));
    let entry = values
        .iter()
        .find(|of| of.key().starts_with(b"/test/log/"))
        .unwrap();
    let altered = [entry.value(), &[0]].concat();
    runtime
        .block_on(etcd.client(&runtime).put(entry.key(), altered, None))
        .unwrap();
    assert!(matches!(
        try_start(etcd.config(0), &runtime),
        Err(EtcdError::Sealed(_))
    ));
}

#[test]
fn a_user_needs_the_password_and_the_right_for_the_prefix() {
    let (Some(etcd), runtime) = (Etcd::create(), Runtime::new().unwrap()) else {
        return;
    };
    let mut client = etcd.client(&runtime);
    runtime.block_on(async {
        for name in ["root", "shardway"] {
            client.role_add(name).await.unwrap();
            client.user_add(name, "right", None).await.unwrap();
            client.user_grant_role(name, name).await.unwrap();
        }
        client
            .role_grant_permission("shardway", Permission::read_write("/test/").with_prefix())
            .await
            .unwrap();
        client.auth_enable().await.unwrap();
    });
    let is_refused = |config| matches!(try_start(config, &runtime), Err(EtcdError::Refused(_)));
    assert!(is_refused(etcd.config(0)));
    etcd.write("username", "shardway\n");
    etcd.write("password", "wrong\n");
    assert!(is_refused(etcd.config(0)));
    etcd.write("password", "right\n");
    let mut elsewhere = etcd.config(0);
    elsewhere.location.prefix = "/other/".into();
    assert!(is_refused(elsewhere));
    let log = operator_etcd::start(
        etcd.config(0),
        runtime.handle().clone(),
        List::default(),
        drop,
    )
    .unwrap();
    wait_for("a commit", || {
        runtime.block_on(log.propose("first".into())).ok()
    });

    // This ends the user's tokens, as their expiry does.
    runtime.block_on(async {
        let root = etcd_client::ConnectOptions::new().with_user("root", "right");
        let mut root = etcd_client::Client::connect([etcd.address.to_string()], Some(root))
            .await
            .unwrap();
        root.user_change_password("shardway", "right")
            .await
            .unwrap();
    });
    for _ in 0..100 {
        std::thread::sleep(std::time::Duration::from_millis(10));
        assert!(
            !log.problem()
                .is_some_and(|problem| problem.contains("token"))
        );
    }
    wait_for("a commit", || {
        runtime.block_on(log.propose("second".into())).ok()
    });
}

#[test]
fn both_sides_verify_certificates_and_a_dead_member_is_skipped() {
    let (Some(etcd), runtime) = (Etcd::new(), Runtime::new().unwrap()) else {
        return;
    };
    let [server, client, stranger] = ["server", "client", "stranger"].map(|name| {
        let mut params = rcgen::CertificateParams::new([etcd.address.ip().to_string()]).unwrap();
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, name);
        let key = rcgen::KeyPair::generate().unwrap();
        (params.self_signed(&key).unwrap().pem(), key.serialize_pem())
    });
    let flags = [
        ("cert-file", &server.0),
        ("key-file", &server.1),
        ("trusted-ca-file", &client.0),
    ];
    let [chain, key, trusted] =
        flags.map(|(flag, pem)| format!("--{flag}={}", etcd.write(flag, pem)));
    let etcd = etcd.run_with(&[&chain, &key, &trusted, "--client-cert-auth"]);
    for (authority, identity, works) in [
        (&server, &client, true),
        (&stranger, &client, false),
        (&server, &stranger, false),
    ] {
        for (name, pem) in [
            ("ca.crt", &authority.0),
            ("tls.crt", &identity.0),
            ("tls.key", &identity.1),
        ] {
            etcd.write(name, pem);
        }
        let mut config = etcd.config(1);
        config
            .location
            .endpoints
            .insert(0, format!("{}:1", etcd.address.ip()));
        if !works {
            config.start_timeout /= 10;
        }
        assert_eq!(try_start(config, &runtime).is_ok(), works);
    }
}
