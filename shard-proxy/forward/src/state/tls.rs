//! TLS settings of ports. The listener, its certificates and how clients are validated are looked up in the Gateway's current table.

mod choice;
mod tickets;

use std::sync::Arc;

use api::ListenerKey;
use api_snapshot::config::{ClientValidation, ListenerProtocol, TlsMode, TlsParameters};
use parking_lot::Mutex;
use rustls::ServerConfig;
use rustls::crypto::CryptoProvider;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{
    ClientHello, NoClientAuth, NoServerSessionStorage, ProducesTickets, ResolvesServerCert,
    WebPkiClientVerifier,
};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};
use rustls_pki_types::{CertificateDer, UnixTime};

use crate::protocol::client_verifier::{AnyClient, TrustedClient};
use crate::protocol::credentials::{Authorities, Credentials, are_same};
use crate::state::gateway::Gateway;

use self::choice::Offer;
use self::tickets::SharedTickets;

/// Largest size of the names of authorities that are sent to clients, bytes. They help a client to select its certificate. Larger lists are
/// left out: each handshake would need the memory.
const HINTS_BYTES_MAX: usize = 8 * 1024;

/// TLS settings of one port of a Gateway: TLS 1.2 and 1.3. Each listener has its own ticket keys, so that sessions are never
/// resumed across tenants; see [`tickets`].
pub(crate) struct TlsPort {
    certificates: Arc<PortCertificates>,
    tls12_tickets: Arc<dyn ProducesTickets>,
    without_client_auth: Configs,
    /// For the last validation of clients that was needed.
    with_client_auth: Mutex<Option<Configs>>,
}

#[derive(Clone)]
struct Configs {
    /// For HTTPS listeners: HTTP/2 and HTTP/1.1 by ALPN.
    http: Arc<ServerConfig>,
    /// For TLS listeners. Only a ClientPolicy can tell the protocol of the backend.
    stream: Arc<ServerConfig>,
    client_auth: Option<Arc<ClientAuth>>,
    clients: Arc<dyn ClientCertVerifier>,
}

/// The validation that a client has passed in its handshake.
#[derive(Debug)]
pub(crate) struct ClientAuth {
    validation: ClientValidation,
    authorities: Vec<Arc<Authorities>>,
    /// Set if certificates are optional, and a ClientPolicy tells backends about a valid one.
    optional: Option<Arc<TrustedClient>>,
}

/// How a connection continues after its ClientHello.
pub(crate) enum TlsAction {
    /// HTTP within TLS that ends here.
    Http(Arc<ServerConfig>, Option<Arc<ClientAuth>>),
    /// A tunnel within TLS that ends here.
    Tunnel(Arc<ServerConfig>, Option<Arc<ClientAuth>>, ListenerKey),
    /// A tunnel for the bytes of the client, ClientHello included.
    Passthrough(ListenerKey),
}

impl TlsPort {
    pub(crate) fn new(
        gateway: Arc<Gateway>,
        port: u16,
        credentials: Arc<Credentials>,
    ) -> Result<Arc<Self>, rustls::Error> {
        let certificates = Arc::new(PortCertificates {
            gateway,
            port,
            credentials,
        });
        let clients = Arc::new(NoClientAuth);
        Ok(Arc::new(Self {
            without_client_auth: Configs::new(&certificates, clients, None)?,
            with_client_auth: Mutex::default(),
            certificates,
            tls12_tickets: rustls::crypto::aws_lc_rs::Ticketer::new()?,
        }))
    }

