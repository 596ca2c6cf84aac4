//! The last valid settings of each Service, since this replica leads. [pure]
//!
//! They repair a Service while the parameters of its Gateway are invalid. They also take back the
//! change of a Service whose move cannot go on, so a moving Gateway has them for both pools.

use std::collections::BTreeMap;

use api::{GatewayKey, PoolNumber};
use api_pool::ServiceType;
use operator_infrastructure::DesiredService;

/// At most two Services for each Gateway, without ports and shards.
#[derive(Debug, Default)]
pub(super) struct LastSettings(BTreeMap<GatewayKey, Vec<DesiredService>>);

impl LastSettings {
    /// Returns `requested`, or else the last settings in the pool of `kept`, or else `kept`.
    /// `serving_pool` is the pool that a moving Gateway can return to.
    pub(super) fn choose(
        &mut self,
        requested: Option<DesiredService>,
        kept: DesiredService,
        serving_pool: Option<PoolNumber>,
    ) -> DesiredService {
        let known = self.0.entry(kept.gateway.clone()).or_default();
        known.retain(|last| {
            last.uid == kept.uid && (last.pool == kept.pool || Some(last.pool) == serving_pool)
        });
        if let Some(requested) = requested {
            known.retain(|last| last.pool != requested.pool);
            known.reserve_exact(1);
            known.push(requested.clone());
            return requested;
        }
        let Some(last) = known.iter_mut().find(|last| last.pool == kept.pool) else {
            return kept;
        };
        // Narrower ranges of a pool make wider parameters invalid, and must still apply.
        if !kept.settings.load_balancer_source_ranges.is_empty()
            && last.settings.service_type() != ServiceType::ClusterIp
        {
            last.settings.confine_to(&kept.settings);
        }
        DesiredService {
            class: kept.class,
            stale_wait: kept.stale_wait,
            ..last.clone()
        }
    }

    /// Whether settings are known for the Gateway and the pool of `kept`.
    pub(super) fn has(&self, kept: &DesiredService) -> bool {
        let mut known = self.0.get(&kept.gateway).into_iter().flatten();
        known.any(|last| last.uid == kept.uid && last.pool == kept.pool)
    }

    pub(super) fn remove(&mut self, gateway: &GatewayKey) {
        self.0.remove(gateway);
    }
}

#[cfg(test)]
mod tests {
    use api_pool::ServiceSettings;

    use super::*;

    fn kept(pool: u32, range: &str) -> DesiredService {
        DesiredService {
            gateway: GatewayKey::new("team", "web"),
            uid: "uid".into(),
            class: "shardway".into(),
            ports: BTreeMap::new(),
            shards: Vec::new(),
            leaving: Vec::new(),
            unconfirmed: Vec::new(),
            withdrawn: Vec::new(),
            labels: BTreeMap::new(),
            annotations: BTreeMap::new(),
            addresses: Vec::new(),
            pool: PoolNumber(pool),
            settings: ServiceSettings {
                load_balancer_source_ranges: vec![range.into()],
                ..ServiceSettings::default()
            },
            keeps_settings: true,
            stale_wait: None,
        }
    }

    fn valid(pool: u32, range: &str) -> DesiredService {
        DesiredService {
            keeps_settings: false,
            ..kept(pool, range)
        }
    }

    #[test]
    fn invalid_parameters_leave_the_last_settings_within_the_ranges_of_the_pool() {
        let (wide, narrow) = ("10.0.0.0/8", "10.1.0.0/16");
        let mut last = LastSettings::default();
        assert!(last.choose(None, kept(0, wide), None).keeps_settings);
        last.choose(Some(valid(0, wide)), kept(0, wide), None);
        for range in [wide, narrow] {
            let chosen = last.choose(None, kept(0, range), None);
            assert!(!chosen.keeps_settings);
            assert_eq!(chosen.settings.load_balancer_source_ranges, [range]);
        }
        let recreated = DesiredService {
            uid: "other".into(),
            ..kept(0, wide)
        };
        assert!(last.choose(None, recreated, None).keeps_settings);
    }

    #[test]
    fn a_service_gets_the_settings_of_its_old_pool_back_until_the_move_has_ended() {
        let (internal, public) = (kept(1, "10.0.0.0/8"), kept(0, "0.0.0.0/0"));
        for (serving_pool, returns) in [(Some(PoolNumber(1)), true), (None, false)] {
            let mut last = LastSettings::default();
            last.choose(Some(valid(1, "10.1.0.0/16")), internal.clone(), None);
            last.choose(Some(valid(0, "0.0.0.0/0")), public.clone(), serving_pool);
            assert_eq!(last.has(&internal), returns);
            let chosen = last.choose(None, internal.clone(), None);
            assert_eq!(chosen.keeps_settings, !returns);
            let ranges = chosen.settings.load_balancer_source_ranges;
            assert_eq!(ranges == ["10.1.0.0/16"], returns);
        }
    }
}
