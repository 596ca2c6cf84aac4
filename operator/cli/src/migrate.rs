//! `migrate`: from Ingresses to the Gateway API, and from the policies of Envoy Gateway to ours.

mod compare;
mod controller;
mod envoy;
mod input;
mod metadata;
mod replay;
mod report;

use std::path::PathBuf;

use anyhow::ensure;
use api::Kind;
use operator_ingress::{Conversion, Verdict, convert, is_ingress};
use operator_objects::Document;
use operator_objects::manifest::is_dns_subdomain;

use self::compare::Address;
use self::controller::{Choice, NamespacedName};
use self::input::Input;
use self::replay::Replay;
use crate::chart_flags::ChartFlags;
use crate::cluster::Cluster;
use crate::foreign::{list_policies, warnings_for_conversion};
use crate::output::Output;
use crate::terminal;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
enum Source {
    IngressNginx,
    EnvoyGateway,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Migrate {
    /// Ingresses with their Services and the ConfigMap of ingress-nginx, or policies of Envoy Gateway with their targets; - reads standard input. Default: those of the cluster
    #[arg(value_name = "FILE|FOLDER|-")]
    paths: Vec<PathBuf>,
    /// Manifests, as with kubectl -f
    #[arg(short, long, value_name = "FILE|FOLDER|-")]
    filename: Vec<PathBuf>,
    /// What to convert. Default: Ingresses, unless the files have only policies of Envoy Gateway
    #[arg(long, value_enum)]
    from: Option<Source>,
    /// Convert only the objects of this namespace. It also applies to manifests without one
    #[arg(short, long, value_parser = object_name)]
    namespace: Option<String>,
    /// Convert the Ingresses of this class. Those without a class are included, unless the values give them another address
    #[arg(long, value_name = "NAME", default_value = controller::DEFAULT_CLASS)]
    ingress_class: String,
    /// The class of the new Gateways. With a class that has no shared address, each host gets its own load balancer [default: shardway-shared, or that of the entry in ingress.classes]
    #[arg(long, value_name = "NAME", value_parser = object_name)]
    gateway_class: Option<String>,
    #[command(flatten)]
    chart: ChartFlags,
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
    /// The Service of an external processor that replaces ModSecurity for Ingresses without rules of their own
    #[arg(long, value_name = "NAMESPACE/NAME:PORT")]
    firewall: Option<operator_ingress::Firewall>,
    /// Ignore the annotation ssl-passthrough, as ingress-nginx does without --enable-ssl-passthrough
    #[arg(long)]
    ignore_passthrough: bool,
    /// Answer exactly as ingress-nginx, as with the value ingress.exact of the chart
    #[arg(long)]
    exact: bool,
    /// Instead, send GET requests for all paths to two addresses, and list the differences. An address is HOST or HOST:HTTP_PORT,HTTPS_PORT
    #[arg(long, num_args = 2, value_names = ["OLD", "NEW"], action = clap::ArgAction::Set)]
    compare: Vec<Address>,
    #[command(flatten)]
    replay: Replay,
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
        let (namespace, mut choice) = (self.namespace.as_deref(), self.choice()?);
        let is_replay = !self.replay.logs.is_empty();
        let is_proof = is_replay || !self.compare.is_empty();
        let is_piped = |paths: &[PathBuf]| paths.iter().any(|path| path.as_os_str() == "-");
        ensure!(
            !is_piped(&paths) || !is_piped(&self.replay.logs),
            "the manifests and the log cannot both be standard input; pass a file for one of them"
        );
        let (mut policies, mut releases) = (None, Vec::new());
        let mut documents = match (paths.is_empty(), self.from) {
            (true, Some(Source::EnvoyGateway)) => {
                envoy::from_cluster(&cluster.await?, namespace).await?
            }
            (true, _) => {
                let cluster = cluster.await?;
                let documents = input::from_cluster(&cluster, namespace, &choice).await?;
                if !is_proof {
                    policies = Some(
                        Box::pin(list_policies(
                            &cluster,
                            namespace,
                            crate::foreign::Kinds::All,
                        ))
                        .await,
                    );
                }
                documents
            }
            (false, _) => {
                let manifests = crate::check::read(&paths)?;
                releases = crate::nginx::releases_in(&manifests);
                input::warn_about_unrendered(&paths);
                input::from_files(manifests, namespace)?
            }
        };
        let has_policies = documents.iter().any(operator_envoy::is_policy);
        let is_from_envoy = self.from.map_or_else(
            || has_policies && !documents.iter().any(is_ingress),
            |from| from == Source::EnvoyGateway,
        );
        let (mut input, mut conversion) = if is_from_envoy {
            ensure!(!is_proof, "--compare and --replay need Ingresses");
            let input = envoy::select(documents, namespace)?;
            let conversion = operator_envoy::convert(&input.documents);
            (input, conversion)
        } else {
            let notes = choice.complete(&releases, &mut documents)?;
            let (mut input, conversion) =
                self.convert_ingresses(documents, &choice, !paths.is_empty())?;
            input.notes.extend(notes);
            (input, conversion)
        };
        metadata::copy(&mut conversion, &input.documents);
        if let [old, new] = &self.compare[..] {
            return compare::run(old, new, &conversion.samples, self.output).await;
        }
        if is_replay {
            return self
                .replay
                .run(&input, &conversion, &choice.options, namespace, self.output);
        }
        let policies = policies.unwrap_or_default();
        if !policies.unread.is_empty() {
            input.notes.push(format!(
                "these cannot be listed, and can restrict requests: {}",
                policies.unread.join(", ")
            ));
        }
        let mut documents = std::mem::take(&mut input.documents);
        documents.extend(policies.documents);
        documents.retain(|one| !is_from_envoy || !operator_envoy::is_policy(one));
        input
            .notes
            .extend(warnings_for_conversion(documents, |kind| {
                if is_from_envoy {
                    kind == Kind::Gateway || kind.route().is_some()
                } else {
                    kind == Kind::Ingress
                }
            }));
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

    fn convert_ingresses(
        &self,
        documents: Vec<Document>,
        choice: &Choice,
        are_from_files: bool,
    ) -> anyhow::Result<(Input, Conversion)> {
        let mut input = Input::select(documents, choice, self.namespace.as_deref())?;
        ensure!(
            input.config_map.is_some()
                || choice.needs_no_config_map
                || are_from_files
                || !self.compare.is_empty(),
            "the ConfigMap of ingress-nginx was not found, and it can contain restrictions; name it with --config-map, or add --no-config-map"
        );
        if input.documents.iter().any(operator_envoy::is_policy) {
            input.notes.push("the policies of Envoy Gateway are left out; convert them with --from envoy-gateway".into());
        }
        let mut conversion = convert(&input.documents, input.config_map.as_ref(), &choice.options);
        // A cluster has its Certificates already.
        if are_from_files {
            conversion
                .objects
                .splice(..0, metadata::certificates(&input.documents));
        }
        Ok((input, conversion))
    }

    /// A flag replaces the value of the chart with the same meaning.
    fn choice(&self) -> anyhow::Result<Choice> {
        let mut choice = Choice::new(&self.chart.read()?, &self.ingress_class);
        let options = &mut choice.options;
        if let Some(class) = &self.gateway_class {
            options.gateway_class.clone_from(class);
        }
        options.shared_hosts |= self.shared_hosts;
        options.ignores_passthrough |= self.ignore_passthrough;
        options.is_exact |= self.exact;
        options.default_certificate = self
            .default_certificate
            .clone()
            .or(options.default_certificate.take());
        options.firewall = self.firewall.clone().or(options.firewall.take());
        if self.no_config_map || self.config_map.is_some() {
            choice.config_map.clone_from(&self.config_map);
            choice.needs_no_config_map = self.no_config_map;
        }
        Ok(choice)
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