    /// Selects the listener for a server name, which is lower-case and empty if the client sent none. `None` if no
    /// listener takes it.
    pub(crate) fn select(&self, server_name: &str) -> Option<TlsAction> {
        let PortCertificates { gateway, port, .. } = &*self.certificates;
        let table = gateway.table.load();
        let listener = table.listener_for(*port, server_name);
        let listener = listener.filter(|listener| !listener.spec.is_closed)?;
        let reads_certificate = || {
            let nginx = table
                .listener_extensions(*port, server_name)
                .and_then(|of| of.client_policy.nginx);
            nginx.is_some_and(|nginx| nginx.certificate.is_some())
        };
        let configs = || {
            let configs = match &listener.spec.client_validation {
                None => self.without_client_auth.clone(),
                Some(validation) => self.with_client_auth(validation, reads_certificate())?,
            };
            let Some(extensions) = table.listener_extensions(*port, server_name) else {
                return Some(configs);
            };
            let policy = &extensions.client_policy;
            let configs = match &policy.tls {
                Some(parameters) => configs.restricted(parameters).ok()?,
                None => configs,
            };
            Some(configs.with_protocols(&policy.alpn))
        };
        let with_tickets = |mut config: Arc<ServerConfig>| {
            // A resumed session is not validated again, and could outlive the certificate of its client.
            if listener
                .spec
                .client_validation
                .as_ref()
                .is_none_or(|validation| !validation.required && !reads_certificate())
            {
                Arc::make_mut(&mut config).ticketer =
                    SharedTickets::new(&self.certificates, listener, &self.tls12_tickets);
            }
            config
        };
        match listener.spec.protocol {
            ListenerProtocol::Https => {
                let configs = configs()?;
                Some(TlsAction::Http(
                    with_tickets(configs.http),
                    configs.client_auth,
                ))
            }
            ListenerProtocol::Tls(TlsMode::Terminate) => {
                let Configs {
                    stream,
                    client_auth,
                    ..
                } = configs()?;
                let listener = listener.key.clone();
                Some(TlsAction::Tunnel(
                    with_tickets(stream),
                    client_auth,
                    listener,
                ))
            }
            ListenerProtocol::Tls(TlsMode::Passthrough) => {
                Some(TlsAction::Passthrough(listener.key.clone()))
            }
            // The port changed its protocol, and its socket is about to close.
            _ => None,
        }
    }

    /// Whether a connection satisfies a validation that can be newer than the connection. `client_auth` is that of its handshake.
    pub(crate) fn satisfies(
        &self,
        validation: &ClientValidation,
        client_auth: Option<&ClientAuth>,
    ) -> bool {
        let credentials = &self.certificates.credentials;
        !validation.required && client_auth.is_none_or(|of| of.optional.is_none())
            || client_auth.is_some_and(|of| {
                of.is_for(validation, &credentials.authorities(&validation.trust))
            })
    }

    /// Settings for a validation of clients. `None` if no certificate can be valid: then the listener refuses all clients.
    fn with_client_auth(
        &self,
        validation: &ClientValidation,
        reads_certificate: bool,
    ) -> Option<Configs> {
        let is_optional = !validation.required && reads_certificate;
        let credentials = &self.certificates.credentials;
        let authorities = credentials.authorities(&validation.trust);
        let mut last = self.with_client_auth.lock();
        let is_same = |last: &&Configs| {
            let client_auth = last.client_auth.as_ref();
            client_auth.is_some_and(|of| {
                of.is_for(validation, &authorities) && of.optional.is_some() == is_optional
            })
        };
        if let Some(last) = last.as_ref().filter(is_same) {
            return Some(last.clone());
        }
        let trusted = match validation.required || is_optional {
            true => Some(client_verifier(credentials, &authorities, is_optional)?),
            false => None,
        };
        let clients: Arc<dyn ClientCertVerifier> = match trusted.clone() {
            Some(trusted) => trusted,
            None => Arc::new(AnyClient::new(&credentials.provider)),
        };
        let client_auth = Arc::new(ClientAuth {
            validation: validation.clone(),
            authorities,
            optional: trusted.filter(|_| is_optional),
        });
        let client_auth = Some(client_auth);
        let configs = Configs::new(&self.certificates, clients, client_auth).ok()?;
        *last = Some(configs.clone());
        Some(configs)
    }
}

/// Requires a certificate of one of these authorities. `None` if there is none.
fn client_verifier(
    credentials: &Credentials,
    authorities: &[Arc<Authorities>],
    is_optional: bool,
) -> Option<Arc<TrustedClient>> {
    let roots = credentials.root_store(authorities);
    let hints_bytes: usize = roots.subjects().iter().map(|of| of.as_ref().len()).sum();
    let provider = Arc::clone(&credentials.provider);
    let mut builder = WebPkiClientVerifier::builder_with_provider(roots, provider);
    if hints_bytes > HINTS_BYTES_MAX {
        builder = builder.clear_root_hint_subjects();
    }
    Some(Arc::new(TrustedClient {
        is_optional,
        by_issuer: builder.build().ok()?,
        authorities: authorities.to_vec(),
        algorithms: credentials.provider.signature_verification_algorithms,
    }))
}

