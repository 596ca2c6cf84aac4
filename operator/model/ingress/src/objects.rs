//! Writes the objects for hosts. The decoder of the operator checks them, because the requests of an invalid route would go to another one.

mod actions;
mod authorizer;
mod backends;
mod blocks;
mod gateway;
mod output;
mod routes;
mod rules;

use std::collections::BTreeMap;

use serde_json::{Value, json};

pub(crate) use self::backends::{PortUse, backend_policy, port_uses};
pub(crate) use self::output::Output;
pub use self::output::{Generated, document, prune};
use self::routes::Routes;
use crate::Options;
use crate::config::Config;
use crate::finding::{Findings, Verdict};
use crate::host::Host;
use crate::names::Naming;
use crate::precedence::path_matches;
use crate::values::Parsed;

/// The rule of each location has a copy of the actions of its host.
const ANSWERS_MAX: usize = 1024;

/// Returns the objects, and the ReferenceGrants that they need.
pub(crate) fn generate(
    hosts: &[Host<'_>],
    config: &Config,
    options: &Options,
    mut output: Output<'_>,
    findings: &mut Findings,
) -> (Vec<Generated>, Vec<Generated>) {
    for host in hosts {
        let gateway = gateway::add(host, options, &mut output);
        let routes = Routes {
            host,
            config,
            gateway: &gateway,
            naming: output.naming,
            source: host.owner(),
        };
        let added = output.all_or_none(|output| {
            gateway::add_client_policy(host, &gateway, config, output);
            routes.add_for_whole_host(output)?;
            add_locations(routes, output, findings)
        });
        if let Err(error) = added {
            let message = format!("{error}. The host {:?} answers 500", host.name);
            findings.insert(
                host.owner()
                    .ingress
                    .finding("spec.rules", Verdict::Refused, &message),
            );
            routes.add_refusals([&json!({"type": "PathPrefix", "value": "/"})], &mut output);
        }
    }
    // The operator converts one host at a time, so `served::ports` merges the uses of a port.
    if matches!(output.naming, Naming::Manifests) {
        backends::add_policies(hosts, &mut output, findings);
    }
    output.finish()
}

fn add_locations(
    routes: Routes<'_>,
    output: &mut Output<'_>,
    findings: &mut Findings,
) -> Parsed<()> {
    let locations = &routes.host.locations;
    let of_server = routes
        .host
        .snippet
        .map_or(0, |(_, snippet)| snippet.answers.len());
    let conditions = locations
        .iter()
        .map(|location| of_server + location.source.paths.snippet.answers.len());
    if conditions.sum::<usize>() > ANSWERS_MAX {
        return Err(format!(
            "the conditional answers times the paths and locations are more than {ANSWERS_MAX}; use fewer"
        ));
    }
    let matches: Vec<Value> = path_matches(&Vec::from_iter(
        locations.iter().map(|location| &location.pattern),
    ))?;
    let mut by_ingress = BTreeMap::<_, Vec<_>>::new();
    for (location, path_match) in locations.iter().zip(&matches) {
        by_ingress
            .entry(&location.source.ingress.key)
            .or_default()
            .push((location, path_match));
    }
    for own in by_ingress.values() {
        let routes = Routes {
            source: own[0].0.source,
            ..routes
        };
        let added = output.all_or_none(|output| routes.add(own, output));
        if let Err(error) = added {
            let message = format!("{error}. The paths answer 500");
            findings.insert(routes.source.ingress.finding(
                "metadata.annotations",
                Verdict::Refused,
                &message,
            ));
            routes.add_refusals(own.iter().map(|(_, path_match)| *path_match), output);
        }
    }
    Ok(())
}
