//! Condition types and reasons of the Gateway API, and our own. Those of a ShardPool are in `operator-infrastructure`.
//!
//! `docs/reference/conditions.md` is generated from the comments here; `perf/tools/reference` describes their form.
//!
//! Source: gateway-api v1.7.0 `apis/v1/{gatewayclass,gateway,listenerset,shared}_types.go`.

pub mod messages;

/// Condition types.
pub mod types {
    /// Whether the object is valid and Shardway takes it up. An accepted object is not necessarily served yet.
    pub const ACCEPTED: &str = "Accepted";
    /// Whether the shards of the Gateway serve the configuration.
    pub const PROGRAMMED: &str = "Programmed";
    /// Whether all objects that the object refers to exist, are valid and are permitted.
    pub const RESOLVED_REFS: &str = "ResolvedRefs";
    /// Whether the Gateway has all addresses that it asks for. Absent until the Gateway is placed.
    pub const ADDRESSES_ASSIGNED: &str = "AddressesAssigned";
    /// Whether the listener conflicts with another one of the same Gateway or its ListenerSets.
    pub const CONFLICTED: &str = "Conflicted";
    /// The hostname or the certificates of the listener overlap with those of another listener on the port, so a client may reuse a
    /// connection for the other listener. Present only while it is True.
    pub const OVERLAPPING_TLS_CONFIG: &str = "OverlappingTLSConfig";
    /// Clients without a valid certificate are accepted, although the Gateway asks for one. Present only while it is True.
    pub const INSECURE_FRONTEND_VALIDATION_MODE: &str = "InsecureFrontendValidationMode";
    /// Some rules of a route are invalid, and the route is served nevertheless. Present only while it is True.
    pub const PARTIALLY_INVALID: &str = "PartiallyInvalid";
    /// Whether the installed CRDs of the Gateway API have a version that Shardway is tested with.
    pub const SUPPORTED_VERSION: &str = "SupportedVersion";
    /// A BackendTLSPolicy applies to the Gateway, but the status of the policy has no room for the Gateway. Present only while it is
    /// True.
    pub const POLICY_ANCESTORS_FULL: &str = "shardway.dev/PolicyAncestorsFull";
    /// The tenant may not use some settings for the Service of the Gateway, so the Service does not get them. Present only while it is
    /// True.
    pub const SETTINGS_OMITTED: &str = "shardway.dev/ServiceSettingsOmitted";
    /// A ClientPolicy has `http3`, but the listener serves only HTTP/1.1 and HTTP/2. Present only while it is True.
    pub const HTTP3_OMITTED: &str = "shardway.dev/HTTP3Omitted";
    /// A ClientPolicy targets the object (GEP-713). Present only while it is True.
    pub const CLIENT_POLICY_AFFECTED: &str = "shardway.dev/ClientPolicyAffected";
    /// A SecurityPolicy targets the object (GEP-713). Present only while it is True.
    pub const SECURITY_POLICY_AFFECTED: &str = "shardway.dev/SecurityPolicyAffected";
    /// A TrafficPolicy targets the object (GEP-713). Present only while it is True.
    pub const TRAFFIC_POLICY_AFFECTED: &str = "shardway.dev/TrafficPolicyAffected";
    /// The policy replaces a restriction of a less specific policy, or such a policy replaces one of its own. Present only while it is
    /// True.
    pub const RESTRICTION_REPLACED: &str = "shardway.dev/RestrictionReplaced";
    /// Whether the tenant has the shards that its tier requires.
    pub const PLACED: &str = "Placed";
    /// Whether no count of the tenant is above its quota, and no object waits for room.
    pub const WITHIN_QUOTA: &str = "WithinQuota";
    /// Whether no budget has limited the traffic of the tenant in the last minute.
    pub const WITHIN_BUDGET: &str = "WithinBudget";
    /// Whether the requests of the Gateway meet the objectives of its tenant. Absent until the Gateway has shards.
    pub const WITHIN_ERROR_BUDGET: &str = "shardway.dev/WithinErrorBudget";
    /// Whether all shards of the Gateway serve the newest generation of the route. Wait for this condition after you apply a route.
    pub const PROPAGATED: &str = "shardway.dev/Propagated";
    /// The object is valid, but its clients fail or reach another route. Present only while it is True.
    pub const DEGRADED: &str = "shardway.dev/Degraded";
}

