//! A node: its names, its addresses and its folders.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;

use crate::Cluster;
use crate::address::{NODE, NODE_6, PODS, PODS_6};

/// A node of a cluster. An only node shares the network namespace of the control plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Node {
    number: u8,
    is_alone: bool,
}

impl Node {
    pub(crate) fn new(number: u8, is_alone: bool) -> Self {
        Self { number, is_alone }
    }

    /// The node with this name.
    ///
    /// # Errors
    /// Returns an error with the names of the nodes.
    pub fn named(cluster: &Cluster, name: &str) -> anyhow::Result<Self> {
        let names = || Vec::from_iter(cluster.nodes().map(Self::name)).join(", ");
        let found = cluster.nodes().find(|node| node.name() == name);
        found.with_context(|| format!("no node is named {name}; use one of {}", names()))
    }

    /// Its name in Kubernetes.
    pub fn name(self) -> String {
        format!("node-{}", self.number)
    }

    /// One of three zones.
    pub fn zone(self) -> &'static str {
        ["local-a", "local-b", "local-c"][usize::from(self.number % 3)]
    }

    /// The folder of its kubelet.
    pub fn kubelet_folder(self, cluster: &Cluster) -> PathBuf {
        self.folder(cluster).join("kubelet")
    }

    /// A command in its network, from which no NetworkPolicy protects its own pods.
    pub fn network_command(self, cluster: &Cluster, program: &str) -> Command {
        cluster.command_in(&self.network(cluster), program)
    }

    pub(crate) fn is_alone(self) -> bool {
        self.is_alone
    }

    /// The name of one of its processes, also for the files of that process.
    pub(crate) fn process(self, program: &str) -> String {
        match self.is_alone {
            true => program.to_owned(),
            false => format!("{}.{program}", self.name()),
        }
    }

    /// The idle process that keeps its mount namespace open.
    pub(crate) fn holder(self) -> String {
        if self.is_alone {
            "node".into()
        } else {
            self.name()
        }
    }

    pub(crate) fn folder(self, cluster: &Cluster) -> PathBuf {
        match self.is_alone {
            true => cluster.state(),
            false => cluster.state().join(self.name()),
        }
    }

    /// The name of its network namespace. The name of a cluster has no dot, so no other cluster has it.
    pub(crate) fn network(self, cluster: &Cluster) -> String {
        match self.is_alone {
            true => cluster.name().to_owned(),
            false => format!("{}.{}", cluster.name(), self.name()),
        }
    }

    /// Its IPv4 and its IPv6 address.
    pub(crate) fn addresses(self) -> [String; 2] {
        match self.is_alone {
            true => [NODE.into(), NODE_6.into()],
            false => self.on_link(2),
        }
    }

    /// The addresses of the other end of its link.
    pub(crate) fn router(self) -> [String; 2] {
        self.on_link(1)
    }

    fn on_link(self, host: u8) -> [String; 2] {
        let link = self.number + 1;
        [
            format!("10.99.{link}.{host}"),
            format!("fd00:10:99:{link}::{host}"),
        ]
    }

    /// The IPv4 and the IPv6 range of its pods.
    pub(crate) fn pods(self) -> [String; 2] {
        let number = self.number;
        match self.is_alone {
            true => [PODS.into(), PODS_6.into()],
            false => [
                format!("10.244.{number}.0/24"),
                format!("fd00:10:244:0:{number}::/80"),
            ],
        }
    }
}
