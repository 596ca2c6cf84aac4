//! Follows the ConfigMap of ingress-nginx.
//!
//! It can contain restrictions for all hosts, and `helm uninstall` deletes it. So the defaults never replace a named ConfigMap: its last
//! version stays, and without one, no host is converted.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::ingress::IGNORE_ANNOTATION;
use operator_index::Index;
use serde_json::json;

use super::settings::Settings;
use crate::config::{CONTROLLER_LABEL, Config, is_config_of_controller};
use crate::finding::Findings;
use crate::objects::document;

#[derive(Debug, Default)]
pub(super) struct ControllerConfig {
    pub(super) current: Option<Config>,
    pub(super) findings: Findings,
    data: BTreeMap<String, String>,
    /// With [`Settings::is_local`]: the ConfigMaps that look like that of ingress-nginx. The first one applies.
    candidates: BTreeSet<ObjectKey>,
}

impl ControllerConfig {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            current: settings
                .config_map
                .is_none()
                .then(|| Config::read(None, &mut Findings::new())),
            ..Self::default()
        }
    }

    /// Takes note of a changed ConfigMap. Returns whether the configuration has changed.
    pub(super) fn update(
        &mut self,
        settings: &Settings,
        index: &Index,
        changed: &ObjectKey,
    ) -> bool {
        self.candidates.remove(changed);
        if let Some(map) = index.config_map(changed).filter(|_| settings.is_local)
            && is_config_of_controller(
                &changed.name,
                map.meta.labels.get(CONTROLLER_LABEL.0).map(String::as_str),
            )
        {
            self.candidates.insert(changed.clone());
        }
        let key = self.key(settings);
        let data = match key.map(|key| index.config_map(key)) {
            Some(Some(map)) => map.data.clone(),
            Some(None) => return false,
            None => BTreeMap::new(),
        };
        if self.current.is_some() && self.data == data {
            return false;
        }
        let key = key.cloned();
        self.data = data;
        self.read(key.as_ref());
        true
    }

    /// The same configuration, without its findings.
    pub(super) fn copy(&self, settings: &Settings) -> Self {
        let mut copy = Self {
            data: self.data.clone(),
            candidates: self.candidates.clone(),
            ..Self::default()
        };
        if self.current.is_some() {
            copy.read(self.key(settings));
        }
        copy
    }

    /// The ConfigMap in use.
    pub(super) fn key<'a>(&'a self, settings: &'a Settings) -> Option<&'a ObjectKey> {
        settings.config_map.as_ref().or(self.candidates.first())
    }

    fn read(&mut self, key: Option<&ObjectKey>) {
        let mut data = self.data.clone();
        let accepted = data.remove(IGNORE_ANNOTATION);
        let fields =
            json!({"metadata": {"annotations": {IGNORE_ANNOTATION: accepted}}, "data": data});
        self.findings.clear();
        self.current = Some(Config::read(
            key.map(|key| document(key, "v1", fields)).as_ref(),
            &mut self.findings,
        ));
    }
}
