//! The part of a plan that no entry shows: the pool of a Gateway, its address, and the clients that
//! can reach it. [pure]

mod address;
mod clients;

use std::collections::BTreeMap;

use api::{GatewayKey, Kind, ObjectKey, PoolKey, PoolName, PortKey, Transport};
use api_admin::Scope;
use api_admin::plan::{LossEffect, LostRestriction, NotCompared, Plan, Requests};
use api_pool::{ServiceSettings, ServiceType};
use operator_index::Index;
use operator_objects::spec::GatewayAddress;
use operator_translate::{Translation, main_pool};
use serde_json::Value;

use self::address::AddressChange;
use self::clients::Widening;

/// How clients reach each Gateway of one state.
#[derive(Debug)]
pub struct Exposures {
    gateways: BTreeMap<GatewayKey, Exposure>,
    /// The Gateways whose class does not exist, with its name.
    missing_classes: BTreeMap<GatewayKey, String>,
    /// False without a cluster, where the settings of Services have no effect.
    has_services: bool,
}

/// How clients reach one Gateway. On a shared address, the settings are those of the front.
#[derive(Debug)]
struct Exposure {
    class: String,
    /// False if the class is a placeholder, so that `pool` is a guess.
    is_class_known: bool,
    is_in_main_pool: bool,
    pool: PoolKey,
    /// Whether the Gateway stays in an additional pool whose ShardPool is gone.
    is_pool_deleted: bool,
    front: Option<GatewayKey>,
    addresses: Vec<GatewayAddress>,
    /// False if the next three fields lack the part of the pool or that of the Gateway.
    are_settings_known: bool,
    service: ServiceSettings,
    /// The settings of its pool, without its own.
    pool_service: Option<ServiceSettings>,
    /// The annotations that the Gateway itself asks for.
    own_annotations: BTreeMap<String, String>,
    allowed_clients: Vec<Value>,
    first_port: Option<PortKey>,
}

impl Exposures {
    /// Reads a translated state. `is_assumed` tells whether an installation can have another version
    /// of an object than `index`. Cost: O(Gateways).
    pub fn of(
        index: &Index,
        translation: &Translation,
        is_assumed: &dyn Fn(&ObjectKey) -> bool,
    ) -> Self {
        let main_pool = main_pool(index, translation.settings());
        let gateways = translation.gateways().filter_map(|gateway| {
            let exposure = Exposure::of(gateway, index, translation, &main_pool, is_assumed)?;
            Some((gateway.clone(), exposure))
        });
        let missing_classes = index
            .gateways()
            .filter(|(_, gateway)| index.class(&gateway.class_name).is_none())
            .map(|(key, gateway)| (key.clone(), gateway.class_name.clone()));
        Self {
            gateways: gateways.collect(),
            missing_classes: missing_classes.collect(),
            has_services: translation.settings().pool.is_some(),
        }
    }

