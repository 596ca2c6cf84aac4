//! The addresses of Ingresses: the shared one, and one for each class that has its own.

use api::ObjectKey;
use api_snapshot::Level;
use operator_index::Index;
use operator_index::host_names::gateway_name_in;

use super::controller_config::ControllerConfig;
use super::settings::{AddressNumber, Settings};
use crate::Options;

/// What applies to the Ingresses on one address.
#[derive(Debug, Default)]
pub(super) struct Address {
    /// The IngressClass; `None` for the shared address.
    pub(super) class: Option<String>,
    pub(super) settings: Settings,
    pub(super) config: ControllerConfig,
}

#[derive(Debug, Default)]
pub(super) struct Addresses {
    shared: Address,
    /// In the order of [`Settings::classes`].
    separate: Vec<Address>,
}

impl Address {
    fn new(class: Option<String>, settings: Settings) -> Self {
        Self {
            class,
            config: ControllerConfig::new(&settings),
            settings,
        }
    }

    pub(super) fn options(&self, level: Level) -> Options {
        self.settings.options(self.class.as_deref(), level)
    }

    pub(super) fn gateway_name(&self, host: &str) -> String {
        gateway_name_in(self.class.as_deref(), host)
    }

    /// Whether an object is its ConfigMap of ingress-nginx, or has the headers of that.
    pub(super) fn is_config(&self, key: &ObjectKey) -> bool {
        self.config.key(&self.settings) == Some(key)
            || self.config.header_maps().any(|map| map == key)
    }

    fn copy(&self) -> Self {
        Self {
            class: self.class.clone(),
            settings: self.settings.clone(),
            config: self.config.copy(&self.settings),
        }
    }
}

impl Addresses {
    pub(super) fn new(settings: Settings) -> Self {
        let classes = settings.classes.iter();
        let separate =
            classes.map(|class| Address::new(Some(class.name.clone()), settings.of_class(class)));
        Self {
            separate: separate.collect(),
            shared: Address::new(None, settings),
        }
    }

    /// The settings of the installation.
    pub(super) fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    pub(super) fn of(&self, class: AddressNumber) -> &Address {
        class.map_or(&self.shared, |number| &self.separate[usize::from(number)])
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Address> {
        std::iter::once(&self.shared).chain(&self.separate)
    }

    /// Takes note of a changed ConfigMap. Returns the addresses whose configuration has changed.
    pub(super) fn update(&mut self, index: &Index, changed: &ObjectKey) -> Vec<AddressNumber> {
        let numbers = std::iter::once(None).chain((0..=u8::MAX).map(Some));
        let all = numbers.zip(self.iter_mut());
        all.filter_map(|(number, address)| {
            let has_changed = address.config.update(&address.settings, index, changed);
            has_changed.then_some(number)
        })
        .collect()
    }

    /// Whether the ConfigMaps have named other ones since the last call.
    pub(super) fn take_new_names(&mut self) -> bool {
        let mut has_new_names = false;
        for address in self.iter_mut() {
            has_new_names |= std::mem::take(&mut address.config.has_new_names);
        }
        has_new_names
    }

    /// The same addresses and configurations, for another index.
    pub(super) fn copy(&self) -> Self {
        Self {
            shared: self.shared.copy(),
            separate: self.separate.iter().map(Address::copy).collect(),
        }
    }

    fn iter_mut(&mut self) -> impl Iterator<Item = &mut Address> {
        std::iter::once(&mut self.shared).chain(&mut self.separate)
    }
}