impl ClientAuth {
    /// Whether the chain of a finished handshake is valid.
    pub(crate) fn is_valid(&self, chain: &[CertificateDer<'_>]) -> bool {
        match (&self.optional, chain) {
            (Some(verifier), [leaf, others @ ..]) => {
                verifier.validate(leaf, others, UnixTime::now()).is_ok()
            }
            _ => self.validation.required,
        }
    }

    fn is_for(&self, validation: &ClientValidation, authorities: &[Arc<Authorities>]) -> bool {
        self.validation == *validation && are_same(&self.authorities, authorities)
    }
}

impl Configs {
    fn new(
        certificates: &Arc<PortCertificates>,
        clients: Arc<dyn ClientCertVerifier>,
        client_auth: Option<Arc<ClientAuth>>,
    ) -> Result<Self, rustls::Error> {
        let provider = Arc::clone(&certificates.credentials.provider);
        let mut stream = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&[&TLS13, &TLS12])?
            .with_client_cert_verifier(Arc::clone(&clients))
            .with_cert_resolver(Arc::clone(certificates) as Arc<dyn ResolvesServerCert>);
        stream.session_storage = Arc::new(NoServerSessionStorage {});
        let mut http = stream.clone();
        http.alpn_protocols = ["h2", "http/1.1", "http/1.0"].map(Vec::from).into();
        Ok(Self {
            http: Arc::new(http),
            stream: Arc::new(stream),
            client_auth,
            clients,
        })
    }

    /// The same settings with the `alpn` of a policy. HTTPS uses those that it speaks, or all of its own if the list has none of them.
    fn with_protocols(mut self, names: &[String]) -> Self {
        if names.is_empty() {
            return self;
        }
        let all = Vec::from_iter(names.iter().map(|name| name.as_bytes().to_vec()));
        let mut spoken = all.clone();
        spoken.retain(|name| self.http.alpn_protocols.contains(name));
        if !spoken.is_empty() {
            Arc::make_mut(&mut self.http).alpn_protocols = spoken;
        }
        Arc::make_mut(&mut self.stream).alpn_protocols = all;
        self
    }

    /// The same settings with fewer versions, cipher suites and groups. This takes a few allocations, so it needs no cache.
    fn restricted(self, allowed: &TlsParameters) -> Result<Self, rustls::Error> {
        let mut provider = CryptoProvider::clone(self.http.crypto_provider());
        provider
            .cipher_suites
            .retain(|suite| allowed.cipher_suites.contains(&suite.suite().into()));
        provider
            .kx_groups
            .retain(|group| allowed.groups.contains(&group.name().into()));
        let versions = [
            allowed.allows_tls13.then_some(&TLS13),
            allowed.allows_tls12.then_some(&TLS12),
        ];
        let mut stream = ServerConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&Vec::from_iter(versions.into_iter().flatten()))?
            .with_client_cert_verifier(Arc::clone(&self.clients))
            .with_cert_resolver(Arc::clone(&self.stream.cert_resolver));
        stream.session_storage = Arc::clone(&self.stream.session_storage);
        let mut http = stream.clone();
        http.alpn_protocols.clone_from(&self.http.alpn_protocols);
        Ok(Self {
            http: Arc::new(http),
            stream: Arc::new(stream),
            ..self
        })
    }
}

/// The certificates of a port.
#[derive(Debug)]
struct PortCertificates {
    gateway: Arc<Gateway>,
    port: u16,
    credentials: Arc<Credentials>,
}

impl ResolvesServerCert for PortCertificates {
    /// Without a server name, the listener for all hosts is used.
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let server_name = hello
            .server_name()
            .map(str::to_ascii_lowercase)
            .unwrap_or_default();
        let table = self.gateway.table.load();
        let listener = table.listener_for(self.port, &server_name)?;
        let extensions = table.listener_extensions(self.port, &server_name);
        let offer = Offer {
            hello: &hello,
            server_name: &server_name,
            allowed: extensions.and_then(|of| of.client_policy.tls.as_ref()),
            credentials: &self.credentials,
        };
        let keys = listener.certificates().iter();
        self.credentials
            .with_certificates(|all| offer.choose(keys.filter_map(|key| all.get(key))))
    }
}
