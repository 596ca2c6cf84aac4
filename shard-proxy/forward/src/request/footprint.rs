//! Collects the [`Footprint`] of a request. Its tenant's queue prefetches it after the next pause.

use shard_proxy_table::{Footprint, Rule};

use crate::state::context::{Connection, Protocol};
use crate::upstream::BackendHandle;

/// The values are in the order in which a request reads them. `backend` is a position in the rule.
#[inline(never)]
pub(crate) fn of_request(
    connection: &Connection,
    host: &str,
    rule: &Rule<BackendHandle>,
    backend: Option<u8>,
) -> Footprint {
    let Connection {
        worker,
        gateway,
        socket,
        queue,
        ..
    } = connection;
    let mut footprint = Footprint::default();
    footprint.add(connection);
    match &connection.protocol {
        Protocol::Http1(client) => footprint.add(&**client),
        Protocol::Multiplexed(streams) => footprint.add(&**streams),
    }
    socket.add_to_footprint(&mut footprint);
    footprint.add(&*connection.state);
    footprint.add(&**gateway);
    let table = gateway.table.load();
    table.add_to_footprint(connection.listener_port, host, &mut footprint);
    rule.add_to_footprint(&mut footprint);
    let backend = backend.and_then(|position| rule.backends.get(usize::from(position)));
    if let Some(backend) = backend.and_then(|backend| backend.target.as_ref()) {
        backend.add_to_footprint(&worker.pools, &mut footprint);
    }
    gateway.own.add_to_footprint(worker.index, &mut footprint);
    footprint.add(queue.tenant.stats.of_worker(worker.index));
    footprint
}
