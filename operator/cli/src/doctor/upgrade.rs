//! Settings that have another effect than in an earlier release. No finding is an error. [pure]

use std::collections::BTreeSet;

use api::{DEFAULT_WORKERS_MAX, Kind};
use serde_json::Value;

use super::facts::{Facts, Listed, variable};
use super::{Check, Finding, Level};
use crate::compatibility::{Notice, of_installation, short_name, trusted_proxy};
use crate::objects::text;

const UPGRADE: Check = Check("upgrade");

pub(super) fn workers(facts: &Facts) -> Vec<Finding> {
    let (installation, nodes) = match (&facts.installation, &facts.nodes) {
        (None, _) => return Vec::new(),
        (_, Err(reason)) => return vec![UPGRADE.skipped(reason)],
        (Some(installation), Ok(nodes)) => (installation, nodes),
    };
    let with_default = installation.shards.iter().flatten().filter(|pod| {
        variable(pod, "SHARDWAY_WORKERS").is_empty()
            && pod["spec"]["containers"][0]["resources"]["limits"]["cpu"].is_null()
    });
    let cpus = with_default.filter_map(|pod| {
        let node = nodes
            .iter()
            .find(|node| node["metadata"]["name"] == pod["spec"]["nodeName"])?;
        node["status"]["capacity"]["cpu"]
            .as_str()?
            .parse::<usize>()
            .ok()
    });
    Vec::from_iter(cpus.max().filter(|cpus| *cpus > DEFAULT_WORKERS_MAX).map(|cpus| {
        UPGRADE.warning(
            format!("since 0.2.0, a shard without a CPU limit uses {DEFAULT_WORKERS_MAX} of the {cpus} CPUs of its node"),
            format!("set pool.workers={cpus} for the capacity of 0.1.0, or pool.workers={DEFAULT_WORKERS_MAX} if that is enough"),
        )
    }))
}

pub(super) fn connections(facts: &Facts) -> Vec<Finding> {
    let dumps = match facts.installation.as_ref().map(|of| &of.shard_dumps) {
        None => return Vec::new(),
        Some(Err(reason)) => return vec![UPGRADE.skipped(reason)],
        Some(Ok(dumps)) => dumps,
    };
    let limited = dumps.iter().filter_map(|dump| {
        let limit = &dump["connectionLimit"];
        let possible = limit["byOpenFiles"].as_u64()?;
        let configured = limit["configured"].as_u64()?;
        (possible < configured).then_some((possible, configured, dump["shard"].as_u64()?))
    });
    Vec::from_iter(limited.min().map(|(possible, configured, shard)| {
        UPGRADE.warning(
            format!("the limit of open files lets shard-{shard} accept {possible} of {configured} connections; since 0.2.0, a shard keeps more files for listeners"),
            format!("raise LimitNOFILE of the nodes' container runtime, or set pool.clientLimits.maxConnections={possible} if that is enough"),
        )
    }))
}

pub(super) fn settings(facts: &Facts) -> Vec<Finding> {
    match facts
        .installation
        .as_ref()
        .map(|installation| &installation.info)
    {
        None => Vec::new(),
        Some(Err(reason)) => vec![UPGRADE.skipped(reason)],
        Some(Ok(info)) => of_installation(info)
            .map(|notice| UPGRADE.warning(notice.message, notice.fix))
            .collect(),
    }
}

/// No object shows whether a script reads the table, so each installation that can still be 0.1.0 gets the note. The programs of 0.2.0
/// also report that version.
pub(super) fn columns(facts: &Facts) -> Vec<Finding> {
    let installation = facts.installation.iter();
    let mut dumps = installation.flat_map(|of| of.shard_dumps.iter().flatten());
    let is_old = dumps.any(|dump| dump["version"] == "0.1.0");
    Vec::from_iter(is_old.then(|| {
        UPGRADE.finding(
            Level::Note,
            "since 0.2.0, shardway revisions prints the columns AUTHOR and LIVE AFTER before GATEWAYS".into(),
            Some("if a script reads that table, use -o json".into()),
        )
    }))
}

pub(super) fn backend_names(facts: &Facts) -> Vec<Finding> {
    let Some(installation) = &facts.installation else {
        return Vec::new();
    };
    let services = BTreeSet::from_iter(installation.services.iter().flatten().map(full_name));
    let is_service =
        |namespace: &str, name: &str| services.contains(&format!("{namespace}/{name}"));
    let notice = |kind: Kind, object: &Value| short_name(kind, object, &is_service);
    let lists = [
        (Kind::Service, &installation.services),
        (Kind::XBackend, &installation.xbackends),
        (Kind::EndpointSlice, &installation.endpoint_slices),
    ];
    let found = lists.map(|(kind, objects)| findings(Level::Warning, kind, objects, notice));
    found.into_iter().flatten().collect()
}

pub(super) fn trusted_proxies(facts: &Facts) -> Vec<Finding> {
    let Some(installation) = &facts.installation else {
        return Vec::new();
    };
    findings(
        Level::Note,
        Kind::ClientPolicy,
        &installation.client_policies,
        trusted_proxy,
    )
}

fn findings(
    level: Level,
    kind: Kind,
    objects: &Listed,
    notice: impl Fn(Kind, &Value) -> Option<Notice>,
) -> Vec<Finding> {
    let finding = |object: &Value| {
        let Notice {
            field,
            message,
            fix,
        } = notice(kind, object)?;
        let message = format!("{} {}: {field}: {message}", kind.name(), full_name(object));
        Some(UPGRADE.finding(level, message, Some(fix)))
    };
    match objects {
        Ok(objects) => objects.iter().filter_map(finding).collect(),
        Err(reason) => vec![UPGRADE.skipped(reason)],
    }
}

fn full_name(object: &Value) -> String {
    let metadata = &object["metadata"];
    format!(
        "{}/{}",
        text(&metadata["namespace"]),
        text(&metadata["name"])
    )
}
