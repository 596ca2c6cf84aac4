//! The versions of the Gateway API whose conformance suite can run.

use std::fmt;
use std::path::PathBuf;

use clap::ValueEnum;

use crate::Cluster;

/// A version of the Gateway API, with its CRDs and its conformance suite.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Suite {
    /// The version that every cluster has.
    #[default]
    #[value(name = "v1.6.3")]
    V1_6_3,
    /// Built when it is first needed. This needs Go 1.27, which the go command downloads.
    #[value(name = "v1.7.0")]
    V1_7_0,
    /// The CRDs and the admission policy of v1.7.1, with the tests of v1.7.0.
    #[value(name = "v1.7.1")]
    V1_7_1,
}

/// A release channel of the Gateway API.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Channel {
    /// Only stable fields.
    Standard,
    /// All fields.
    #[default]
    Experimental,
}

impl fmt::Display for Suite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::V1_6_3 => "v1.6.3",
            Self::V1_7_0 => "v1.7.0",
            Self::V1_7_1 => "v1.7.1",
        })
    }
}

impl fmt::Display for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Standard => "standard",
            Self::Experimental => "experimental",
        })
    }
}

impl Suite {
    /// The version whose official tests run with its CRDs. The Go module proxy has no version v1.7.1 of
    /// `sigs.k8s.io/gateway-api/conformance`.
    pub(crate) const fn tests(self) -> Self {
        match self {
            Self::V1_6_3 => Self::V1_6_3,
            Self::V1_7_0 | Self::V1_7_1 => Self::V1_7_0,
        }
    }

    /// Name of its program in [`Cluster::bin`].
    pub(crate) const fn program(self) -> &'static str {
        match self {
            Self::V1_6_3 => "conformance.test",
            Self::V1_7_0 | Self::V1_7_1 => "conformance-v1.7.0.test",
        }
    }

    /// Folder with its CRDs, in `standard` and `experimental`.
    pub(crate) fn crds(self, cluster: &Cluster) -> PathBuf {
        match self {
            Self::V1_6_3 => cluster.crds(),
            Self::V1_7_0 => cluster.home().join("crd-v1.7.0"),
            Self::V1_7_1 => cluster.home().join("crd-v1.7.1"),
        }
    }

    /// File with the names of the images in its manifests.
    pub(crate) fn images(self, cluster: &Cluster) -> PathBuf {
        cluster.home().join(match self {
            Self::V1_6_3 => "suite-images.txt",
            Self::V1_7_0 | Self::V1_7_1 => "suite-images-v1.7.0.txt",
        })
    }
}
