//! Translates a GatewayClass. It only has a status, and only if it names this controller.

use api::condition::{Reason, types};
use api::kind::Presence;
use api::{Kind, PoolName};
use operator_index::Index;

use crate::Settings;
use crate::feature::{EXTERNAL_AUTH_RELEASE, release_of, supported};
use crate::pool::{is_ours, pool_of_class};
use crate::status::{ClassStatus, Condition, class_object};

/// Status of a GatewayClass; `None` if it does not exist or names another controller.
///
/// A rejected class without a valid version has a status too, because its controller is unknown.
pub(crate) fn translate_class(
    view: &Index,
    name: &str,
    settings: &Settings,
) -> Option<ClassStatus> {
    let rejected = view.rejected(&class_object(name));
    let accepted = match (view.class(name), rejected) {
        (Some(class), _) if !is_ours(class, settings) => return None,
        (None, None) => return None,
        (_, Some(rejected)) => Condition::no(
            types::ACCEPTED,
            Reason::Invalid,
            rejected.message(),
            rejected.generation,
        ),
        (Some(class), None) => match pool_of_class(view, class, settings) {
            Err(problem) => Condition::no(
                types::ACCEPTED,
                problem.reason,
                problem.to_string(),
                class.meta.generation,
            ),
            Ok(pool) => Condition::yes(
                types::ACCEPTED,
                Reason::Accepted,
                match (pool, &settings.pool) {
                    (PoolName::Additional(name), _) => {
                        let namespace = settings.platform_namespace();
                        format!("served by Shardway, ShardPool {namespace}/{name}")
                    }
                    (PoolName::Main, Some(pool)) => format!("served by Shardway, ShardPool {pool}"),
                    (PoolName::Main, None) => "served by Shardway".to_owned(),
                },
                class.meta.generation,
            ),
        },
    };
    let version = supported_version(view, accepted.observed_generation);
    Some(ClassStatus {
        conditions: vec![accepted, version],
        supported_features: supported(view, settings),
    })
}

/// Minor versions of Gateway API v1 whose CRDs are tested.
const TESTED_VERSIONS: std::ops::RangeInclusive<u32> = 6..=7;

/// Whether Shardway is tested with this version of the Gateway API, such as `v1.6.3`.
pub fn is_tested_version(version: &str) -> bool {
    release_of(version).is_some_and(|(minor, _)| TESTED_VERSIONS.contains(&minor))
}

/// Whether the installed CRDs have a tested version. With other versions, the fields that they have in common are served.
///
/// Source: gateway-api v1 `GatewayClassConditionStatusSupportedVersion`.
fn supported_version(view: &Index, generation: i64) -> Condition {
    let yes = |text: String| {
        Condition::yes(
            types::SUPPORTED_VERSION,
            Reason::SupportedVersion,
            text,
            generation,
        )
    };
    if view.crds().next().is_none() {
        return yes("objects are validated by the schemas of Gateway API v1.7.1".to_owned());
    }
    let (mut versions, mut untested) = (Vec::new(), Vec::new());
    for crd in view.crds() {
        let version = crd.bundle_version.as_deref().unwrap_or("none");
        let channel = crd.channel.as_deref().unwrap_or("no channel");
        let text = format!("{version} ({channel})");
        if !is_tested_version(version) {
            untested.push(format!("{} {text}", crd.kind));
        } else if !versions.contains(&text) {
            versions.push(text);
        }
    }
    let missing: Vec<&str> = Kind::ALL
        .iter()
        .filter(|kind| kind.info().presence == Presence::Required && view.crd(**kind).is_none())
        .map(|kind| kind.name())
        .collect();
    let missing = match missing.as_slice() {
        [] => String::new(),
        kinds => format!("; not installed: {}", kinds.join(", ")),
    };
    if untested.is_empty() {
        // The standard channel has no ExternalAuth, and v1.6 has no such release.
        let lacks_security_release = view.crds().any(|crd| {
            let release = crd.bundle_version.as_deref().and_then(release_of);
            crd.channel.as_deref() == Some("experimental")
                && (Some((EXTERNAL_AUTH_RELEASE.0, 0))..Some(EXTERNAL_AUTH_RELEASE))
                    .contains(&release)
        });
        let update = if lacks_security_release {
            "; install v1.7.1, which is a security release"
        } else {
            ""
        };
        return yes(format!(
            "the installed CRDs have version {}{missing}{update}",
            versions.join(", ")
        ));
    }
    Condition::no(
        types::SUPPORTED_VERSION,
        Reason::UnsupportedVersion,
        format!(
            "some CRDs have versions that are not tested: {}; install Gateway API v1.{} or v1.{}. Fields that these versions have in common are served{missing}",
            untested.join(", "),
            TESTED_VERSIONS.start(),
            TESTED_VERSIONS.end(),
        ),
        generation,
    )
}

impl ClassStatus {
    /// The status of a class whose translation panicked.
    pub(crate) fn quarantined(view: &Index, name: &str, message: String) -> Self {
        let generation = view.class(name).map_or(0, |class| class.meta.generation);
        let accepted = Condition::no(types::ACCEPTED, Reason::Quarantined, message, generation);
        Self {
            conditions: vec![accepted],
            supported_features: Vec::new(),
        }
    }
}
