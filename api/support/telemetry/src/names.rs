//! Every metric that Shardway exports. Dashboards, alerts and the reference table use only these names.

use crate::metrics::Desc;

macro_rules! metrics {
    ($($(#[$doc:meta])* $konst:ident = $name:literal, $otel:literal, $unit:literal, $help:literal;)*) => {
        $(
            #[doc = $help]
            pub const $konst: &Desc = &Desc { name: $name, otel: $otel, unit: $unit, help: $help };
        )*
        /// All metrics, in this order.
        pub const ALL: &[&Desc] = &[$($konst),*];
    };
}

metrics! {
    REQUESTS = "shardway_proxy_requests", "shardway.proxy.requests", "{request}",
        "Requests that have ended, by tenant, gateway and route. The 2,000 busiest routes of a shard have their own series; route _other has the rest of a Gateway.";
    REQUESTS_BAD = "shardway_proxy_requests_bad", "shardway.proxy.requests.bad", "{request}",
        "Requests that use the error budget, by tenant, gateway, route and sli: availability (failed), latency (slow).";
    REQUEST_FAULTS = "shardway_proxy_request_faults", "shardway.proxy.request.faults", "{request}",
        "Failed requests, by tenant, gateway and fault: backend, configuration, platform.";
    TENANT_CLIENT_ERRORS = "shardway_proxy_tenant_client_errors", "shardway.proxy.tenant.client.errors", "{request}",
        "Requests with status 4xx, by tenant. They are not failures.";
    TENANT_LATENCY = "shardway_proxy_tenant_latency_seconds", "shardway.proxy.tenant.latency", "s",
        "Time from the end of a request to the head of its response, by tenant.";
    REQUEST_DURATION = "http_server_request_duration_seconds", "http.server.request.duration", "s",
        "Time from the head of a request to the end of its response, with the attributes of the semantic conventions for HTTP. A rare status counts as x00.";
    ADDED_DURATION = "shardway_proxy_added_duration_seconds", "shardway.proxy.added.duration", "s",
        "Time that a forwarded request spends in the shard before the head of its response: routing, filters and waits for the CPU. One request in 16 is measured.";
    BACKEND_DURATION = "shardway_proxy_backend_duration_seconds", "shardway.proxy.backend.duration", "s",
        "Time that the same requests wait for the head of the backend's response, with connects, retries and the upload.";
    SPANS_DROPPED = "shardway_proxy_spans_dropped", "shardway.proxy.spans.dropped", "{span}",
        "Spans of requests that were lost because too many waited or the export failed, by collector: platform, or tenant with the labels tenant and gateway.";
    SPAN_RETRIES = "shardway_proxy_span_retries", "shardway.proxy.span.retries", "{export}",
        "Exports to a tenant's collector that were repeated after a temporary error, by tenant and gateway.";
    TENANT_REQUESTS = "shardway_proxy_tenant_requests", "shardway.proxy.tenant.requests", "{request}",
        "Requests, including refused ones, by tenant.";
    TENANT_BYTES = "shardway_proxy_tenant_traffic_bytes", "shardway.proxy.tenant.traffic", "By",
        "Bytes of bodies, tunnels and datagrams, by tenant and direction: received from clients, or sent to them.";
    TENANT_CPU = "shardway_proxy_tenant_cpu_seconds", "shardway.proxy.tenant.cpu", "s",
        "Estimated CPU time of a tenant's connections, by tenant.";
    SLO_OBJECTIVE = "shardway_slo_objective_ratio", "shardway.slo.objective", "1",
        "Part of the requests that must be good, by tenant and sli. Only the leader reports it.";
    SLO_TENANT_BUDGET = "shardway_slo_tenant_budget_remaining_ratio", "shardway.slo.tenant.budget.remaining", "1",
        "Remaining error budget of 30 days, by tenant and sli; negative if it is exceeded. Only the leader reports it.";
    SLO_GATEWAY_BUDGET = "shardway_slo_gateway_budget_remaining_ratio", "shardway.slo.gateway.budget.remaining", "1",
        "Remaining error budget of the 100 worst Gateways, by tenant, gateway and sli. Only the leader reports it.";
    SLO_EXHAUSTED = "shardway_slo_gateways_exhausted", "shardway.slo.gateways.exhausted", "{gateway}",
        "Gateways whose condition shardway.dev/WithinErrorBudget is False. Only the leader reports it.";
    PROPAGATION_DURATION = "shardway_propagation_duration_seconds", "shardway.propagation.duration", "s",
        "Time from the translation of a change until all live shards of a Gateway serve it. A change that has not arrived after 60 s counts above the last bound.";
    PROPAGATION_STAGE = "shardway_propagation_stage_duration_seconds", "shardway.propagation.stage.duration", "s",
        "Parts of that time, by stage: commit (translation and Raft), prepare (shards build tables; Raft activates them), activate (shards swap tables).";
    PROPAGATION_CHANGES = "shardway_propagation_changes", "shardway.propagation.changes", "{change}",
        "Revisions that users have caused, by result: timely, late. A change counts as late after 1 s, also if it never arrives.";
    PROPAGATION_OLDEST = "shardway_propagation_oldest_seconds", "shardway.propagation.oldest", "s",
        "Age of the oldest change that waits, by stage: commit, rollout; 0 if none waits.";
    LEADER = "shardway_leader", "shardway.leader", "",
        "1 while this replica leads: it has a valid lease, and its watches have caught up.";
    STATE_AGE = "shardway_state_age_seconds", "shardway.state.age", "s",
        "How long ago this replica last had all committed entries; at most the time since its start. Normally below 0.5.";
    OBJECTS_HELD = "shardway_objects_held", "shardway.objects.held", "{object}",
        "Objects whose newest version is not served on all shards, by reason: Pinned, Staged, Reverted or BatchIncomplete.";
    VERSION_NOTES_DROPPED = "shardway_version_notes_dropped", "shardway.version.notes.dropped", "{object}",
        "Objects with an earlier version whose record lacks its time, because their namespace has 1,000 such objects, or the installation 10,000.";
    STAGES = "shardway_stages", "shardway.stages", "{stage}",
        "Stages that have ended, by result: passed, no_verdict, reverted or interrupted.";
    HISTORY_BYTES = "shardway_history_bytes", "shardway.history", "By",
        "Size of the earlier versions of objects. At 32 MiB, the tenant that uses the most loses its oldest ones.";
    PORTS_RETIRED = "shardway_target_ports_retired", "shardway.target.ports.retired", "{port}",
        "Target ports on shards that no Gateway uses, and that wait for their release. Only the leader reports it.";
    SHARDS_WITHDRAWN = "shardway_distribute_withdrawn", "shardway.distribute.withdrawn", "{shard}",
        "Shards that have lacked a Gateway's revision or a stream for 5 s, and therefore get no new connections of it in a cluster.";
    DATA_FREE = "shardway_data_free_ratio", "shardway.data.free", "1",
        "Free part of the volume that contains the Raft log.";
    POOL_REPORTING = "shardway_pool_reporting_shards", "shardway.pool.reporting.shards", "{shard}",
        "Shards that have reported their load in the last 5 s. Only the leader reports it.";
    POOL_CPU_MAX = "shardway_pool_busiest_shard_ratio", "shardway.pool.busiest.shard", "1",
        "CPU that the busiest shard uses or lacks, as a part of its capacity. Only the leader reports it.";
    GATEWAYS_NOT_PLACED = "shardway_gateways_not_placed", "shardway.gateways.not.placed", "{gateway}",
        "Gateways that lack a target port or an address because the range is exhausted. Only the leader reports it.";
    LISTENER_CERTIFICATE_EXPIRY = "shardway_listener_certificate_expiry_seconds", "shardway.listener.certificate.expiry", "s",
        "Unix time of the first expiry in each namespace, by tenant and secret, if it is within 30 days. Only the leader reports it.";
    AUTHORITY_EXPIRY = "shardway_authority_expiry_seconds", "shardway.authority.expiry", "s",
        "Unix time at which the CA of operators and shards expires.";
    VIEWS_REFUSED = "shardway_views_refused", "shardway.views.refused", "{request}",
        "Requests for a view of the console that got 503, because the pipeline was busy for 3 s.";
    INCIDENT_PROBLEMS_OMITTED = "shardway_incident_problems_omitted", "shardway.incident.problems.omitted", "{problem}",
        "Problems that no incident lists, because their namespace or the installation had too many open ones. Each observation counts them again.";
    INCIDENT_PROBLEMS_UNSAVED = "shardway_incident_problems_unsaved", "shardway.incident.problems.unsaved", "{problem}",
        "Problems of incidents whose beginning or end is not in the replicated state yet. A new leader would lack them.";
    PROBLEMS = "shardway_problems", "shardway.problems", "{problem}",
        "The errors that the console lists under Problems, by tenant, by impact (outage, refusal, warning, configuration, installation), and by the owner of the fix (tenant, platform). Only the leader reports it, and only while it is above 0.";
    ROUTES_WITHOUT_RATES = "shardway_route_rates_omitted", "shardway.route.rates.omitted", "{report}",
        "Counts of routes that the leader dropped, because it already had the rates of 20,000 routes, or too many kinds of responses of their tenant. The console shows no rate or fewer responses for such a route.";
    CONSOLE_REQUESTS = "shardway_console_requests", "shardway.console.requests", "{request}",
        "Requests to the console, by class of their status: 2xx, 3xx, 4xx, 5xx.";
    CONSOLE_LIMITED = "shardway_console_limited", "shardway.console.limited", "{event}",
        "Times that the console reached a limit, by limit: connections, streams, requests, users, discovery, refreshes, retries.";
    CONSOLE_USERS = "shardway_console_users", "shardway.console.users", "{user}",
        "Tokens whose rights the console remembers.";
    BUILD_INFO = "shardway_build_info", "shardway.build.info", "",
        "Always 1, by component and version.";
    PROCESS_CPU = "process_cpu_seconds", "process.cpu", "s",
        "CPU time of the process.";
    PROCESS_MEMORY = "process_resident_memory_bytes", "process.resident.memory", "By",
        "Resident memory of the process.";
    PROCESS_START = "process_start_time_seconds", "process.start.time", "s",
        "Unix time of the start of the process.";
    THREADS_LATE = "shardway_threads_late", "shardway.threads.late", "{thread}",
        "Threads that have shown no progress for 1.5 s. They can be slow or stuck.";
    WATCHDOG_PEAK = "shardway_watchdog_peak_ratio", "shardway.watchdog.peak", "1",
        "The largest part of a limit of the watchdog that a thread has reached since the start, by kind: traffic, helper, control. At 1, the process ends.";
    TELEMETRY_DROPPED = "shardway_telemetry_dropped", "shardway.telemetry.dropped", "{item}",
        "Data points and access log records that the collector did not get, by signal: metrics, logs.";
    TELEMETRY_RETRIES = "shardway_telemetry_retries", "shardway.telemetry.retries", "{export}",
        "Exports to the platform's collector that were repeated after a temporary error, by signal.";
    REQUEST_FAILURES = "shardway_proxy_request_failures", "shardway.proxy.request.failures", "{request}",
        "Requests that the proxy answered with an error of its own, by cause (response flag). shardway_proxy_request_faults has the tenant and the Gateway.";
    CONNECTIONS_ACTIVE = "shardway_proxy_connections_active", "shardway.proxy.connections.active", "{connection}",
        "Open client connections.";
    CONNECTIONS_MAX = "shardway_proxy_connections_max", "shardway.proxy.connections.max", "{connection}",
        "Maximum number of open client connections.";
    TENANT_CONNECTIONS_REFUSED = "shardway_proxy_tenant_connections_refused", "shardway.proxy.tenant.connections.refused", "{connection}",
        "Client connections that were refused or closed because their tenant exceeded its share, by tenant.";
    TENANT_LIMITED = "shardway_proxy_tenant_limited", "shardway.proxy.tenant.limited", "{event}",
        "Requests, connections and transfers that were refused or delayed, by tenant and limit: a field of the budget, or fairShare if the shard was full.";
    WAKE_HELD = "shardway_proxy_wake_held", "shardway.proxy.wake.held", "{request}",
        "Requests and connections that wait for a backend at zero.";
    WAKE_DURATION = "shardway_proxy_wake_duration_seconds", "shardway.proxy.wake.duration", "s",
        "Time for which requests waited until their backend had an endpoint.";
    CERTIFICATES_PARSED = "shardway_proxy_certificates_parsed", "shardway.proxy.certificates.parsed", "{certificate}",
        "Certificates that were parsed because they were not in the cache.";
    CONNECTIONS = "shardway_proxy_connections", "shardway.proxy.connections", "{connection}",
        "Client connections accepted.";
    CONNECTION_FAILURES = "shardway_proxy_connection_failures", "shardway.proxy.connection.failures", "{connection}",
        "Client connections that the proxy ended or did not serve, by cause (flag of the access log).";
    QUIC_EVENTS = "shardway_proxy_quic_events", "shardway.proxy.quic.events", "{event}",
        "What the UDP sockets for HTTP/3 did, by event: connected (a handshake has ended), handshakes_full (a handshake on a sharded address was dropped, because too many waited), ignored (a new connection during the end of a drain), new_address (the address or the port of a client has changed), other_shard (a datagram was passed to the shard of its connection), other_worker (a datagram was passed to the worker of its connection), queue_full (a datagram was dropped, because too many waited for its connection, its worker or its tenant), retry (a client had to prove its address first), send_blocked (the buffer of the socket was full), stateless_reset (the shard reset a connection that no longer exists).";
    HOP_EVENTS = "shardway_proxy_hop_events", "shardway.proxy.hop.events", "{event}",
        "What the shards of a sharded address did with hops, by event: connection_passed and request_passed (to another shard), served (for another shard), rejected (a connection to the port for hops without a valid handshake), notice_lost (a shard did not learn of this shard's drain). The others are attempts after which the next shard was tried: unreachable, slow, timeout, skipped, unauthentic, not_here, draining, full.";
    TUNNELS = "shardway_proxy_tunnels", "shardway.proxy.tunnels", "{connection}",
        "Client connections of TCP and TLS listeners, and those that a request has switched to another protocol such as WebSocket, by gateway and tenant.";
    TUNNEL_BYTES = "shardway_proxy_tunnel_bytes", "shardway.proxy.tunnel", "By",
        "Bytes of these connections, by gateway, tenant and direction: received from clients, sent to them.";
    SOCKETS_WAITING = "shardway_proxy_sockets_waiting", "shardway.proxy.sockets.waiting", "{socket}",
        "Sockets of active tables that are not open: another Gateway still has the address, or it cannot be bound.";
    UPSTREAM_CONNECTIONS_ACTIVE = "shardway_proxy_upstream_connections_active", "shardway.proxy.upstream.connections.active", "{connection}",
        "Open connections to endpoints.";
    UPSTREAM_CONNECTS = "shardway_proxy_upstream_connects", "shardway.proxy.upstream.connects", "{connection}",
        "Connections opened to endpoints, by outcome.";
    UPSTREAM_RETRIES = "shardway_proxy_upstream_retries", "shardway.proxy.upstream.retries", "{request}",
        "Requests sent again after a failed attempt.";
    HANDSHAKES_OFFLOADED = "shardway_proxy_tls_handshakes_offloaded", "shardway.proxy.tls.handshakes.offloaded", "{handshake}",
        "TLS handshakes whose key exchange and signature ran on a thread with a low priority, so that other tenants did not wait.";
    UPSTREAM_RETRIES_REFUSED = "shardway_proxy_upstream_retries_refused", "shardway.proxy.upstream.retries.refused", "{request}",
        "Requests that were not sent again, by cause: budget (too many retries to the backend), waits (too many requests wait for a retry), body (too long to be kept).";
    MIRRORED_REQUESTS = "shardway_proxy_mirrored_requests", "shardway.proxy.mirrored.requests", "{request}",
        "Copies of requests for mirrors, by result: answered, failed, timeout, behind (too slow), incomplete (the client left), limit, drained.";
    POLICY_EVENTS = "shardway_proxy_policy_events", "shardway.proxy.policy.events", "{event}",
        "What policies did beside refusing requests, by event: authorizer_cache_full, authorizer_cache_hit, authorizer_skipped (onFailure: Allow), buckets_full (a new key of a rate limit got no bucket), compression_skipped (no memory or CPU), counts_lost and counts_refused (datagrams between shards), error_page_failed (the backend of a page did not answer), health_check_failed, health_check_skipped, identities_full (a valid credential was not cached), issuer_dropped, issuer_failed, issuer_fetched, password_checked, processor_answer_ignored (a part of an answer has no effect), processor_busy (too many calls of a tenant waited for a processor), processor_skipped (it failed or did not get its copy, and the request passed), refresh_unshared (no other shard answered, so this one has called the issuer itself), refreshes_full (no memory to renew an access token), token_refreshed.";
    PROCESSOR_REFUSALS = "shardway_proxy_processor_refusals", "shardway.proxy.processor.refusals", "{request}",
        "Requests and responses for which a processor of a SecurityPolicy has sent its own response, such as a 403 or a redirect, by tenant, gateway and mode: enforce, observe.";
    RATE_LIMIT_EXCEEDED = "shardway_proxy_rate_limit_exceeded", "shardway.proxy.rate_limit.exceeded", "{request}",
        "Requests above a rate limit of a TrafficPolicy, by tenant, gateway and mode: enforce, observe.";
    RATE_LIMIT_KEYS = "shardway_proxy_rate_limit_keys", "shardway.proxy.rate_limit.keys", "{key}",
        "Buckets of rate limits that are not full.";
    RATE_LIMIT_PEERS_SILENT = "shardway_proxy_rate_limit_peers_silent", "shardway.proxy.rate_limit.peers.silent", "{shard}",
        "Shards that share a rate limit with this one, and have sent nothing for a second. Each side then keeps to its part of the rate.";
    ISSUER_STALE = "shardway_proxy_issuer_stale_seconds", "shardway.proxy.issuer.stale", "s",
        "Time since the last good response of an issuer whose last fetch failed, by policy_namespace. Its last keys stay in use.";
    RESPONSES_OMITTED = "shardway_proxy_route_responses_omitted", "shardway.proxy.route.responses.omitted", "{response}",
        "Responses and connections that the page of their route or Gateway does not show by status, because their tenant had too many combinations of rule or listener, backend and status in 5 s.";
    UPSTREAM_EJECTIONS = "shardway_proxy_upstream_ejections", "shardway.proxy.upstream.ejections", "{ejection}",
        "Endpoints ejected by outlier detection, by cause: connect, response, check (a health check of a BackendPolicy).";
    UPSTREAM_ENDPOINTS_EJECTED = "shardway_proxy_upstream_endpoints_ejected", "shardway.proxy.upstream.endpoints.ejected", "{endpoint}",
        "Endpoints that are ejected now, or that get a single request to test them.";
    TABLE_REVISION = "shardway_proxy_table_revision", "shardway.proxy.table.revision", "{revision}",
        "Highest revision that the shard serves.";
    TABLE_GATEWAYS = "shardway_proxy_table_gateways", "shardway.proxy.table.gateways", "{gateway}",
        "Gateways that the shard serves.";
    TABLE_UNBOUND = "shardway_proxy_table_unbound_gateways", "shardway.proxy.table.unbound_gateways", "{gateway}",
        "Gateways with a port that the shard cannot open. The shard tries again each second.";
    TABLE_RETAINED = "shardway_proxy_table_retained_facts", "shardway.proxy.table.retained_facts", "{fact}",
        "Certificates, CAs and Secrets that the shard keeps only until the connections of moved Gateways have ended.";
    TABLE_ACTIVATED = "shardway_proxy_table_activated_timestamp_seconds", "shardway.proxy.table.activated.timestamp", "s",
        "Unix time of the last swap or removal of a Gateway's table; 0 before the first.";
    STREAM_RESYNCS = "shardway_proxy_stream_resyncs", "shardway.proxy.stream.resyncs", "{resync}",
        "Gaps and hash mismatches on the delta stream. Each one requests a full snapshot.";
    STREAM_CONNECTED = "shardway_proxy_stream_connected", "shardway.proxy.stream.connected", "",
        "1 while the delta stream is open.";
    PROXY_STATE_AGE = "shardway_proxy_state_age_seconds", "shardway.proxy.state.age", "s",
        "How long ago this shard last had received all committed changes; before the first time, the time since its start. Normally below 1.";
    RAFT_COMMIT_DURATION = "shardway_raft_commit_duration_seconds", "shardway.raft.commit.duration", "s",
        "Time from a proposal until its entry is applied.";
    RAFT_FSYNC_DURATION = "shardway_raft_fsync_duration_seconds", "shardway.raft.fsync.duration", "s",
        "Duration of an fsync of the log.";
    RAFT_APPLIED = "shardway_raft_applied_index", "shardway.raft.applied.index", "{entry}",
        "Index of the last applied entry.";
    RAFT_LOG_BYTES = "shardway_raft_log_bytes", "shardway.raft.log", "By",
        "Size of the log on disk.";
    RAFT_PROPOSALS_REFUSED = "shardway_raft_proposals_refused", "shardway.raft.proposals.refused", "{proposal}",
        "Proposals rejected because the queue or the disk was full.";
    RAFT_SNAPSHOT_DURATION = "shardway_raft_snapshot_duration_seconds", "shardway.raft.snapshot.duration", "s",
        "Time to write a snapshot of the state. Proposals wait for it only if the disk is full or the format level was lowered.";
    RAFT_LONGEST_STEP = "shardway_raft_longest_step_seconds", "shardway.raft.longest_step", "s",
        "Longest time since the start for which Raft's thread was busy and sent no heartbeat. At about one second, followers elect another leader.";
    RAFT_SNAPSHOTS_FAILED = "shardway_raft_snapshots_failed", "shardway.raft.snapshots.failed", "{snapshot}",
        "Snapshots that could not be written. The log grows until one succeeds.";
    RAFT_SNAPSHOTS_SENT = "shardway_raft_snapshots_sent", "shardway.raft.snapshots.sent", "{snapshot}",
        "Snapshots sent to followers whose next entry is no longer in the log.";
    RAFT_LEADER_CHANGES = "shardway_raft_leader_changes", "shardway.raft.leader.changes", "{change}",
        "Changes of the leader, as seen by this replica.";
    RAFT_MESSAGES = "shardway_raft_messages", "shardway.raft.messages", "{message}",
        "Raft messages, by direction: in, out, dropped (received while the queue was full).";
    PEER_CONNECTED = "shardway_peer_connected", "shardway.peer.connected", "",
        "1 while the connection to another replica is open, by raft id.";
    PEER_QUEUE_MESSAGES = "shardway_peer_queue_messages", "shardway.peer.queue.messages", "{message}",
        "Raft messages queued for another replica, by raft id.";
    PEER_QUEUE_BYTES = "shardway_peer_queue_bytes", "shardway.peer.queue", "By",
        "Size of the Raft messages queued for another replica, by raft id.";
    PEER_MESSAGES_DROPPED = "shardway_peer_messages_dropped", "shardway.peer.messages.dropped", "{message}",
        "Raft messages that were not sent, by cause: full, down, unknown, large. Raft repeats them if necessary.";
    PEER_CONNECTS = "shardway_peer_connects", "shardway.peer.connects", "{connection}",
        "Attempts to connect to another replica, by outcome: opened, failed.";
    PEER_REFUSED = "shardway_peer_refused", "shardway.peer.refused", "{call}",
        "Connections and calls from other replicas that were refused.";
    PEER_SNAPSHOTS = "shardway_peer_snapshots", "shardway.peer.snapshots", "{snapshot}",
        "Snapshots between replicas, by outcome: sent, not_sent, received, not_received.";
    RELAY_WAITING = "shardway_relay_waiting", "shardway.relay.waiting", "{event}",
        "Events of this replica's shards that the leader has not acknowledged yet.";
    RELAY_ENDS = "shardway_relay_ends", "shardway.relay.ends", "{call}",
        "Calls to the leader that ended or failed. The next call starts with the complete state.";
    RELAY_RECEIVED = "shardway_relay_received", "shardway.relay.received", "{event}",
        "Events of other replicas' shards that this leader received.";
    API_SERVER_FAILING = "shardway_api_server_failing_seconds", "shardway.api_server.failing", "s",
        "How long the API server has not answered this replica; 0 if it answers.";
    API_SERVER_LATENCY = "shardway_api_server_latency_seconds", "shardway.api_server.latency", "s",
        "How long the last health check of the API server took, or how long the current one has waited if that is longer.";
    API_SERVER_WATCHES = "shardway_api_server_watches", "shardway.api_server.watches", "{watch}",
        "Watches of this replica. Each one needs a connection to the API server.";
    STATUS_WRITES = "shardway_status_writes", "shardway.status.writes", "{status}",
        "Status updates for the API server, by result: written, unchanged, outdated, conflict, refused, failed.";
    STATUS_READS = "shardway_status_reads", "shardway.status.reads", "{object}",
        "Objects that were read before a status update: after a conflict, or because they had not changed for long.";
    STATUS_BACKLOG = "shardway_status_backlog", "shardway.status.backlog", "{status}",
        "Status updates that wait behind the next 1,000, or after a refusal.";
    EVENTS = "shardway_events", "shardway.events", "{event}",
        "Kubernetes Events, by result: written, repeated, dropped (too many at once), failed.";
    INFRASTRUCTURE_WRITES = "shardway_infrastructure_writes", "shardway.infrastructure.writes", "{object}",
        "Services and EndpointSlices of Gateways, by result: written, deleted, refused, failed.";
    INFRASTRUCTURE_WAITING = "shardway_infrastructure_waiting", "shardway.infrastructure.waiting", "{gateway}",
        "Gateways whose Service or EndpointSlices wait to be written.";
    INFRASTRUCTURE_STALE = "shardway_infrastructure_stale", "shardway.infrastructure.stale", "{gateway}",
        "Gateways whose EndpointSlices are stale, because their writes fail or are overdue.";
    TARGET_PORTS_UNLISTED = "shardway_target_ports_unlisted", "shardway.target_ports.unlisted", "{port}",
        "Target ports of Gateways that the NetworkPolicy with single ports lacks, because it is full or not written yet.";
    TRANSLATE_DURATION = "shardway_translate_duration_seconds", "shardway.translate.duration", "s",
        "Time to translate one batch of changes.";
    OBJECTS = "shardway_objects", "shardway.objects", "{object}",
        "Objects in the index, by kind.";
    OBJECTS_REJECTED = "shardway_objects_rejected", "shardway.objects.rejected", "{object}",
        "Objects that validation rejected.";
    OBJECTS_FAILING = "shardway_objects_failing", "shardway.objects.failing", "{object}",
        "Objects that are not served as their manifests say, by kind, condition and reason. `shardway status` lists them. Only the leader reports it.";
    CHANGES_WAITING = "shardway_operator_changes_waiting", "shardway.operator.changes.waiting", "{object}",
        "Changes of objects, and the routes of large changes, that wait for the turn of their tenant.";
    STATUSES_OUTDATED = "shardway_operator_statuses_outdated", "shardway.operator.statuses.outdated", "{object}",
        "Objects whose status the leader has yet to compute, after its election or a large change. Changes of objects do not wait for them.";
    POOL_TARGET = "shardway_pool_target_shards", "shardway.pool.target.shards", "{shard}",
        "Number of shards that all pools together must have. Only the leader reports it.";
    POOL_LOAD = "shardway_pool_load_shards", "shardway.pool.load.shards", "{shard}",
        "CPU that the common shards of the main pool use or lack, in capacities of one shard. Only the leader reports it. An HPA can use it with an average value of 0.6.";
    POOL_SHARDS = "shardway_pool_shards", "shardway.pool.shards", "{shard}",
        "Shards of each `pool`, by `state`: the pool must have them (`target`), they can get Gateways (`usable`), or they report (`reporting`). Only the leader reports it.";
    POOL_UTILIZATION = "shardway_pool_utilization_ratio", "shardway.pool.utilization", "1",
        "Mean demand on the common shards of each `pool`, as a part of their capacity, by `resource`: `cpu`, `connections` or `memory`. Only the leader reports it.";
    POOL_GATEWAYS = "shardway_pool_gateways", "shardway.pool.gateways", "{object}",
        "Gateways of each `pool`. Only the leader reports it.";
    POOL_LIMITED_TENANTS = "shardway_pool_limited_tenants", "shardway.pool.limited.tenants", "{tenant}",
        "Tenants of each `pool` that saturate their shards and cannot get more, by `resource`. Only the leader reports it.";
    POOL_SINGLE_ZONE_TENANTS = "shardway_pool_single_zone_tenants", "shardway.pool.single.zone.tenants", "{tenant}",
        "Tenants of each `pool` with several shards that are all in one zone, although the pool has several zones. Only the leader reports it.";
    POOL_REPAIRS = "shardway_pool_repairs", "shardway.pool.repairs", "{move}",
        "Tenants that this leader has moved to another shard of a `pool` by itself, by `cause`: `spread` over zones and nodes, or `load`.";
    POOL_SHARD_INFO = "shardway_pool_shard_info", "shardway.pool.shard.info", "{shard}",
        "1 for each `shard`, with its `pool` and its `zone`. Only the leader reports it.";
    ROUTES_REFUSED = "shardway_routes_refused", "shardway.routes.refused", "{object}",
        "Routes that are not served because their namespace or their tenant exceeds the limit for its configuration.";
    GATEWAYS_AT_LIMIT = "shardway_gateways_at_limit", "shardway.gateways.at_limit", "{gateway}",
        "Gateways that have reached a limit, by limit. Their conditions name what is not served.";
    NAMESPACES_AT_LIMIT = "shardway_namespaces_at_limit", "shardway.namespaces.at_limit", "{namespace}",
        "Namespaces that have reached a limit, by limit: endpoints (the largest backends have only a part of their endpoints), policies (the youngest are refused).";
    GATEWAYS_MOVING = "shardway_placement_gateways_moving", "shardway.placement.gateways.moving", "{gateway}",
        "Gateways that move to other shards because the pool changed, by step: queued, under_way.";
    STREAMS_CONNECTED = "shardway_distribute_streams", "shardway.distribute.streams", "{stream}",
        "Shards connected to this operator.";
    DIRECTORY_ENTRIES = "shardway_distribute_directory_entries", "shardway.distribute.directory.entries", "{entry}",
        "Entries in the directories of all sharded fronts: one for each front and each member, and one for each Gateway or ListenerSet with hostnames.";
    ROLLOUTS_WAITING = "shardway_distribute_rollouts_waiting", "shardway.distribute.rollouts.waiting", "{gateway}",
        "Gateways with a committed revision that is not activated yet.";
    SHARDS_FENCED = "shardway_distribute_fenced", "shardway.distribute.fenced", "{shard}",
        "Shards that a rollout did not wait for.";
    SHARDS_STUCK = "shardway_distribute_stuck_shards", "shardway.distribute.stuck_shards", "{report}",
        "Times that a shard has reported a stuck thread to this replica before it ended.";
    SHARD_CONNECTIONS = "shardway_shard_connections", "shardway.shard.connections", "{connection}",
        "Open client connections of each connected shard; reported by the leader.";
    SHARD_REQUESTS = "shardway_shard_requests_in_flight", "shardway.shard.requests.in_flight", "{request}",
        "Requests in flight on each connected shard; reported by the leader.";
    SHARD_MEMORY = "shardway_shard_memory_bytes", "shardway.shard.memory", "By",
        "Resident memory of each connected shard; reported by the leader.";
    STREAMS_LAGGING = "shardway_distribute_streams_lagging", "shardway.distribute.streams.lagging", "{stream}",
        "Delta streams closed because the shard was too slow.";
    GATEWAYS_STUCK = "shardway_gateways_stuck", "shardway.gateways.stuck", "{gateway}",
        "Gateways whose changes do not arrive, by cause: refused (a shard has refused the revision), waiting (for 10 s), move (no move to another pool has ended for 15 minutes).";
    SHARDS_LOST = "shardway_shards_of_lost_history", "shardway.shards.of_lost_history", "{shard}",
        "Shards that serve revisions which the operator has lost, and that wait for their repair.";
    SHARDS_REPAIRED = "shardway_distribute_shards_repaired", "shardway.distribute.shards.repaired", "{shard}",
        "Shards that got all their Gateways again, because the operator had lost their revisions.";
    REPLICAS_DIVERGED = "shardway_replicas_diverged", "shardway.replicas.diverged", "{replica}",
        "Followers whose state differs from that of the leader.";
    DIVERGENCES = "shardway_replica_divergences", "shardway.replica.divergences", "{replica}",
        "Times that this leader has found a follower with another state.";
    ENTRIES_SKIPPED = "shardway_log_entries_skipped", "shardway.log.entries.skipped", "{entry}",
        "Faulty entries of the replicated log, which changed nothing.";
    FORMAT_LEVEL = "shardway_format_level", "shardway.format.level", "{level}",
        "The active format level of this replica's state.";
    SPECS_OMITTED = "shardway_specs_omitted", "shardway.specs.omitted", "{object}",
        "Objects whose last valid version is not stored, because those of their namespace exceed 16 MiB.";
    ETCD_FAILURES = "shardway_etcd_failures", "shardway.etcd.failures", "{request}",
        "Requests to the store etcd that failed or timed out. The operator repeats them.";
    ETCD_RELOADS = "shardway_etcd_reloads", "shardway.etcd.reloads", "{reload}",
        "Times that this replica read the whole state from etcd again, because it was far behind or etcd was restored.";
    ETCD_APPEND = "shardway_etcd_append_duration_seconds", "shardway.etcd.append.duration", "s",
        "Time to store one entry in etcd.";
    STREAMS_BEHIND = "shardway_distribute_streams_behind", "shardway.distribute.streams.behind", "{stream}",
        "Delta streams closed because the shard already has a newer revision than this replica.";
    RELAYS_LAGGING = "shardway_distribute_relays_lagging", "shardway.distribute.relays.lagging", "{relay}",
        "Relays to the leader that were too slow and started again with the complete state.";
    RESYNCS_REQUESTED = "shardway_distribute_resyncs", "shardway.distribute.resyncs", "{resync}",
        "Full snapshots of a Gateway or its facts that shards requested.";
    RESYNCS_DELAYED = "shardway_distribute_resyncs_delayed", "shardway.distribute.resyncs.delayed", "{resync}",
        "Requested full snapshots that were delayed because the last one was too recent.";
    DISK_WAITING = "shardway_proxy_disk_waiting", "shardway.proxy.disk.waiting", "{entry}",
        "Active entries that are not yet in the shard's copy on disk.";
    DISK_BEHIND = "shardway_proxy_disk_behind_seconds", "shardway.proxy.disk.behind", "s",
        "Age of the oldest change that is not yet in the shard's copy on disk.";
    DISK_FAILURES = "shardway_proxy_disk_failures", "shardway.proxy.disk.failures", "{write}",
        "Failed writes of the shard's copy on disk. They are retried.";
    CERTIFICATE_EXPIRY = "shardway_certificate_expiry_seconds", "shardway.certificate.expiry", "s",
        "Expiry of this process's own certificate as Unix time; 0 without a certificate.";
    CERTIFICATE_RENEWALS = "shardway_certificate_renewals", "shardway.certificate.renewals", "{certificate}",
        "Renewals of this process's own certificate, by result: renewed, failed.";
    CERTIFICATES_SIGNED = "shardway_certificates_signed", "shardway.certificates.signed", "{request}",
        "Certificate requests of shards, by result: token or certificate (how the shard authenticated), refused, limited, failed.";
    STREAM_HANDSHAKES_FAILED = "shardway_stream_handshakes_failed", "shardway.stream.handshakes.failed", "{connection}",
        "Connections to the operator that were closed before the first request, by cause: tls, timeout, limit.";
    LOG_LINES_DROPPED = "shardway_log_lines_dropped", "shardway.log.lines.dropped", "{line}",
        "Log lines that were lost because standard error was read too slowly.";
    GATEWAY_REQUEST_DURATION = "shardway_proxy_request_duration_seconds", "shardway.proxy.request.duration", "s",
        "Deprecated; use http_server_request_duration_seconds. The same time by tenant and gateway. Only shards with --deprecated-metrics report it.";
    TABLE_APPLY_DURATION = "shardway_proxy_table_apply_duration_seconds", "shardway.proxy.table.apply.duration", "s",
        "Deprecated; use the stage prepare of shardway_propagation_stage_duration_seconds. Time to build the table of a Gateway from a delta.";
    OBJECTS_QUARANTINED = "shardway_objects_quarantined", "shardway.objects.quarantined", "{object}",
        "Deprecated; use shardway_objects_failing. Objects that have a condition with the reason Quarantined.";
    STREAMS_LEFT_TO_OTHERS = "shardway_distribute_streams_left_to_others", "shardway.distribute.streams.left_to_others", "{stream}",
        "Deprecated name of shardway_distribute_streams_behind.";
}
