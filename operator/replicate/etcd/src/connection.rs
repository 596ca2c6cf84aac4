//! Blocking requests to one member of etcd. After a failure, the next request goes to the next member.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use etcd_client::{
    Certificate, Client, ConnectOptions, GetOptions, Identity, KeyValue, TlsOptions, Txn,
    TxnResponse,
};
use tokio::runtime::Handle;

use crate::config::Config;
use crate::error::EtcdError;
use crate::published::Published;

/// Largest response, bytes: a page of entries.
const RESPONSE_BYTES_MAX: usize = 64 * 1024 * 1024;

pub(crate) struct Connection {
    config: Config,
    runtime: Handle,
    client: Option<Client>,
    /// Number of connections so far.
    attempts: usize,
    published: Arc<Published>,
}

impl Connection {
    pub(crate) fn new(config: Config, runtime: Handle, published: Arc<Published>) -> Self {
        let attempts = config.id as usize;
        Self {
            config,
            runtime,
            client: None,
            attempts,
            published,
        }
    }

    /// Not a transaction: with a full quota, etcd before 3.5.7 refuses each one.
    pub(crate) fn get(
        &mut self,
        key: String,
        options: Option<GetOptions>,
    ) -> Result<Vec<KeyValue>, EtcdError> {
        self.call(async |client| {
            let mut keys = client
                .kv_client()
                .max_decoding_message_size(RESPONSE_BYTES_MAX);
            Ok(keys.get(&*key, options.clone()).await?.take_kvs())
        })
    }

    pub(crate) fn txn(&mut self, txn: Txn) -> Result<TxnResponse, EtcdError> {
        self.call(async |client| client.txn(txn.clone()).await)
    }

    /// Returns the id of a new lease.
    pub(crate) fn grant(&mut self) -> Result<i64, EtcdError> {
        let seconds = self.config.lease.as_secs().cast_signed();
        self.call(async |client| Ok(client.lease_grant(seconds, None).await?.id()))
    }

    /// Returns false if the lease has expired.
    pub(crate) fn renew(&mut self, lease: i64) -> Result<bool, EtcdError> {
        self.call(async |client| match client.lease_keep_alive(lease).await {
            Ok(_) => Ok(true),
            Err(etcd_client::Error::LeaseKeepAliveError(_)) => Ok(false),
            Err(error) => Err(error),
        })
    }

    pub(crate) fn revoke(&mut self, lease: i64) -> Result<(), EtcdError> {
        self.call(async |client| client.lease_revoke(lease).await.map(drop))
    }

    fn call<T>(
        &mut self,
        request: impl AsyncFn(&mut Client) -> Result<T, etcd_client::Error>,
    ) -> Result<T, EtcdError> {
        // A leader can then try another member within its lease.
        let timeout: Duration = self.config.lease * 3 / 10;
        let runtime = self.runtime.clone();
        let call = async {
            let mut client = match self.client.take() {
                Some(client) => client,
                None => self.connect().await?,
            };
            let response = match request(&mut client).await {
                // That is no fault of the member, so the same one gets the request again.
                Err(error) if is_expired_login(&error) => {
                    self.attempts -= 1;
                    client = self.connect().await?;
                    request(&mut client).await?
                }
                response => response?,
            };
            self.client = Some(client);
            Ok(response)
        };
        let result = runtime.block_on(api_progress::watched(async {
            tokio::time::timeout(timeout, call).await
        }));
        let result = result.unwrap_or_else(|_| {
            Err(EtcdError::Unavailable(format!(
                "no response within {timeout:?}"
            )))
        });
        self.published
            .failures
            .fetch_add(result.is_err().into(), Relaxed);
        result
    }

    async fn connect(&mut self) -> Result<Client, EtcdError> {
        let (config, mut options) = (&self.config, ConnectOptions::new());
        if let Some((name, password)) = config.credential_pair("username", "password")? {
            options = options.with_user(name, password);
        }
        let identity = config.credential_pair("tls.crt", "tls.key")?;
        let scheme = match (config.credential("ca.crt")?, identity) {
            (None, None) => "http",
            (None, Some(_)) => return Err(config.unusable("tls.crt", "add the file ca.crt".into())),
            (Some(authorities), identity) => {
                let mut tls = TlsOptions::new().ca_certificate(Certificate::from_pem(authorities));
                if let Some((chain, key)) = identity {
                    tls = tls.identity(Identity::from_pem(chain, key));
                }
                options = options.with_tls(tls);
                "https"
            }
        };
        let endpoints = &config.location.endpoints;
        let url = format!("{scheme}://{}", endpoints[self.attempts % endpoints.len()]);
        self.attempts += 1;
        Ok(Client::connect([url], Some(options)).await?)
    }
}

fn is_expired_login(error: &etcd_client::Error) -> bool {
    let etcd_client::Error::GRpcStatus(status) = error else {
        return false;
    };
    status.code() == tonic::Code::Unauthenticated
        || status.message().contains("revision of auth store is old")
}
