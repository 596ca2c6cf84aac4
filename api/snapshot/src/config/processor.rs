//! The field `processors` of a SecurityPolicy.

use std::fmt;

use minicbor::{Decode, Encode};
use serde::Serialize;

use super::{BackendTarget, NameValue};
use crate::units::Units;

/// A service that inspects each request with Envoy's protocol ext_proc. It can refuse the request, or change headers.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub struct Processor {
    /// Unique in its policy.
    #[n(0)]
    pub name: String,
    /// If it is invalid, requests get 500, unless the processor only observes.
    #[n(1)]
    pub target: BackendTarget,
    /// `None`: it gets no body.
    #[n(2)]
    pub body: Option<ProcessedBody>,
    /// Whether it also gets the head of the response.
    #[n(3)]
    pub gets_response_headers: bool,
    /// What its answers and its failures do.
    #[n(4)]
    pub mode: ProcessorMode,
    /// Time for each answer.
    #[n(5)]
    pub timeout_ms: u32,
    /// It gets these with each request. Sorted by name.
    #[n(6)]
    pub metadata: Vec<NameValue>,
}

/// The part of a request's body that a processor gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode, Serialize)]
pub enum ProcessedBody {
    /// The whole body. One with more bytes gets 413.
    #[n(0)]
    Whole(#[n(0)] u32),
    /// At most this many bytes. The rest passes without a check.
    #[n(1)]
    Prefix(#[n(0)] u32),
}

/// `mode` and `onFailure`, from the strictest combination to the weakest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode, Serialize)]
pub enum ProcessorMode {
    /// Its answers apply, and a request without an answer is refused.
    #[n(0)]
    FailsClosed,
    /// Its answers apply, and a request without an answer passes.
    #[n(1)]
    FailsOpen,
    /// Each request passes unchanged.
    #[n(2)]
    Observes,
}

impl Processor {
    /// Whether its answers apply.
    pub fn is_enforced(&self) -> bool {
        self.mode != ProcessorMode::Observes
    }

    /// Whether it checks each request that `other` checks, provided that both call the same service.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        use ProcessedBody::{Prefix, Whole};
        let covers_body = match (self.body, other.body) {
            (_, None) | (Some(Whole(_)), Some(Prefix(_))) => true,
            (Some(Whole(own)), Some(Whole(other))) => own <= other,
            (Some(Prefix(own)), Some(Prefix(other))) => own >= other,
            (None, Some(_)) | (Some(Prefix(_)), Some(Whole(_))) => false,
        };
        let skips_sooner =
            self.mode == ProcessorMode::FailsOpen && self.timeout_ms < other.timeout_ms;
        covers_body
            && self.mode <= other.mode
            && !skips_sooner
            && self.gets_response_headers >= other.gets_response_headers
    }
}

impl ProcessedBody {
    /// The largest number of bytes that the processor gets.
    pub const fn bytes_max(self) -> u32 {
        let (Self::Whole(bytes) | Self::Prefix(bytes)) = self;
        bytes
    }
}

/// For `shardway explain`.
impl fmt::Display for Processor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.target.key() {
            Some(backend) => write!(f, "{} ({backend}", self.name)?,
            None => write!(f, "{} (invalid reference", self.name)?,
        }
        let units = Units::of(f);
        match self.body {
            Some(ProcessedBody::Whole(bytes)) => {
                write!(f, "; a body of at most {}", units.size(bytes))?;
            }
            Some(ProcessedBody::Prefix(bytes)) => {
                write!(f, "; the first {} of a body", units.size(bytes))?;
            }
            None => {}
        }
        if self.gets_response_headers {
            f.write_str("; response headers")?;
        }
        f.write_str(match self.mode {
            ProcessorMode::FailsClosed => ")",
            ProcessorMode::FailsOpen => "; skipped if it fails)",
            ProcessorMode::Observes => "; only observes)",
        })
    }
}
