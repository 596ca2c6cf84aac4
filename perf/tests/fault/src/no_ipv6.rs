//! A kernel without IPv6, for the pods of Shardway: a seccomp profile gives their sockets the error of such a kernel.

use std::fs;

use perf_cluster::Cluster;
use serde_json::json;

const PROFILE: &str = "no-ipv6.json";
const AF_INET6: u8 = 10;
const EAFNOSUPPORT: u8 = 97;

pub(crate) fn values_without_ipv6() -> Vec<String> {
    let fields = [
        "type=Localhost".to_owned(),
        format!("localhostProfile={PROFILE}"),
    ];
    let values = ["operator", "pool"].map(|part| {
        fields
            .clone()
            .map(|field| format!("{part}.securityContext.seccompProfile.{field}"))
    });
    values.concat()
}

pub(crate) fn write_profile(cluster: &Cluster) -> anyhow::Result<()> {
    let is_ipv6 = json!({"index": 0, "value": AF_INET6, "op": "SCMP_CMP_EQ"});
    let refusal = json!({"names": ["socket"], "action": "SCMP_ACT_ERRNO", "errnoRet": EAFNOSUPPORT, "args": [is_ipv6]});
    let profile = json!({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [refusal]});
    for node in cluster.nodes() {
        let folder = node.kubelet_folder(cluster).join("seccomp");
        fs::create_dir_all(&folder)?;
        fs::write(folder.join(PROFILE), profile.to_string())?;
    }
    Ok(())
}
