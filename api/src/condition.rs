//! Condition types and reasons of the Gateway API, and our own. One name each; statuses use no other strings.
//!
//! Source: gateway-api v1.7.0 `apis/v1/{gatewayclass,gateway,listenerset,shared}_types.go`.

/// Condition types.
pub mod types {
    /// The object is valid and taken up by this controller.
    pub const ACCEPTED: &str = "Accepted";
    /// The configuration is served by every live shard of the Gateway.
    pub const PROGRAMMED: &str = "Programmed";
    /// All references were found and are permitted.
    pub const RESOLVED_REFS: &str = "ResolvedRefs";
    /// All addresses that the Gateway asks for are its own.
    pub const ADDRESSES_ASSIGNED: &str = "AddressesAssigned";
    /// The listener conflicts with another one of the same Gateway.
    pub const CONFLICTED: &str = "Conflicted";
    /// The listener's certificates overlap with those of another listener on the port.
    pub const OVERLAPPING_TLS_CONFIG: &str = "OverlappingTLSConfig";
    /// Clients without a valid certificate are accepted, although the Gateway asks for one.
    pub const INSECURE_FRONTEND_VALIDATION_MODE: &str = "InsecureFrontendValidationMode";
    /// Some rules of a route are not served; the others are.
    pub const PARTIALLY_INVALID: &str = "PartiallyInvalid";
    /// The installed CRDs have a version that this controller supports.
    pub const SUPPORTED_VERSION: &str = "SupportedVersion";
    /// Ours, on a Gateway: a policy applies to it, but the status of the policy has no room for it.
    pub const POLICY_ANCESTORS_FULL: &str = "shardway.dev/PolicyAncestorsFull";
    /// Ours, on a Gateway: its tenant may not use some settings for the Service, so they are omitted.
    pub const SETTINGS_OMITTED: &str = "shardway.dev/ServiceSettingsOmitted";
    /// Ours, on a Gateway or ListenerSet: a ClientPolicy targets it (GEP-713).
    pub const CLIENT_POLICY_AFFECTED: &str = "shardway.dev/ClientPolicyAffected";
    /// On a Tenant: it has the shards that its tier requires.
    pub const PLACED: &str = "Placed";
    /// On a Tenant: no count is above its quota, and no object waits for room.
    pub const WITHIN_QUOTA: &str = "WithinQuota";
    /// On a Tenant: no budget has limited its traffic in the last minute.
    pub const WITHIN_BUDGET: &str = "WithinBudget";
    /// Ours, on a Gateway: whether its requests meet the objectives of its tenant.
    pub const WITHIN_ERROR_BUDGET: &str = "shardway.dev/WithinErrorBudget";
    /// Ours, on a route's parent status: which share of the Gateway's shards serve this generation.
    pub const PROPAGATED: &str = "shardway.dev/Propagated";
    /// Ours, on a route's parent status or on a listener: the object is valid, but its clients fail. Present only while it is True.
    pub const DEGRADED: &str = "shardway.dev/Degraded";
}