    /// Adds to a plan what changes from this state to `after`, for the Gateways in a scope.
    /// `is_served` tells whether the shards have a Gateway now, even though its class is refused.
    pub fn add_changes(
        &self,
        after: &Self,
        is_served: &dyn Fn(&GatewayKey) -> bool,
        scope: &Scope,
        plan: &mut Plan,
    ) {
        let unserved = after.missing_classes.iter().filter(|(gateway, _)| {
            scope.contains(&gateway.namespace)
                && (self.gateways.contains_key(*gateway) || is_served(gateway))
        });
        let mut notes: Vec<String> = unserved
            .map(|(gateway, class)| {
                format!(
                    "Gateway {gateway} is no longer served, because GatewayClass {class} does not exist; correct the name, or create the class"
                )
            })
            .collect();
        for (gateway, new) in &after.gateways {
            if !scope.contains(&gateway.namespace) {
                continue;
            }
            let Some(old) = self.gateways.get(gateway) else {
                plan.unknown.extend(is_served(gateway).then(|| NotCompared {
                    message: format!(
                        "Gateway {gateway} has stayed in its last pool, and gets pool {}; its address and its clients can change",
                        new.pool.name
                    ),
                    can_hide_loss: true,
                }));
                continue;
            };
            if new.is_pool_deleted && old.pool == new.pool {
                // It stays as it is served, and its status says so.
                continue;
            }
            let address = AddressChange::between(old, new);
            notes.extend(note(gateway, [old, new], &address, after.has_services));
            let widenings = clients::widenings(old, new);
            // An annotation or a class can make a load balancer internal, and another address can
            // be in another network.
            let can_be_published = widenings.is_empty()
                && (old.changes_pool(new)
                    || old.can_change_pool(new)
                    || old.is_pool_deleted
                    || old.addresses != new.addresses
                    || old.own_annotations != new.own_annotations
                    || old.gets_other_balancer(new))
                && address != AddressChange::Stays
                && !(new.are_settings_known && new.service_type() == ServiceType::ClusterIp);
            plan.unknown.extend(can_be_published.then(|| NotCompared {
                message: if new.is_class_known || old.class == new.class {
                    format!(
                        "Gateway {gateway}: other clients may reach its address in pool {}",
                        new.pool.name
                    )
                } else {
                    format!(
                        "Gateway {gateway}: GatewayClass {} is not in the manifests; other clients may reach its pool, and if it does not exist, the Gateway is no longer served",
                        new.class
                    )
                },
                can_hide_loss: true,
            }));
            let losses = widenings.into_iter();
            plan.lost_restrictions
                .extend(losses.filter_map(|widening| old.lost(gateway, widening, scope)));
        }
        plan.lost_restrictions.sort_by_key(|lost| lost.effect);
        // The exit code depends on these, so they must survive the cut.
        plan.unknown.sort_by_key(|unknown| !unknown.can_hide_loss);
        plan.omitted += cut(&mut plan.lost_restrictions) + cut(&mut plan.unknown) + cut(&mut notes);
        plan.notes.splice(..0, notes);
    }
}

impl Exposure {
    /// Returns `None` for a Gateway whose class is refused.
    fn of(
        key: &GatewayKey,
        index: &Index,
        translation: &Translation,
        main_pool: &PoolKey,
        is_assumed: &dyn Fn(&ObjectKey) -> bool,
    ) -> Option<Self> {
        let class = index.gateway(key)?.class_name.clone();
        let front = index.class(&class)?.front();
        let pool_name = translation.pool(key)?;
        let pool = match pool_name {
            PoolName::Main => main_pool.clone(),
            PoolName::Additional(name) => {
                PoolKey::new(translation.settings().platform_namespace(), name)
            }
        };
        let is_class_known = !is_assumed(&Kind::GatewayClass.object("", &class));
        let object = index.pool(&pool).filter(|_| is_class_known);
        let field = |name: &str| object.and_then(|pool| pool.spec.get(name)).cloned();
        let of_pool: Option<ServiceSettings> = match field("service") {
            Some(service) => serde_json::from_value(service).ok(),
            None => Some(ServiceSettings::default()),
        };
        let infrastructure = translation.infrastructure(front.as_ref().unwrap_or(key));
        let pool_service = of_pool.clone();
        let mut own_annotations = BTreeMap::new();
        if let Some(own) = infrastructure {
            let parameters = own.parameters.as_ref();
            let alone = parameters.and_then(|own| ServiceSettings::default().overridden(own).ok());
            own_annotations.extend(alone.unwrap_or_default().annotations);
            own_annotations.extend(own.annotations.clone());
        }
        let settings = of_pool.zip(infrastructure).and_then(|(of_pool, own)| {
            let mut settings = match &own.parameters {
                Some(parameters) => of_pool.overridden(parameters).ok()?,
                None => of_pool,
            };
            settings.annotations.extend(own.annotations.clone());
            Some(settings)
        });
        let is_in_main_pool = *pool_name == PoolName::Main;
        // Only the main pool of a folder has the defaults without a ShardPool.
        let has_defaults = is_in_main_pool && translation.settings().pool.is_none();
        Some(Self {
            are_settings_known: is_class_known
                && (object.is_some() || has_defaults)
                && settings.is_some()
                && !is_assumed(&Kind::ShardPool.object(&pool.namespace, &pool.name)),
            service: settings.unwrap_or_default(),
            pool_service,
            own_annotations,
            allowed_clients: field("allowedClients")
                .and_then(|peers| serde_json::from_value(peers).ok())
                .unwrap_or_default(),
            addresses: infrastructure
                .map(|own| own.addresses.clone())
                .unwrap_or_default(),
            first_port: translation.ports(key).first().copied(),
            is_in_main_pool,
            is_pool_deleted: !is_in_main_pool && index.pool(&pool).is_none(),
            class,
            is_class_known,
            pool,
            front,
        })
    }

