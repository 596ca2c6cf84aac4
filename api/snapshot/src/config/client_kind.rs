//! The fields of ClientPolicies without their values, and where each one applies.
#![deny(
    clippy::wildcard_enum_match_arm,
    clippy::match_wildcard_for_single_variants
)]

use super::ClientField;

/// Defines [`ClientFieldKind`] and its list from the same lines, so that the list lacks no kind.
macro_rules! kinds {
    ($($variant:ident => $name:literal,)+) => {
        /// A variant of [`ClientField`] without its value.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum ClientFieldKind {
            $(#[doc = concat!("`", $name, "`.")] $variant,)+
        }

        impl ClientFieldKind {
            /// All kinds, in the order in which a listener stores its settings.
            pub const ALL: [Self; [$($name),+].len()] = [$(Self::$variant),+];

            /// The name of the field in the spec.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }
        }

        impl ClientField {
            /// The field that this is a value of.
            pub const fn kind(&self) -> ClientFieldKind {
                match self {
                    $(Self::$variant(_) => ClientFieldKind::$variant,)+
                }
            }
        }
    };
}

// Another order of these lines would change the bytes of stored listeners.
kinds! {
    ProxyProtocol => "proxyProtocol",
    Timeouts => "timeouts",
    Limits => "limits",
    HeaderCase => "headerCase",
    EarlyHints => "earlyHints",
    Http3 => "http3",
    ClientIp => "clientIP",
    Tls => "tls",
    ClientCertificate => "clientCertificate",
    Paths => "paths",
    Headers => "headers",
    Alpn => "alpn",
    IngressNginx => "ingressNginx",
}

impl ClientFieldKind {
    /// The kind with this name in the spec.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Whether the field applies before the listener of a connection is known. It is then equal for
    /// all listeners of a port.
    pub const fn is_of_port(self) -> bool {
        match self {
            Self::ProxyProtocol
            | Self::Timeouts
            | Self::Limits
            | Self::HeaderCase
            | Self::EarlyHints
            | Self::Http3 => true,
            Self::ClientIp
            | Self::Tls
            | Self::ClientCertificate
            | Self::Paths
            | Self::Headers
            | Self::Alpn
            | Self::IngressNginx => false,
        }
    }
}

impl ClientField {
    /// The name of the field in the spec.
    pub const fn name(&self) -> &'static str {
        self.kind().name()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fields_keep_their_released_order() {
        assert_eq!(
            ClientFieldKind::ALL.map(ClientFieldKind::name).join(" "),
            "proxyProtocol timeouts limits headerCase earlyHints http3 \
             clientIP tls clientCertificate paths headers alpn ingressNginx"
        );
    }
}
