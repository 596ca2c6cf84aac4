//! What the merged policies of a listener derive from the properties of their steps.

use std::net::IpAddr;

use api::{Kind, ListenerKey, Timestamp};
use api_snapshot::config::{
    AddressRange, ApiKeyAuth, Authorization, AuthorizationRule, BasicAuth, ClientAddresses,
    CredentialPlace, LimitKey, Merging, PathMatch, PolicyField, PolicySpec, PolicyTarget,
    RateLimit,
};
use api_snapshot::policy_facts::{DataContent, PolicyDataKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use super::fixture::{self, Entries};
use crate::Policies;
use crate::step::Step;

type Merged = Policies<api::BackendKey>;

/// Merges one policy on a Gateway, and passes the result to `check`.
fn merge<T>(fields: Vec<PolicyField>, needs_only_one: bool, check: impl FnOnce(&Merged) -> T) -> T {
    let spec = PolicySpec {
        target: PolicyTarget::Gateway,
        created_at: Timestamp(0),
        fields,
        merging: Merging {
            needs_only_one,
            ..Merging::default()
        },
    };
    let key = GatewayEntryKey::Policy(Kind::SecurityPolicy.object("ns", "p"), 0);
    let entries = Entries::from([
        fixture::listener("l", 80, None),
        (key, GatewayEntry::Policy(spec)),
    ]);
    check(
        fixture::build(&entries)
            .policies(&ListenerKey::from("l"), None)
            .unwrap(),
    )
}

/// The name of each rate limit, and that of the field of each other step.
fn names<'p>(policies: &'p Merged, steps: &'p [Step<api::BackendKey>]) -> Vec<&'p str> {
    let name = |step: &'p Step<_>| {
        if let Step::RateLimit(limit) = step {
            return limit.name.as_str();
        }
        let mut fields = policies.fields.iter();
        fields
            .find(|field| field.is_source_of(step))
            .map_or("no field", |field| field.name)
    };
    steps.iter().map(Step::without_group).map(name).collect()
}

fn data(content: DataContent) -> PolicyDataKey {
    PolicyDataKey {
        object: Kind::Secret.object("ns", "s"),
        content,
    }
}

fn password() -> PolicyField {
    PolicyField::BasicAuth(BasicAuth {
        users: data(DataContent::Passwords),
        realm: "r".into(),
        user_header: Some("x-user".into()),
    })
}

fn api_key() -> PolicyField {
    PolicyField::ApiKey(ApiKeyAuth {
        keys: data(DataContent::ApiKeys),
        from: vec![CredentialPlace::Query("key".into())],
        user_header: Some("x-client".into()),
    })
}

fn allows(address: IpAddr) -> PolicyField {
    let range = AddressRange {
        address,
        prefix_bits: 32,
    };
    PolicyField::ClientAddresses(ClientAddresses {
        allow: vec![range],
        deny: Vec::new(),
    })
}

fn authorization(rule: AuthorizationRule) -> PolicyField {
    PolicyField::Authorization(Authorization {
        rules: vec![rule],
        allows_others: true,
    })
}

fn limit(name: &str, by: Vec<LimitKey>) -> RateLimit {
    RateLimit {
        name: name.into(),
        count: 1,
        interval_ms: 1,
        burst: 1,
        by,
        except: Vec::new(),
        only_observes: false,
    }
}

#[test]
fn steps_run_in_the_order_of_their_stages() {
    let fields = vec![
        PolicyField::BodyLimit(1),
        PolicyField::RateLimits(vec![
            limit("for all", vec![LimitKey::Route]),
            limit("by user", vec![LimitKey::ClientIp, LimitKey::User]),
            limit("by client", vec![LimitKey::Route, LimitKey::ClientIp]),
        ]),
        authorization(AuthorizationRule::default()),
        password(),
        api_key(),
        PolicyField::Csrf(Vec::new()),
        allows([10, 0, 0, 1].into()),
    ];
    merge(fields, false, |policies| {
        let early = ["no field", "clientIPs", "csrf", "by client"];
        let late = [
            "apiKey",
            "basicAuth",
            "authorization",
            "by user",
            "for all",
            "requestBody",
        ];
        assert_eq!(names(policies, policies.before_authentication()), early);
        assert_eq!(names(policies, &policies.steps[early.len()..]), late);
    });
}

#[test]
fn the_first_step_removes_the_identity_headers_of_a_client() {
    merge(vec![password(), api_key()], false, |policies| {
        assert!(policies.has_identity_headers);
        assert!(
            matches!(&policies.steps[0], Step::RemoveHeaders(names) if **names == ["x-client", "x-user"])
        );
    });
}

#[test]
fn satisfy_any_groups_only_the_fields_that_can_admit() {
    for (needs_only_one, expected) in [(true, &["basicAuth", "clientIPs"][..]), (false, &[])] {
        let fields = vec![
            allows([10, 0, 0, 1].into()),
            PolicyField::Csrf(Vec::new()),
            password(),
            authorization(AuthorizationRule::default()),
        ];
        merge(fields, needs_only_one, |policies| {
            let fields = policies.fields.iter();
            let grouped = fields.filter(|field| policies.alternatives_of(field).is_some());
            assert_eq!(
                grouped.map(|field| field.name).collect::<Vec<_>>(),
                expected
            );
        });
    }
}

#[test]
fn policies_know_whether_they_decide_by_the_path_or_by_claims() {
    let by_path = AuthorizationRule {
        paths: vec![PathMatch::Prefix("/admin".into())],
        ..AuthorizationRule::default()
    };
    let by_claim = AuthorizationRule {
        claims: vec![("group".into(), vec!["guests".into()])],
        ..AuthorizationRule::default()
    };
    let counts_by = |key| PolicyField::RateLimits(vec![limit("l", vec![key])]);
    for (field, depends_on_path, uses_claims) in [
        (password(), false, false),
        (authorization(by_path), true, false),
        (authorization(by_claim), false, true),
        (counts_by(LimitKey::User), false, false),
        (counts_by(LimitKey::Claim("plan".into())), false, true),
    ] {
        merge(vec![field.clone()], false, |policies| {
            assert_eq!(policies.depends_on_path, depends_on_path, "{field}");
            assert_eq!(
                !policies.claim_namespaces.is_empty(),
                uses_claims,
                "{field}"
            );
            assert_eq!(!policies.denials.is_empty(), uses_claims, "{field}");
        });
    }
}

#[test]
fn only_addresses_and_a_failed_policy_refuse_a_connection() {
    let client = IpAddr::from([10, 0, 0, 1]);
    let admits = |fields| merge(fields, false, |policies| policies.admits_connection(client));
    assert!(admits(vec![allows(client), password()]));
    assert!(!admits(vec![allows([10, 0, 0, 2].into())]));
    assert!(!admits(vec![allows(client), PolicyField::Failed]));
}
