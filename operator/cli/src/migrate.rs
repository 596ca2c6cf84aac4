//! `migrate`: from Ingresses to the Gateway API.

mod compare;
mod input;
mod report;

use std::path::PathBuf;

use anyhow::ensure;
use operator_ingress::{Options, Verdict, convert};
use operator_objects::manifest::is_dns_subdomain;

use self::compare::Address;
use self::input::{Input, NamespacedName};
use crate::cluster::Cluster;
use crate::output::Output;
use crate::terminal;

#[derive(Debug, clap::Args)]
pub(crate) struct Migrate {
    /// Ingresses with their Services, and the ConfigMap of ingress-nginx; - reads standard input. Default: those of the cluster
    #[arg(value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Manifests, as with kubectl -f
    #[arg(short, long, value_name = "FILE|FOLDER|-")]
    filename: Vec<PathBuf>,
    /// Convert only the Ingresses of this namespace
    #[arg(short, long, value_parser = object_name)]
    namespace: Option<String>,
    /// Convert the Ingresses of this class, and those without a class
    #[arg(long, value_name = "NAME", default_value = "nginx")]
    ingress_class: String,
    /// The class of the new Gateways. With a class that has no shared address, each host gets its own load balancer
    #[arg(long, value_name = "NAME", default_value = "shardway-shared", value_parser = object_name)]
    gateway_class: String,
    /// The ConfigMap of ingress-nginx, if it is not found: by its labels in a cluster, and also by its name in files
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = namespaced_name)]
    config_map: Option<NamespacedName>,
    /// Convert the Ingresses of a cluster that has no ConfigMap of ingress-nginx
    #[arg(long, conflicts_with = "config_map")]
    no_config_map: bool,
    /// The Secret for hosts without a certificate, as --default-ssl-certificate of ingress-nginx
    #[arg(long, value_name = "NAMESPACE/NAME", value_parser = namespaced_name)]
    default_certificate: Option<NamespacedName>,
    /// Let several namespaces have paths on one host, as ingress-nginx does
    #[arg(long)]
    shared_hosts: bool,
    /// Ignore the annotation ssl-passthrough, as ingress-nginx does without --enable-ssl-passthrough
    #[arg(long)]
    ignore_passthrough: bool,
    /// Instead, send GET requests for all paths to two addresses, and list the differences. An address is HOST or HOST:HTTP_PORT,HTTPS_PORT
    #[arg(long, num_args = 2, value_names = ["OLD", "NEW"], action = clap::ArgAction::Set)]
    compare: Vec<Address>,
    #[command(flatten)]
    output: Output,
}

impl Migrate {
    /// `cluster` is awaited only without files.
    pub(crate) async fn run(
        &self,
        cluster: impl Future<Output = anyhow::Result<Cluster>>,
    ) -> anyhow::Result<()> {
        let paths = [&self.paths[..], &self.filename].concat();
        let (namespace, config_map) = (self.namespace.as_deref(), self.config_map.as_ref());
        let documents = match paths.is_empty() {
            true => input::from_cluster(&cluster.await?, namespace, config_map).await?,
            false => input::from_files(&paths)?,
        };
        let input = Input::select(documents, &self.ingress_class, namespace, config_map)?;
        anyhow::ensure!(
            input.config_map.is_some()
                || self.no_config_map
                || !paths.is_empty()
                || !self.compare.is_empty(),
            "the ConfigMap of ingress-nginx was not found, and it can contain restrictions; name it with --config-map, or add --no-config-map"
        );
        let options = Options {
            gateway_class: self.gateway_class.clone(),
            shared_hosts: self.shared_hosts,
            default_certificate: self.default_certificate.clone(),
            ignores_passthrough: self.ignore_passthrough,
            ..Options::default()
        };
        let conversion = convert(&input.documents, input.config_map.as_ref(), &options);
        if let [old, new] = &self.compare[..] {
            return compare::run(old, new, &conversion.samples, self.output).await;
        }
        let manifests = report::manifests(&conversion)?;
        terminal::print(
            &self
                .output
                .render(&report::view(&conversion, &input.notes), || manifests)?,
        );
        terminal::report(&report::text(&conversion, &input.notes));
        let lost = conversion
            .findings
            .iter()
            .filter(|finding| finding.verdict >= Verdict::Omitted)
            .count();
        ensure!(lost == 0, "settings that are omitted or refused: {lost}");
        Ok(())
    }
}

fn object_name(text: &str) -> Result<String, &'static str> {
    is_dns_subdomain(text)
        .then(|| text.to_owned())
        .ok_or("write a name of lower-case letters, digits, dashes and dots")
}

fn namespaced_name(text: &str) -> Result<NamespacedName, &'static str> {
    let (namespace, name) = text.split_once('/').ok_or("write NAMESPACE/NAME")?;
    Ok((object_name(namespace)?, object_name(name)?))
}