    fn service_type(&self) -> ServiceType {
        self.service.service_type()
    }

    /// Whether it is certain that the Gateway gets another pool.
    fn changes_pool(&self, new: &Self) -> bool {
        let is_same = (self.is_in_main_pool && new.is_in_main_pool) || self.pool == new.pool;
        self.is_class_known && new.is_class_known && !is_same
    }

    /// Whether the pool asks for another kind of load balancer, which is like a move of all its Gateways.
    /// Edits of its annotations are routine, and get only a note.
    fn gets_other_balancer(&self, new: &Self) -> bool {
        let both = self.pool_service.as_ref().zip(new.pool_service.as_ref());
        self.are_settings_known
            && new.are_settings_known
            && both.is_some_and(|(old, new)| {
                old.service_type() != new.service_type()
                    || old.load_balancer_class != new.load_balancer_class
            })
    }

    /// Whether the Gateway gets another class, and the pool of one of the two is not known.
    fn can_change_pool(&self, new: &Self) -> bool {
        self.class != new.class && !(self.is_class_known && new.is_class_known)
    }

    /// Whether both have known settings, or lack the same ones.
    fn is_comparable(&self, new: &Self) -> bool {
        self.are_settings_known == new.are_settings_known
            && (self.are_settings_known || !(self.changes_pool(new) || self.can_change_pool(new)))
    }

    /// Returns `None` for a Gateway without a port, which no client has reached.
    fn lost(
        &self,
        gateway: &GatewayKey,
        widening: Widening,
        scope: &Scope,
    ) -> Option<LostRestriction> {
        let port = self.first_port?;
        let scheme = if port.transport == Transport::Udp {
            "udp"
        } else {
            "tcp"
        };
        let is_visible = scope.contains(&self.pool.namespace);
        let source = if is_visible {
            Kind::ShardPool.object(&self.pool.namespace, &self.pool.name)
        } else {
            Kind::ShardPool.object("", "")
        };
        let client = widening
            .client
            .filter(|_| is_visible && widening.effect != LossEffect::Changed);
        Some(LostRestriction {
            requests: Requests {
                gateway: (&Kind::Gateway.object(&gateway.namespace, &gateway.name)).into(),
                host: "*".into(),
                port: port.port,
                matches: String::new(),
                method: String::new(),
                url: format!("{scheme}://ADDRESS:{}", port.port),
                headers: Vec::new(),
            },
            restriction: widening.field.into(),
            source: (&source).into(),
            effect: widening.effect,
            client: client.map(|client| client.to_string()),
        })
    }
}

/// Returns `None` if neither the pool nor the address changes.
fn note(
    gateway: &GatewayKey,
    [old, new]: [&Exposure; 2],
    address: &AddressChange,
    has_services: bool,
) -> Option<String> {
    let pool = if old.changes_pool(new) {
        format!(
            " moves from pool {} to pool {};",
            old.pool.name, new.pool.name
        )
    } else if old.can_change_pool(new) {
        format!(" gets GatewayClass {}, so its pool can change;", new.class)
    } else if *address == AddressChange::Stays {
        return None;
    } else {
        ":".to_owned()
    };
    Some(format!(
        "Gateway {gateway}{pool} {}",
        address.text(has_services)
    ))
}

/// Returns the number of removed items.
fn cut<T>(items: &mut Vec<T>) -> usize {
    let omitted = items.len().saturating_sub(Plan::ITEMS_MAX);
    items.truncate(Plan::ITEMS_MAX);
    omitted
}
