//! Opens the source of objects and the sink of their statuses: a folder of manifests, or the API server.

use std::sync::Arc;

use anyhow::Context;
use api::{PoolKey, TenantDirectory};
use api_telemetry::metrics;
use operator_kubernetes::{ApiServer, Client, EventRecorder, KubeSource, StatusWriter};
use operator_pipeline::{ApiAccess, Sink, Source};
use operator_source::{DirSource, ObjectRecords};
use operator_status::{StatusFolder, Statuses};
use parking_lot::RwLock;
use serde_json::{Value, json};

use crate::config::{Config, SourceSpec};

/// A configured source that was not read yet.
pub(crate) enum Opened {
    Dir(Box<DirSource>),
    Kube(ApiServer),
}

/// Where objects come from and where their statuses go.
pub(crate) struct Ends {
    pub(crate) source: Source,
    pub(crate) sink: Sink,
    pub(crate) api: Option<ApiAccess>,
    pub(crate) statuses: Arc<RwLock<Statuses>>,
    pub(crate) metrics: Vec<Arc<dyn metrics::Source>>,
}

impl Opened {
    /// Opens the folder, or creates a client of the API server.
    pub(crate) async fn open(config: &Config) -> anyhow::Result<Self> {
        Ok(match &config.source {
            SourceSpec::Dir(folder) => {
                let mut source = DirSource::open(folder, &config.data)?;
                if let Some(echo_port) = config.placeholders {
                    let is_loopback_only = config.address_range.nth(0).is_loopback();
                    source.add_placeholders(
                        echo_port,
                        is_loopback_only,
                        config.ingress.separate_classes(),
                        config.ingress.default_certificates(),
                    );
                }
                Self::Dir(Box::new(source))
            }
            SourceSpec::Kube => Self::Kube(ApiServer::infer().await?),
        })
    }

    /// The client for certificates and members, which need no lease.
    pub(crate) fn client(&self) -> Option<Client> {
        self.api_server().map(ApiServer::client)
    }

    pub(crate) fn api_server(&self) -> Option<&ApiServer> {
        match self {
            Self::Dir(_) => None,
            Self::Kube(server) => Some(server),
        }
    }

    /// For the admin endpoint: the folder as given, because it may lead through links that change, or `kube`.
    pub(crate) fn describe(&self) -> anyhow::Result<Value> {
        Ok(match self {
            Self::Dir(folder) => json!(std::path::absolute(folder.path())?),
            Self::Kube(..) => json!("kube"),
        })
    }

    /// What the folder contains, for the CLI.
    pub(crate) fn records(&self) -> ObjectRecords {
        match self {
            Self::Dir(folder) => folder.records(),
            Self::Kube(..) => ObjectRecords::default(),
        }
    }

    /// Starts to read.
    pub(crate) fn start(
        self,
        config: &Config,
        pool: Option<PoolKey>,
        tenants: TenantDirectory,
    ) -> anyhow::Result<Ends> {
        match self {
            Self::Dir(folder) => {
                let path = config.data.join("status");
                let sink = StatusFolder::open(&path).context("open the status folder")?;
                let written = sink.read().context("read the status folder")?;
                Ok(Ends {
                    source: Source::Dir(*folder),
                    api: None,
                    sink: Sink::Folder(sink),
                    statuses: Arc::new(RwLock::new(written)),
                    metrics: Vec::new(),
                })
            }
            Self::Kube(server) => {
                let settings = operator_kubernetes::Settings {
                    namespaces: config.namespaces.clone(),
                    pool,
                    serves_ingresses: config.ingress.is_enabled(),
                };
                let source = KubeSource::start(server.clone(), &settings);
                let replica = config.pod_name.clone().unwrap_or_default();
                let events = EventRecorder::start(server.client(), &replica, tenants.clone());
                let writer = StatusWriter::default()
                    .with_schemas(source.schemas())
                    .with_recent(source.recent_statuses())
                    .with_tenants(tenants)
                    .with_events(events.clone());

                let metrics = vec![writer.metrics(), events.metrics()];
                let statuses: Arc<RwLock<Statuses>> = Arc::default();
                Ok(Ends {
                    source: Source::Kube(source, Arc::clone(&statuses)),
                    api: Some(ApiAccess {
                        server,
                        status_writer: writer.clone(),
                    }),
                    sink: Sink::Kube(writer),
                    statuses,
                    metrics,
                })
            }
        }
    }
}