/// Condition reasons, one word each, as the Gateway API spells them.
pub mod reasons {
    macro_rules! reasons {
        ($($(#[$doc:meta])+ $konst:ident = $text:literal),* $(,)?) => {
            $($(#[$doc])+ pub const $konst: &str = $text;)*
            /// All of them.
            pub const ALL: &[&str] = &[$($konst),*];
        };
    }
    reasons! {
        /// - `Accepted` True on GatewayClass, Gateway, ListenerSet, listener, route, BackendTLSPolicy, ClientPolicy, SecurityPolicy,
        ///   TrafficPolicy, BackendPolicy, XBackend, XBackendTrafficPolicy, XTelemetryPolicy, Tenant: The object is valid. The message can
        ///   name settings that are ignored.
        ACCEPTED = "Accepted",
        /// - `Programmed` True on Gateway, ListenerSet, listener: The shards serve this generation. The condition stays True while a
        ///   later change of a route rolls out.
        /// - `Programmed` True on ClientPolicy, SecurityPolicy, TrafficPolicy: All fields of the policy are in effect for this target.
        ///   Policies on objects below the target can still replace them.
        PROGRAMMED = "Programmed",
        /// - `ResolvedRefs` True on Gateway, listener, route, BackendTLSPolicy, SecurityPolicy, TrafficPolicy, XBackend, XTelemetryPolicy:
        ///   All references are resolved.
        RESOLVED_REFS = "ResolvedRefs",
        /// - `Conflicted` False on listener: The listener has no conflict.
        NO_CONFLICTS = "NoConflicts",
        /// - `Programmed` False on Gateway, ListenerSet, listener: The shards do not serve this generation yet, or a Secret of the
        ///   listener has not been read yet. Fix: Wait. If the state lasts, the message says what the rollout waits for; see also
        ///   `shardway shards`.
        /// - `ResolvedRefs` False on listener, BackendTLSPolicy, XBackend: The operator has not read a Secret or a CA certificate yet. A
        ///   listener stays as it was until then. Fix: Wait. If the state lasts, check that the operator may read the object.
        /// - `ResolvedRefs` False on XBackend: The Service that selects the pods of the XBackend is not written yet. Fix: Wait. If the
        ///   state lasts, check the ResourceQuotas of the namespace.
        /// - `ResolvedRefs` False on SecurityPolicy, TrafficPolicy: The operator has not read a Secret or a ConfigMap yet. Fix: Wait. If
        ///   the state lasts, check that the operator may read the object.
        /// - `Accepted` False on Rollback: The leader has not selected its objects yet. Fix: Wait. It needs format level 3.
        PENDING = "Pending",
        /// - `Accepted` False on GatewayClass, Gateway, ListenerSet, BackendTLSPolicy, ClientPolicy, SecurityPolicy, TrafficPolicy,
        ///   BackendPolicy, XBackend, XBackendTrafficPolicy, XTelemetryPolicy: The newest version of the object cannot be read. The
        ///   message says whether the last valid version is still served. Fix: Correct the field that the message names.
        /// - `Accepted` False on BackendTLSPolicy, XBackend: `wellKnownCACertificates` has a value other than `System`. Fix: Use `System`
        ///   or `caCertificateRefs`.
        /// - `Accepted` False on ClientPolicy, SecurityPolicy, TrafficPolicy: The policy targets a GatewayClass or a Tenant from outside
        ///   the operator's namespace, or targets the Tenant `default`. Fix: Choose the target that the message suggests.
        /// - `Accepted` False on XTelemetryPolicy: A header or an attribute in `spec.tracing` is reserved or unsupported, or there are
        ///   too many. Fix: Remove the entry that the message names.
        /// - `Programmed` False on Gateway: The Gateway is not accepted, none of its listeners can be served, or the API server refuses
        ///   its Service as invalid. Fix: Read the message, `Accepted` and the conditions of the listeners.
        /// - `Programmed` False on listener: The listener cannot be served. Fix: Read `Accepted` and `ResolvedRefs` of the listener, and
        ///   `Accepted` of the Gateway.
        /// - `Programmed` False on ListenerSet: The newest version of the ListenerSet cannot be read. Fix: Read `Accepted`.
        /// - `Programmed` False on ClientPolicy: Some settings are invalid, so only the valid ones apply; or the target has no served
        ///   listener that the fields apply to. Fix: Correct the settings that the message names, or the target.
        /// - `ResolvedRefs` False on route, XTelemetryPolicy: An XBackend in a backendRef has an unsupported `wellKnownCACertificates`.
        ///   Fix: Read the status of the XBackend.
        /// - `shardway.dev/Propagated` False on route: The newest generation is not accepted, is partially invalid while an older one is
        ///   served, or attaches only to listeners that are not served. Fix: Read `Accepted` and `PartiallyInvalid` of the route, and the
        ///   status of the Gateway.
        /// - `Programmed` False on SecurityPolicy, TrafficPolicy: A field cannot work without its reference. The targets of such a
        ///   SecurityPolicy refuse requests. Fix: Read `ResolvedRefs`.
        /// - `ResolvedRefs` False on SecurityPolicy, TrafficPolicy: A Secret or a ConfigMap is missing, or some of its content is
        ///   unusable. Fix: Create or correct the object that the message names.
        /// - `Accepted` False on SecurityPolicy, TrafficPolicy, BackendPolicy: The kind needs a higher format level, or the installation
        ///   forbids external issuers or TLS without verification. Fix: Follow the message.
        /// - `Accepted` False on Rollback: The history lacks its revision, or restrictions would be lost. Fix: Do what the message says.
        INVALID = "Invalid",
        /// - `Accepted` False on GatewayClass: `spec.parametersRef` names neither the ShardPool of this installation nor a Gateway that
        ///   can provide a shared address. With a wrong ShardPool, the Gateways of the class use default parameters. Fix: Correct or
        ///   remove the reference.
        /// - `Accepted` False on Gateway: The object in `spec.infrastructure.parametersRef` is missing or invalid, or the Gateway that
        ///   provides the shared address is. Fix: Correct the object that the message names.
        INVALID_PARAMETERS = "InvalidParameters",
        /// The Gateway API defines this reason for a GatewayClass. Shardway does not write it.
        UNSUPPORTED = "Unsupported",
        /// - `SupportedVersion` True on GatewayClass: All CRDs have a tested version, or the objects come from a folder.
        SUPPORTED_VERSION = "SupportedVersion",
        /// - `SupportedVersion` False on GatewayClass: Some CRDs have an untested version. Shardway serves the fields that the versions
        ///   have in common. Fix: Install a version that the message names.
        UNSUPPORTED_VERSION = "UnsupportedVersion",
        /// - `Accepted` True on Gateway, ListenerSet: Some listeners are invalid or cannot be served; the others are served. Fix: Read
        ///   the conditions of the listeners.
        /// - `Accepted` False on Gateway, ListenerSet: No listener is valid. Fix: Read the conditions of the listeners.
        /// - `Programmed` False on ListenerSet: No listener can be served. Fix: Read the conditions of the listeners.
        LISTENERS_NOT_VALID = "ListenersNotValid",
        /// - `ResolvedRefs` False on Gateway: The listeners that the message names have unresolved references. Fix: Read `ResolvedRefs`
        ///   of these listeners.
        LISTENERS_NOT_RESOLVED = "ListenersNotResolved",
        /// - `Accepted` False on ListenerSet: The Gateway does not allow ListenerSets from this namespace. Fix: Allow the namespace in
        ///   `spec.allowedListeners` of the Gateway.
        /// - `Programmed` False on ListenerSet: The Gateway does not allow the ListenerSet. Fix: Read `Accepted`.
        /// - `shardway.dev/ServiceSettingsOmitted` True on Gateway: The message lists the annotations and parameters that the Service
        ///   does not get. Fix: Remove the settings, or ask an administrator to allow them in `spec.service` of the Tenant.
        /// - `shardway.dev/HTTP3Omitted` True on listener: The pool does not allow HTTP/3. Fix: Ask an administrator to set `spec.http3` of the
        ///   ShardPool to Allowed.
        NOT_ALLOWED = "NotAllowed",
        /// - `Accepted` False on ListenerSet: The Gateway is not accepted. Fix: Read the status of the Gateway.
        /// - `Programmed` False on ListenerSet: The Gateway is not accepted. Fix: Read the status of the Gateway.
        PARENT_NOT_ACCEPTED = "ParentNotAccepted",
        /// - `Programmed` False on ListenerSet: The Gateway has no usable address, port or Service. Fix: Read `Programmed` of the
        ///   Gateway.
        PARENT_NOT_PROGRAMMED = "ParentNotProgrammed",
        /// - `Accepted` False on listener: The Gateway and its ListenerSets have reached the limit for listeners or for ports that the
        ///   message states. Fix: Use several Gateways.
        TOO_MANY_LISTENERS = "TooManyListeners",
        /// - `Programmed` False on Gateway: The shards have no free port for the Gateway, or the API server forbids its Service, for
        ///   example by a ResourceQuota or an admission policy. Fix: Remove the cause in the message, or delete unused Gateways.
        /// - `Placed` False on Tenant: The pool is too small for the tier `Dedicated`, so the tier `Shuffle` applies. Fix: Raise
        ///   `spec.shards` or `spec.autoscaling.maxShards` of the ShardPool.
        NO_RESOURCES = "NoResources",
        /// - `AddressesAssigned` True on Gateway: The message lists the addresses.
        ADDRESSES_ASSIGNED = "AddressesAssigned",
        /// - `AddressesAssigned` False on Gateway: The Gateway has no address, or not the requested one. Fix: Read the message and
        ///   `Programmed`.
        NOT_ASSIGNED = "NotAssigned",
        /// - `Programmed` False on Gateway: The Service has no address yet or lacks the requested one, or another object has the name of
        ///   the Service. Without a cluster, the range of addresses is exhausted. Fix: Read the Events of the Service. Type
        ///   `LoadBalancer` needs a load balancer controller. Without a cluster, widen `--address-range`.
        ADDRESS_NOT_ASSIGNED = "AddressNotAssigned",
        /// - `Programmed` False on Gateway: An address in `spec.addresses` is invalid, in use or not on this machine, or the load
        ///   balancer has assigned another one. Without a cluster, the port on the address can also be taken. Fix: Correct or remove
        ///   `spec.addresses`, or use another port.
        ADDRESS_NOT_USABLE = "AddressNotUsable",
        /// - `Accepted` False on Gateway: An entry of `spec.addresses` has a type other than `IPAddress` or has `routability` without a
        ///   cluster, or the class shares one address. Fix: Correct or remove the entry.
        /// - `Programmed` False on Gateway: The Service cannot have an address of the requested type. Fix: Use the type `IPAddress`.
        UNSUPPORTED_ADDRESS = "UnsupportedAddress",
        /// - `Accepted` False on listener: Another listener has the same port and hostname: in the Gateway, in an older ListenerSet, or
        ///   in an older Gateway on the shared address. Fix: Change or remove one of the two listeners.
        /// - `Conflicted` True on listener: Another listener of the Gateway or of an older ListenerSet has the same port and hostname.
        ///   Fix: Change or remove one of the two listeners.
        /// - `Programmed` False on listener: The listener is not served because of the conflict. Fix: Read `Conflicted`.
        /// - `Accepted` False on Tenant: Another Tenant has the same hostname or a name above it. On shared addresses, the name belongs
        ///   to the older Tenant. Fix: Remove the name from `spec.hostnames` of one Tenant.
        HOSTNAME_CONFLICT = "HostnameConflict",
        /// - `Accepted` False on listener: Another listener uses the port with an incompatible protocol. Fix: Use another port.
        /// - `Conflicted` True on listener: Another listener uses the port with an incompatible protocol. Fix: Use another port.
        /// - `Programmed` False on listener: The listener is not served because of the conflict. Fix: Read `Conflicted`.
        /// - `shardway.dev/HTTP3Omitted` True on listener: A UDP listener has the port, or `proxyProtocol`, `tls` or `alpn` of a ClientPolicy
        ///   rules HTTP/3 out. Fix: Follow the message.
        PROTOCOL_CONFLICT = "ProtocolConflict",
        /// - `Accepted` False on listener: The port cannot be bound or assigned, or the shared address does not have this port with this
        ///   protocol. Fix: Free the port, or use another one.
        /// - `shardway.dev/HTTP3Omitted` True on listener: The UDP port cannot be bound or assigned. Fix: Free the port.
        PORT_UNAVAILABLE = "PortUnavailable",
        /// - `Accepted` False on listener: The protocol is not HTTP, HTTPS, TLS, TCP or UDP. A shared address supports only the first
        ///   three. Fix: Change the protocol, or use a class with an address for each Gateway.
        /// - `ResolvedRefs` False on route, XTelemetryPolicy: The `appProtocol` of the backend's port does not suit this kind of route,
        ///   or requires TLS. Fix: Change `appProtocol`, or create a BackendTLSPolicy for the Service.
        UNSUPPORTED_PROTOCOL = "UnsupportedProtocol",
        /// - `Accepted` False on route: The route cannot be read, uses an unsupported feature, or has no valid rule and no earlier
        ///   version to fall back to. The message says whether the last valid version is still served. Fix: Correct the field that the message names.
        /// - `Accepted` False on listener: `tls` or `filters` does not suit the protocol, or a listener of a ListenerSet has no hostname
        ///   on a shared address. Fix: Correct the field that the message names.
        /// - `Accepted` False on XBackend, XBackendTrafficPolicy: `sessionPersistence` is invalid, or the external hostname of an
        ///   XBackend is invalid or disabled. Fix: Correct the field. An administrator enables external names with the chart value
        ///   `operator.externalNames`.
        /// - `Accepted` False on Tenant: A budget is 0 and is ignored, or the Tenant has hostnames but selects no namespace. Fix: Correct
        ///   the field that the message names.
        /// - `ResolvedRefs` False on route, XTelemetryPolicy: The backend is a Service of Shardway itself, an external name that is
        ///   disabled, or an XBackend that is not accepted. A Service whose `shardway.dev/wake` annotations are invalid or disabled also
        ///   has this reason, but is served. Fix: Follow the message.
        /// - `ResolvedRefs` False on route: A field of an ExternalAuth filter is invalid, so the requests of its rule fail. Fix: Correct the
        ///   field that the message names.
        /// - `PartiallyInvalid` True on route: A message that starts with "Dropped Rule" lists the rules that are not served. With "Fall
        ///   Back", the last version without invalid rules is served instead. Fix: Correct the rules that the message names.
        UNSUPPORTED_VALUE = "UnsupportedValue",
        /// - `ResolvedRefs` False on listener: `tls.certificateRefs` is empty, names an object that is not a valid TLS Secret, or exceeds
        ///   the Gateway's limit for Secrets. Fix: Create or correct the Secret, with the type `kubernetes.io/tls`.
        INVALID_CERTIFICATE_REF = "InvalidCertificateRef",
        /// - `ResolvedRefs` False on Gateway, XBackend: `clientCertificateRef` does not name a valid TLS Secret. The backends of a
        ///   Gateway then get no certificate. Fix: Create or correct the Secret, with the type `kubernetes.io/tls`.
        /// - `Accepted` False on XBackend: The client certificate is not resolved, so requests fail. Fix: Read `ResolvedRefs`.
        /// - `ResolvedRefs` False on route, XTelemetryPolicy: The client certificate of an XBackend in a backendRef is not resolved. Fix:
        ///   Read the status of the XBackend.
        INVALID_CLIENT_CERTIFICATE_REF = "InvalidClientCertificateRef",
        /// - `ResolvedRefs` False on listener, BackendTLSPolicy, XBackend: An object in `caCertificateRefs` is missing or has no valid
        ///   certificate. Fix: Create or correct the object that the message names.
        INVALID_CA_CERTIFICATE_REF = "InvalidCACertificateRef",
        /// - `ResolvedRefs` False on listener: An entry of `caCertificateRefs` in `spec.tls.frontend` of the Gateway has an unsupported
        ///   kind. Fix: Use a ConfigMap, a Secret or, if the cluster has the kind, a ClusterTrustBundle.
        INVALID_CA_CERTIFICATE_KIND = "InvalidCACertificateKind",
        /// - `Accepted` False on listener, BackendTLSPolicy, XBackend: No entry of `caCertificateRefs` is usable, so no certificate of a
        ///   client or backend can be valid. Fix: Read `ResolvedRefs`.
        /// - `ResolvedRefs` False on route, XTelemetryPolicy: The BackendTLSPolicy or XBackend of a backend trusts no certificate
        ///   authority, or its BackendPolicy has `tls` and is not accepted, so connections fail. Fix: Read the status of that object.
        NO_VALID_CA_CERTIFICATE = "NoValidCACertificate",
        /// - `Accepted` False on BackendTLSPolicy, BackendPolicy, XBackendTrafficPolicy, XTelemetryPolicy: Another policy of this kind has
        ///   precedence for the same target. Fix: Merge the two policies.
        CONFLICTED = "Conflicted",
        /// - `Accepted` False on BackendTLSPolicy, ClientPolicy, SecurityPolicy, TrafficPolicy, BackendPolicy: The target does not exist,
        ///   or has no port, listener or rule with the `sectionName`. With a wrong `sectionName` in a SecurityPolicy, the whole object
        ///   refuses requests.
        ///   With a wrong name, it still applies to the targets that edits have removed. Fix: Correct `spec.targetRefs`, or create the target.
        TARGET_NOT_FOUND = "TargetNotFound",
        /// - `InsecureFrontendValidationMode` True on Gateway: `spec.tls.frontend` has the mode `AllowInsecureFallback`. Fix: Use
        ///   `AllowValidOnly`, unless the backends check the clients.
        CONFIGURATION_CHANGED = "ConfigurationChanged",
        /// - `ResolvedRefs` False on listener: `allowedRoutes.kinds` has a kind that the protocol cannot carry. Fix: Remove the kind.
        INVALID_ROUTE_KINDS = "InvalidRouteKinds",
        /// - `ResolvedRefs` False on Gateway, listener, route, SecurityPolicy, XBackend, XTelemetryPolicy: No ReferenceGrant permits a
        ///   reference to another namespace. An XBackend of another namespace is never permitted. Fix: Create a ReferenceGrant in the
        ///   namespace of the target, or an XBackend in your own namespace.
        /// - `Accepted` False on XBackend: The reference to the client certificate is not permitted, so requests fail. Fix: Read
        ///   `ResolvedRefs`.
        REF_NOT_PERMITTED = "RefNotPermitted",
        /// - `ResolvedRefs` False on route, SecurityPolicy, XTelemetryPolicy: A backendRef names neither a core Service nor an XBackend.
        ///   Fix: Correct `kind` and `group`.
        /// - `ResolvedRefs` False on BackendTLSPolicy, XBackend: An entry of `caCertificateRefs` has an unsupported kind. Fix: Use a
        ///   ConfigMap, a Secret or, if the cluster has the kind, a ClusterTrustBundle.
        INVALID_KIND = "InvalidKind",
        /// - `ResolvedRefs` False on route, SecurityPolicy, XTelemetryPolicy: The Service or XBackend does not exist or lacks the port, or
        ///   the backendRef of a Service has no port. Fix: Create the backend, or correct the backendRef.
        BACKEND_NOT_FOUND = "BackendNotFound",
        /// - `OverlappingTLSConfig` True on listener: The hostname overlaps with that of the listeners in the message. Fix: If the
        ///   overlap is not intended, use distinct hostnames or ports.
        OVERLAPPING_HOSTNAMES = "OverlappingHostnames",
        /// - `OverlappingTLSConfig` True on listener: Names in the certificates overlap with those of the listeners in the message. Fix:
        ///   If the overlap is not intended, use certificates with distinct names.
        OVERLAPPING_CERTIFICATES = "OverlappingCertificates",
        /// - `Accepted` False on route: No selected listener allows this kind of route from this namespace. Fix: Check `allowedRoutes`
        ///   and the protocol of the listener.
        NOT_ALLOWED_BY_LISTENERS = "NotAllowedByListeners",
        /// - `Accepted` False on route: No hostname of the route matches a selected listener. The message lists the listeners. Fix:
        ///   Change `spec.hostnames` or the listener.
        NO_MATCHING_LISTENER_HOSTNAME = "NoMatchingListenerHostname",
        /// - `Accepted` False on route: The parent has no valid listener, or none with the `sectionName` and `port` of the parentRef.
        ///   Fix: Correct the parentRef, or read the status of the parent.
        NO_MATCHING_PARENT = "NoMatchingParent",
        /// - `ResolvedRefs` False on route: An ExtensionRef does not name a valid RouteFilter, or a backendRef has an ExternalAuth or
        ///   ExtensionRef filter. The affected requests get status 500. Fix: Create or correct the RouteFilter, or move the filter to the
        ///   rule.
        INVALID_FILTER = "InvalidFilter",
        /// - `Accepted` False on route: No rule can be served, and the first one combines filters that exclude each other, such as
        ///   RequestRedirect and URLRewrite. Fix: Keep one of the filters.
        INCOMPATIBLE_FILTERS = "IncompatibleFilters",
        /// - `Accepted` False on GatewayClass, Gateway, route: The translation of the object, or of the route's Gateway, failed because
        ///   of a bug in Shardway. Fix: Revert the last change of the object, and report the bug with the operator's log.
        QUARANTINED = "Quarantined",
        /// - `Accepted` False on route: The routes of the namespace exceed the limit for the size of their configuration, and this route
        ///   is one of the youngest. Fix: Delete routes, simplify regular expressions, or ask an administrator to raise
        ///   `--namespace-max-mib`.
        /// - `Accepted` False on ClientPolicy, SecurityPolicy, TrafficPolicy: The target or the namespace has too many older policies of this kind, or they
        ///   are too large. The target of such a SecurityPolicy refuses requests. Fix: Merge some of the policies.
        /// - `shardway.dev/PolicyAncestorsFull` True on Gateway: The status of the policy lists 16 other Gateways already. The policy
        ///   applies nevertheless. Fix: Read `ResolvedRefs` of the routes to see whether the policy works.
        LIMIT_EXCEEDED = "LimitExceeded",
        /// - `Accepted` False on Gateway, listener, route: The tenant has used up a quota. The object is admitted when there is room, the
        ///   oldest first. Fix: Delete other objects, or ask an administrator to raise `spec.quota` of the Tenant.
        /// - `ResolvedRefs` False on listener: Only some certificates of the listener fit into the quota; the others are not served. Fix:
        ///   Remove certificates, or ask an administrator to raise `spec.quota.certificates` of the Tenant.
        /// - `WithinQuota` False on Tenant: A count is above its quota, or objects wait for room. Served objects stay. Fix: Raise
        ///   `spec.quota`, or delete objects.
        QUOTA_EXCEEDED = "QuotaExceeded",
        /// - `WithinQuota` True on Tenant: No object is refused.
        WITHIN_QUOTA = "WithinQuota",
        /// - `WithinBudget` False on Tenant: The budget that the message names has limited traffic in the last minute. Fix: See `shardway
        ///   top`. Raise `spec.budget` if the traffic is wanted.
        BUDGET_EXCEEDED = "BudgetExceeded",
        /// - `WithinBudget` True on Tenant: No budget has limited traffic in the last minute.
        WITHIN_BUDGET = "WithinBudget",
        /// - `shardway.dev/WithinErrorBudget` True on Gateway: No error budget of the last 30 days is exhausted.
        WITHIN_ERROR_BUDGET = "WithinErrorBudget",
        /// - `shardway.dev/WithinErrorBudget` False on Gateway: An error budget of the last 30 days is exhausted. Fix: See `shardway slo
        ///   NAMESPACE/NAME`.
        ERROR_BUDGET_EXHAUSTED = "ErrorBudgetExhausted",
        /// - `Accepted` False on listener, route: The hostname belongs to another tenant. On a shared address, the tenant must own the
        ///   hostname. Fix: Use another name, or ask an administrator to add the name to `spec.hostnames` of the Tenant.
        HOSTNAME_NOT_OWNED = "HostnameNotOwned",
        /// - `PartiallyInvalid` True on Ingress: A setting that can restrict access is unsupported or invalid, so its paths answer 500. Fix:
        ///   Correct the annotation, or list it in `shardway.dev/ignore-annotations`.
        SETTING_REFUSED = "SettingRefused",
        /// - `shardway.dev/Degraded` True on Ingress: The Ingress is served without a setting or a path. Fix: Follow the message.
        SETTING_OMITTED = "SettingOmitted",
        /// - `shardway.dev/Propagated` False on Ingress: Shardway does not serve the class of the Ingress. Fix: Add the class to the value
        ///   `ingress.adopt` of the chart.
        OTHER_CLASS = "OtherClass",
        /// - `shardway.dev/Propagated` False on route, Ingress, TrafficPolicy, BackendPolicy: A Rollback serves an earlier version. Fix: Correct the object, and
        ///   delete the Rollback.
        /// - `Accepted` True on Rollback: Its objects are pinned.
        PINNED = "Pinned",
        /// - `shardway.dev/Degraded` True on Rollback: An earlier version cannot be served as it was, for example because its Service is
        ///   gone. Fix: Create what the message names, or delete the Rollback.
        PINNED_VERSION_INVALID = "PinnedVersionInvalid",
        /// - `shardway.dev/Propagated` False on route, Ingress, TrafficPolicy, BackendPolicy: This version is tried on one shard, or waits for its turn. Fix: Wait; see
        ///   `shardway rollout`.
        STAGED = "Staged",
        /// - `shardway.dev/Propagated` False on route, Ingress, TrafficPolicy, BackendPolicy: This version has failed on one shard, so the previous one is served. Fix: Change
        ///   the object.
        /// - `shardway.dev/Degraded` True on route, Ingress, TrafficPolicy, BackendPolicy: The same, as a problem. Fix: Change the object.
        REVERTED = "Reverted",
        /// - `shardway.dev/Propagated` False on route, Ingress, TrafficPolicy, BackendPolicy: Other objects of its batch are missing or invalid. Fix: Apply them, or correct
        ///   `shardway.dev/batch-size`.
        /// - `shardway.dev/Degraded` True on route, Ingress, TrafficPolicy, BackendPolicy: The batch has been incomplete for a minute. Fix: Apply the missing objects.
        BATCH_INCOMPLETE = "BatchIncomplete",
        /// - `shardway.dev/Degraded` True on Rollback: The newest versions return within 15 minutes. Fix: Correct them, or change `spec.until`.
        EXPIRING = "Expiring",
        /// - `Accepted` True on Rollback: Its time has passed, so it pins nothing.
        EXPIRED = "Expired",
        /// - `Accepted` False on Tenant: Another Tenant selects the same namespace, which belongs to the older Tenant. Fix: Change a
        ///   selector or the labels of the namespace.
        OVERLAPPING = "Overlapping",
        /// - `Placed` True on Tenant: The tier is in effect.
        PLACED = "Placed",
        /// - `shardway.dev/Propagated` True on route: All shards serve this generation. The message has their number and the revision.
        /// - `shardway.dev/Propagated` True on Rollback: All live shards serve the earlier versions.
        PROPAGATED = "Propagated",
        /// - `shardway.dev/Propagated` False on route: The revision with this generation is being rolled out. Fix: Wait. If the state
        ///   lasts, the message says what the rollout waits for.
        /// - `shardway.dev/Propagated` False on Rollback: The earlier versions are being rolled out. Fix: Wait.
        WAITING = "Waiting",
        /// - `Programmed` True on Gateway, ListenerSet, listener: Only some shards serve the Gateway; the message names the missing ones.
        ///   The status stays True, because tools remove the DNS records of Gateways that are not programmed. Fix: See `shardway shards`.
        /// - `shardway.dev/Propagated` False on route: Only some shards serve this generation; the message names the missing ones. Fix:
        ///   See `shardway shards`.
        PARTIAL = "Partial",
        /// - `AddressesAssigned` False on Gateway: The Gateway has only some of the addresses that it requests with `routability`. Fix:
        ///   Correct or remove the entries of `spec.addresses` that the message names.
        PARTIALLY_ASSIGNED = "PartiallyAssigned",
        /// - `Programmed` True on ClientPolicy, SecurityPolicy, TrafficPolicy: Some fields are in effect, and other policies override the
        ///   rest. The message lists both.
        ///   Also for a SecurityPolicy or TrafficPolicy on the front of a shared address, whose members do not get it.
        PARTIALLY_PROGRAMMED = "PartiallyProgrammed",
        /// - `Programmed` False on ClientPolicy, SecurityPolicy, TrafficPolicy: Other policies override all fields for this target. Fix:
        ///   If that is not intended, change the policies that the message names.
        OVERRIDDEN = "Overridden",
        /// - `Programmed` False on ClientPolicy, SecurityPolicy, TrafficPolicy: The shards of the Gateway do not serve this generation
        ///   yet. Fix: Wait.
        RECONCILING = "Reconciling",
        /// - `shardway.dev/ClientPolicyAffected` True on Gateway, ListenerSet: The message names the policies. Their status says which
        ///   fields are in effect.
        /// - `shardway.dev/SecurityPolicyAffected` True on Gateway, ListenerSet, route: The message names the policies. `shardway explain`
        ///   shows which fields apply to a request.
        /// - `shardway.dev/TrafficPolicyAffected` True on Gateway, ListenerSet, route: The message names the policies. `shardway explain`
        ///   shows which fields apply to a request.
        AFFECTED = "Affected",
        /// - `shardway.dev/Degraded` True on route: A rule has no backendRef with a weight above 0 and no filter that responds, so its
        ///   requests fail. Fix: Add a backend, a redirect or a direct response.
        NO_BACKEND = "NoBackend",
        /// - `shardway.dev/Degraded` True on route: A backend has no ready endpoint. Fix: Check the selector of the Service and the
        ///   readiness of its pods. Without a cluster, add the annotation `shardway.dev/endpoints`.
        NO_ENDPOINTS = "NoEndpoints",
        /// - `shardway.dev/Degraded` True on listener: A certificate of the listener has expired. Fix: Renew the certificate in the
        ///   Secret.
        CERTIFICATE_EXPIRED = "CertificateExpired",
        /// - `shardway.dev/Degraded` True on listener: No certificate of the listener has its hostname. Clients decide whether they accept
        ///   that, so no command fails because of it. Fix: Put a certificate for the hostname into the Secret.
        CERTIFICATE_NAME_MISMATCH = "CertificateNameMismatch",
        /// - `shardway.dev/Degraded` True on route: An older route gets all traffic of the listener. Fix: Delete that route, or use
        ///   another listener.
        SHADOWED = "Shadowed",
        /// - `shardway.dev/RestrictionReplaced` True on SecurityPolicy, TrafficPolicy, Ingress: Two policies set the same field, and the winner can
        ///   admit requests that the other one refuses, or lacks one of its processors. Fix: If both must apply, give one of them `strategy: Additive`.
        REPLACED = "Replaced",
        /// - Event Normal on Gateway, ListenerSet, route: The condition `shardway.dev/Degraded` or `PartiallyInvalid` has ended, and no
        ///   worse problem has replaced it.
        RECOVERED = "Recovered",
        /// - `Accepted` False on listener: An entry of `filters.requests` is invalid or has an unsupported type, or the filters exceed 8
        ///   KiB. Requests get status 500. Fix: Correct the filter that the message names.
        INVALID_LISTENER_FILTER = "InvalidListenerFilter",
        /// - `ResolvedRefs` False on listener: A filter refers to a RouteFilter or a backend that is missing or invalid. Fix: Create or
        ///   correct the object that the message names.
        INVALID_LISTENER_FILTER_REF = "InvalidListenerFilterRef",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Source: Kubernetes, validation of `metav1.Condition`: an API server refuses a status with any other.
    #[test]
    fn reasons_are_words_that_a_condition_may_have() {
        for reason in reasons::ALL {
            let is_word = |c: char| c.is_ascii_alphanumeric() || "_,:".contains(c);
            let ends = |c: char| c.is_ascii_alphanumeric() || c == '_';
            assert!(
                reason.starts_with(|c: char| c.is_ascii_alphabetic())
                    && reason.chars().all(is_word)
                    && reason.ends_with(ends),
                "{reason}"
            );
        }
    }
}
