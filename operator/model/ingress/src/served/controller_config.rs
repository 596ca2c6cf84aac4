//! Follows the ConfigMap of ingress-nginx.
//!
//! It can contain restrictions for all hosts, and `helm uninstall` deletes it. So the defaults never replace a named ConfigMap: its last
//! version stays, and without one, no host is converted. The ConfigMaps with its headers also keep their last versions.

use std::collections::{BTreeMap, BTreeSet};

use api::ObjectKey;
use api::ingress::IGNORE_ANNOTATION;
use operator_index::Index;
use operator_objects::Document;
use serde_json::json;

use super::settings::Settings;
use crate::config::{CONTROLLER_LABEL, Config, header_maps, is_config_of_controller};
use crate::finding::{Findings, without_outdated};
use crate::objects::document;

type Data = BTreeMap<String, String>;

#[derive(Debug, Default)]
pub(super) struct ControllerConfig {
    pub(super) current: Option<Config>,
    pub(super) findings: Findings,
    /// The last version of the ConfigMap.
    data: Option<Data>,
    /// The ConfigMaps with headers that it names, each with its last version.
    headers: BTreeMap<ObjectKey, Option<Data>>,
    /// Whether `current` lacks a change of these two.
    is_outdated: bool,
    /// Whether the source must read other ConfigMaps than before.
    pub(super) has_new_names: bool,
    /// With [`Settings::is_local`]: the ConfigMaps that look like that of ingress-nginx. The first one applies.
    candidates: BTreeSet<ObjectKey>,
}

impl ControllerConfig {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            data: settings.config_map.is_none().then(Data::new),
            current: settings
                .config_map
                .is_none()
                .then(|| Config::read(None, &[], settings.firewall.as_ref(), &mut Findings::new())),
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
        let key = self.key(settings).cloned();
        let data = match &key {
            Some(key) => index
                .config_map(key)
                .map(|map| map.data.clone())
                .or_else(|| self.data.clone()),
            None => Some(Data::new()),
        };
        let named = key
            .as_ref()
            .zip(data.as_ref())
            .map(|(key, data)| header_maps(&to_document(key, data)));
        let headers = BTreeMap::from_iter(named.into_iter().flatten().map(|key| {
            let data = index.config_map(&key).map(|map| map.data.clone());
            let data = data.or_else(|| self.headers.get(&key)?.clone());
            (key, data)
        }));
        self.is_outdated |= (&self.data, &self.headers) != (&data, &headers);
        self.has_new_names |= !self.headers.keys().eq(headers.keys());
        (self.data, self.headers) = (data, headers);
        let is_unread = self
            .headers
            .iter()
            .any(|(key, data)| data.is_none() && index.is_unread(key));
        if self.data.is_none() || is_unread || !std::mem::take(&mut self.is_outdated) {
            return false;
        }
        self.read(key.as_ref(), settings);
        true
    }

    /// The ConfigMaps with headers.
    pub(super) fn header_maps(&self) -> impl Iterator<Item = &ObjectKey> {
        self.headers.keys()
    }

    /// The same configuration, without its findings.
    pub(super) fn copy(&self, settings: &Settings) -> Self {
        let mut copy = Self {
            data: self.data.clone(),
            headers: self.headers.clone(),
            candidates: self.candidates.clone(),
            ..Self::default()
        };
        if self.current.is_some() {
            copy.read(self.key(settings), settings);
        }
        copy
    }

    /// The ConfigMap in use.
    pub(super) fn key<'a>(&'a self, settings: &'a Settings) -> Option<&'a ObjectKey> {
        settings.config_map.as_ref().or(self.candidates.first())
    }

    fn read(&mut self, key: Option<&ObjectKey>, settings: &Settings) {
        let own = key
            .zip(self.data.as_ref())
            .map(|(key, data)| to_document(key, data));
        let headers = Vec::from_iter(
            self.headers
                .iter()
                .filter_map(|(key, data)| Some(to_document(key, data.as_ref()?))),
        );
        self.findings.clear();
        self.current = Some(Config::read(
            own.as_ref(),
            &headers,
            settings.firewall.as_ref(),
            &mut self.findings,
        ));
        self.findings = without_outdated(std::mem::take(&mut self.findings));
    }
}

/// The index has the annotation among the data.
fn to_document(key: &ObjectKey, data: &Data) -> Document {
    let mut data = data.clone();
    let accepted = data.remove(IGNORE_ANNOTATION);
    document(
        key,
        "v1",
        json!({"metadata": {"annotations": {IGNORE_ANNOTATION: accepted}}, "data": data}),
    )
}