/// Condition reasons, one word each, as the Gateway API spells them.
pub mod reasons {
    macro_rules! reasons {
        ($($konst:ident = $text:literal),* $(,)?) => {
            $(#[doc = concat!("`", $text, "`")] pub const $konst: &str = $text;)*
            /// All of them.
            pub const ALL: &[&str] = &[$($konst),*];
        };
    }
    reasons! {
        ACCEPTED = "Accepted",
        PROGRAMMED = "Programmed",
        RESOLVED_REFS = "ResolvedRefs",
        NO_CONFLICTS = "NoConflicts",
        PENDING = "Pending",
        INVALID = "Invalid",
        INVALID_PARAMETERS = "InvalidParameters",
        UNSUPPORTED = "Unsupported",
        SUPPORTED_VERSION = "SupportedVersion",
        UNSUPPORTED_VERSION = "UnsupportedVersion",
        LISTENERS_NOT_VALID = "ListenersNotValid",
        LISTENERS_NOT_RESOLVED = "ListenersNotResolved",
        NOT_ALLOWED = "NotAllowed",
        PARENT_NOT_ACCEPTED = "ParentNotAccepted",
        PARENT_NOT_PROGRAMMED = "ParentNotProgrammed",
        TOO_MANY_LISTENERS = "TooManyListeners",
        NO_RESOURCES = "NoResources",
        ADDRESSES_ASSIGNED = "AddressesAssigned",
        NOT_ASSIGNED = "NotAssigned",
        ADDRESS_NOT_ASSIGNED = "AddressNotAssigned",
        ADDRESS_NOT_USABLE = "AddressNotUsable",
        UNSUPPORTED_ADDRESS = "UnsupportedAddress",
        HOSTNAME_CONFLICT = "HostnameConflict",
        PROTOCOL_CONFLICT = "ProtocolConflict",
        PORT_UNAVAILABLE = "PortUnavailable",
        UNSUPPORTED_PROTOCOL = "UnsupportedProtocol",
        UNSUPPORTED_VALUE = "UnsupportedValue",
        INVALID_CERTIFICATE_REF = "InvalidCertificateRef",
        INVALID_CLIENT_CERTIFICATE_REF = "InvalidClientCertificateRef",
        INVALID_CA_CERTIFICATE_REF = "InvalidCACertificateRef",
        INVALID_CA_CERTIFICATE_KIND = "InvalidCACertificateKind",
        NO_VALID_CA_CERTIFICATE = "NoValidCACertificate",
        CONFLICTED = "Conflicted",
        TARGET_NOT_FOUND = "TargetNotFound",
        CONFIGURATION_CHANGED = "ConfigurationChanged",
        INVALID_ROUTE_KINDS = "InvalidRouteKinds",
        REF_NOT_PERMITTED = "RefNotPermitted",
        INVALID_KIND = "InvalidKind",
        BACKEND_NOT_FOUND = "BackendNotFound",
        OVERLAPPING_HOSTNAMES = "OverlappingHostnames",
        OVERLAPPING_CERTIFICATES = "OverlappingCertificates",
        NOT_ALLOWED_BY_LISTENERS = "NotAllowedByListeners",
        NO_MATCHING_LISTENER_HOSTNAME = "NoMatchingListenerHostname",
        NO_MATCHING_PARENT = "NoMatchingParent",
        INVALID_FILTER = "InvalidFilter",
        INCOMPATIBLE_FILTERS = "IncompatibleFilters",
        QUARANTINED = "Quarantined",
        LIMIT_EXCEEDED = "LimitExceeded",
        QUOTA_EXCEEDED = "QuotaExceeded",
        WITHIN_QUOTA = "WithinQuota",
        BUDGET_EXCEEDED = "BudgetExceeded",
        WITHIN_BUDGET = "WithinBudget",
        WITHIN_ERROR_BUDGET = "WithinErrorBudget",
        ERROR_BUDGET_EXHAUSTED = "ErrorBudgetExhausted",
        HOSTNAME_NOT_OWNED = "HostnameNotOwned",
        OVERLAPPING = "Overlapping",
        PLACED = "Placed",
        PROPAGATED = "Propagated",
        WAITING = "Waiting",
        PARTIAL = "Partial",
        PARTIALLY_ASSIGNED = "PartiallyAssigned",
        PARTIALLY_PROGRAMMED = "PartiallyProgrammed",
        OVERRIDDEN = "Overridden",
        RECONCILING = "Reconciling",
        AFFECTED = "Affected",
        NO_BACKEND = "NoBackend",
        NO_ENDPOINTS = "NoEndpoints",
        CERTIFICATE_EXPIRED = "CertificateExpired",
        SHADOWED = "Shadowed",
        RECOVERED = "Recovered",
        INVALID_LISTENER_FILTER = "InvalidListenerFilter",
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
