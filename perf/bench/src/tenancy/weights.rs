//! Tenants with different weights saturate one shard, in each layout of tenants.

use super::{address, joined};
use crate::manifests::{
    GATEWAY_API_VERSION, GATEWAY_PORT, REDIRECT, gateway, object, route, tenant,
};
use crate::system::{Expected, System};
use crate::{load, verdict};

const WEIGHTS: [u32; 3] = [100, 200, 400];

#[derive(Debug, Clone, Copy)]
enum Layout {
    OwnGateways,
    SharedGateway,
    ListenerSets,
    /// The host of an Ingress is such a Gateway too.
    SharedAddress,
}

impl Layout {
    /// The objects of the platform.
    fn platform(self) -> String {
        let all = "{namespaces: {from: All}}";
        let spec = format!(
            "{{gatewayClassName: shardway, allowedListeners: {all},
              listeners: [{{name: http, port: {GATEWAY_PORT}, protocol: HTTP, hostname: '*.test', allowedRoutes: {all}}}]}}"
        );
        let web = object(GATEWAY_API_VERSION, "Gateway", "platform", "web", &spec);
        let class = "{controllerName: shardway.dev/gateway-controller,
            parametersRef: {group: gateway.networking.k8s.io, kind: Gateway, namespace: platform, name: web}}";
        match self {
            Self::OwnGateways => String::new(),
            Self::SharedGateway | Self::ListenerSets => web,
            Self::SharedAddress => {
                web + &object(GATEWAY_API_VERSION, "GatewayClass", "", "shared", class)
            }
        }
    }

    /// The objects with which a tenant serves `www.NAME.test`. They need no backend, so one processor is sufficient for the clients.
    fn objects(self, name: &str) -> String {
        let listeners = format!(
            "[{{name: http, port: {GATEWAY_PORT}, protocol: HTTP, hostname: www.{name}.test}}]"
        );
        let parent = |kind, spec: &str| object(GATEWAY_API_VERSION, kind, name, name, spec);
        let (parent, reference) = match self {
            Self::OwnGateways => (gateway(name, name), name.to_owned()),
            Self::SharedGateway => (String::new(), "web, namespace: platform".to_owned()),
            Self::ListenerSets => {
                let spec = format!(
                    "{{parentRef: {{name: web, namespace: platform}}, listeners: {listeners}}}"
                );
                (
                    parent("ListenerSet", &spec),
                    format!("{name}, kind: ListenerSet"),
                )
            }
            Self::SharedAddress => {
                let spec = format!("{{gatewayClassName: shared, listeners: {listeners}}}");
                (parent("Gateway", &spec), name.to_owned())
            }
        };
        // Each request fails these matches. Without their cost, the shard can be faster than its clients, and the weights have nothing to divide.
        let other_client = |number| {
            format!(
                "{{headers: [{{type: RegularExpression, name: user-agent, value: '.*other{number}.*'}}]}}"
            )
        };
        let matches = Vec::from_iter((0..60).map(other_client)).join(", ");
        let rules = REDIRECT.replacen('[', &format!("[{{matches: [{matches}]}}, "), 1);
        parent + &route(name, &reference, &format!("www.{name}"), &rules)
    }
}

pub(crate) fn weights() -> anyhow::Result<()> {
    [
        Layout::OwnGateways,
        Layout::SharedGateway,
        Layout::ListenerSets,
        Layout::SharedAddress,
    ]
    .into_iter()
    .try_for_each(measure)
}

/// Three tenants saturate a shard with equal requests. The shard measures their CPU itself; the numbers of responses are an independent check.
fn measure(layout: Layout) -> anyhow::Result<()> {
    let tenants = WEIGHTS.map(|weight| {
        let name = format!("w{weight}");
        tenant(&name, &format!("weight: {weight}")) + &layout.objects(&name)
    });
    let manifests = layout.platform() + &tenants.concat();
    let expected = Expected {
        gateways: manifests.matches("gatewayClassName").count(),
        routes: WEIGHTS.len(),
    };
    let system = &System::with_one_shard(manifests, expected, Some(0))?;
    let saturate = |weight| {
        let gateway = match layout {
            Layout::OwnGateways => format!("w{weight}"),
            _ => "web".to_owned(),
        };
        load::h2load(
            &address(system, &gateway)?.to_string(),
            // The clients share a processor. With fewer streams, a tenant's queue runs empty while its client waits for that processor.
            &["-c32", "-m100", &format!("http://www.w{weight}.test/")],
            10,
        )
    };
    let responses = std::thread::scope(|scope| {
        WEIGHTS
            .map(|weight| scope.spawn(move || saturate(weight)))
            .map(|thread| joined(thread.join()))
    });
    let responses = responses
        .into_iter()
        .collect::<anyhow::Result<Vec<u64>>>()?;
    // The first scrape of a new series shows 0.
    system.scrape(0)?;
    let cpu = WEIGHTS.iter().map(|weight| {
        system.labelled_metric(
            0,
            "shardway_proxy_tenant_cpu_seconds_total",
            &format!("w{weight}"),
        )
    });
    let cpu = cpu.collect::<anyhow::Result<Vec<f64>>>()?;
    let of_responses = deviation(&Vec::from_iter(responses.iter().map(|count| *count as f64)));
    println!(
        "  weights {WEIGHTS:?} on a saturated shard, {layout:?}: {cpu:.2?} s of CPU; {responses:?} responses (deviation {of_responses:.3})"
    );
    verdict(
        "largest deviation of the CPU from the weights",
        deviation(&cpu),
        0.1,
    );
    Ok(())
}

/// The largest relative difference between an amount and its share by weight.
fn deviation(amounts: &[f64]) -> f64 {
    let per_weight = amounts.iter().sum::<f64>().max(1.0) / f64::from(WEIGHTS.iter().sum::<u32>());
    let deviations = amounts
        .iter()
        .zip(WEIGHTS)
        .map(|(amount, weight)| (amount / (per_weight * f64::from(weight)) - 1.0).abs());
    deviations.fold(0.0, f64::max)
}
