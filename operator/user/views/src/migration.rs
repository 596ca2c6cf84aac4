//! The Ingresses with the verdict for each of their settings, and their conversion to the Gateway API.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use api_admin::migration::{Converted, IngressRow, IngressSetting, Migration, Verdict};
use api_admin::{ListQuery, ObjectRef, Scope, State};

use crate::inspector::{Busy, Inspector, Objects};
use crate::search::Search;

const SETTINGS_MAX: usize = 64;
const HOSTS_MAX: usize = 16;
/// Ingresses in one conversion. Changes wait for it.
const CONVERTED_MAX: usize = 32;

impl Inspector {
    /// Cost: O(Ingresses).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn migration(&self, scope: &Scope, query: &ListQuery) -> Result<Migration, Busy> {
        let (scope, search) = (query.narrow(scope), Search::new(query.q.as_deref()));
        let mut all = self.scan(move |objects, part| {
            let index = objects.index();
            let keys = index.ingresses(None).take(part.end).skip(part.start);
            let selected = keys.map(|key| {
                let hosts = index.ingress(key)?.hosts.iter().map(String::as_str);
                let texts = hosts.chain([&*key.namespace, &key.name]);
                (scope.contains(&key.namespace) && search.matches(|| texts.clone()))
                    .then(|| (worst(objects, key), key.clone()))
            });
            selected.collect()
        })?;
        let mut counts = BTreeMap::<_, usize>::new();
        for (verdict, _) in &all {
            *counts.entry(*verdict).or_default() += 1;
        }
        all.retain(|(verdict, _)| {
            *verdict >= Some(Verdict::Omitted) || query.failing != Some(true)
        });
        all.sort_by_key(|(verdict, _)| Reverse(*verdict));
        let page = query.sorted_page(all, |_, a, b| a.1.name.cmp(&b.1.name));
        let ingresses = self.page(page, |objects, (verdict, key)| {
            let ingress = objects.index().ingress(&key)?;
            Some(IngressRow {
                object: (&key).into(),
                class: ingress.class.clone(),
                hosts: ingress.hosts.iter().take(HOSTS_MAX).cloned().collect(),
                verdict,
                settings: settings(objects, &key).unwrap_or_default(),
            })
        })?;
        Ok(Migration {
            is_enabled: self.inspect(|objects| objects.index().host_rights().is_some())?,
            counts: counts.into_iter().collect(),
            ingresses,
        })
    }

    /// `None` outside the scope, and if the Ingress does not exist. The inner error says why it cannot be converted.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn converted(
        &self,
        scope: &Scope,
        key: ObjectKey,
    ) -> Result<Option<Result<Converted, String>>, Busy> {
        if !scope.contains(&key.namespace) {
            return Ok(None);
        }
        self.inspect(move |objects| {
            objects.index().ingress(&key)?;
            Some(convert(objects, &key))
        })
    }
}

fn convert(objects: &Objects<'_>, key: &ObjectKey) -> Result<Converted, String> {
    let served = objects.planner.versions().ingresses();
    // The ConfigMap and the other Ingresses of its controller can contain restrictions, and the operator has not read them.
    served
        .report(objects.index(), key)
        .ok_or("Shardway does not serve the class of this Ingress; run `shardway migrate`")?;
    let ingresses = served.sharing_hosts(key, CONVERTED_MAX).ok_or_else(|| {
        format!(
            "more than {CONVERTED_MAX} Ingresses share its hosts; run `shardway migrate -n {}` with its class in --ingress-class, and the values of the chart in --settings",
            key.namespace
        )
    })?;
    let (conversion, read) = served
        .manifests(objects.index(), &ingresses)
        .ok_or("the ConfigMap of ingress-nginx is not read, and it can contain restrictions; see the problems")?;
    // An object without its grant would fail requests.
    let all = conversion.grants.iter().chain(&conversion.objects);
    Ok(Converted {
        ingresses: ingresses.iter().map(ObjectRef::from).collect(),
        has_own_config_maps: read
            .iter()
            .any(|of| Kind::of(of) == Some(Kind::ConfigMap) && of.namespace == key.namespace),
        manifests: all.map(|of| of.document.object.to_string()).collect(),
    })
}

/// The worst first. `None` unless the object is an Ingress that Shardway serves.
pub(crate) fn settings(objects: &Objects<'_>, key: &ObjectKey) -> Option<Vec<IngressSetting>> {
    let served = objects.planner.versions().ingresses();
    let findings = served.report(objects.index(), key)?.findings.into_iter();
    let mut all = Vec::from_iter(findings.map(|finding| IngressSetting {
        name: finding.field.clone(),
        verdict: verdict(finding.verdict),
        message: finding.message.clone(),
    }));
    // A host of another tenant, or a missing Service, is no finding of the conversion.
    if all
        .iter()
        .all(|setting| setting.verdict != Verdict::Refused)
    {
        let health = crate::health::of_configuration(objects, key)
            .filter(|health| health.state == State::Failed);
        all.extend(health.map(|health| IngressSetting {
            name: "status".into(),
            verdict: Verdict::Refused,
            message: health.messages.join("; "),
        }));
    }
    all.sort_by_key(|setting| Reverse(setting.verdict));
    all.truncate(SETTINGS_MAX);
    Some(all)
}

fn worst(objects: &Objects<'_>, key: &ObjectKey) -> Option<Verdict> {
    match settings(objects, key)?
        .first()
        .map(|setting| setting.verdict)
    {
        // A setting that is not needed makes no difference.
        None | Some(Verdict::Ignored) => Some(Verdict::Equal),
        worst => worst,
    }
}

fn verdict(of: operator_ingress::Verdict) -> Verdict {
    match of {
        operator_ingress::Verdict::Equal => Verdict::Equal,
        operator_ingress::Verdict::Ignored => Verdict::Ignored,
        operator_ingress::Verdict::Changed => Verdict::Changed,
        operator_ingress::Verdict::Omitted => Verdict::Omitted,
        operator_ingress::Verdict::Refused => Verdict::Refused,
    }
}
