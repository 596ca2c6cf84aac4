//! `policy-floods`: a tenant beside one whose policy is flooded. Clients and backends have CPU 1.

mod passwords;
mod site;
mod stalls;

use crate::proc;

/// Sizes of the stalled responses, KiB. The small ones fit into the shard's memory together; the large ones do not.
const RESPONSES_KIB: [usize; 2] = [32, 1024];

pub(crate) fn floods() -> anyhow::Result<()> {
    proc::pin_this_process("1")?;
    passwords::flood()?;
    RESPONSES_KIB.into_iter().try_for_each(stalls::flood)
}
