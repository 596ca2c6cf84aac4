//! The example `processors` in a cluster: one firewall for all Gateways of the class.

use std::path::Path;

use perf_cluster::{Cluster, images};

use super::tenants::Example;
use super::{programmed_address, wait};

const ATTACK: &str = "/?id=1%27%20OR%20%271%27=%271";

/// It needs the quickstart.
pub(crate) fn it_refuses_attacks(cluster: &Cluster, root: &Path, programs: &Path) {
    images::load(
        cluster,
        "shardway/waf:example",
        &[programs.join("shardway-waf")],
    )
    .unwrap();
    let address = programmed_address(cluster, "team-a", "web");
    let example = Example {
        cluster,
        shop_address: address.clone(),
        shared_address: String::new(),
    };
    let status = |target: &str| example.status(&format!("{address}{target}"), "shop.team-a.test");
    assert_eq!(status(ATTACK), "200");
    for file in ["waf", "policy"] {
        let file = root.join(format!("api/examples/processors/{file}.yaml"));
        cluster
            .kubectl(&["apply", "-f", &file.to_string_lossy()])
            .unwrap();
        example.kubectl("rollout status deployment/waf -n waf --timeout=5m");
    }
    wait("the firewall on each shard", || {
        let statuses = [(); 10].map(|()| status(ATTACK));
        (statuses == ["403"; 10])
            .then_some(())
            .ok_or_else(|| statuses.join(" "))
    });

    example.kubectl("rollout restart deployment/waf -n waf");
    std::thread::scope(|scope| {
        let update =
            scope.spawn(|| example.kubectl("rollout status deployment/waf -n waf --timeout=5m"));
        while !update.is_finished() {
            assert_eq!([status("/"), status(ATTACK)], ["200", "403"]);
        }
    });

    example.kubectl("scale deployment/waf -n waf --replicas=0");
    wait("requests to fail closed", || {
        let status = status("/");
        (status == "503").then_some(()).ok_or(status)
    });
}
