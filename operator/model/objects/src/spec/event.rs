//! A change of one object, of any kind.

use api::{ObjectKey, Problem};

use super::object::Object;
use super::references::ParentRef;
use super::tls::PolicyTargetRef;
use crate::abridge::abridge;

/// Largest length of the message of a rejection, bytes.
const MESSAGE_BYTES_MAX: usize = 8 * 1024;

/// A change of one object. The index applies events one by one.
#[derive(Debug, Clone, PartialEq)]
#[allow(clippy::large_enum_variant)] // moved once, into the index
pub enum Event {
    /// The object was created or changed and is valid.
    Apply(Object),
    /// The object exists but is invalid. The index keeps its last good version.
    Reject(Rejected),
    /// The object does not exist or was deleted.
    Delete(ObjectKey),
    /// The source no longer reads the object, so it is unknown whether the object exists.
    Forget(ObjectKey),
}

impl Event {
    /// The object that changed.
    pub fn key(&self) -> ObjectKey {
        match self {
            Self::Apply(object) => object.key(),
            Self::Reject(rejected) => rejected.key.clone(),
            Self::Delete(key) | Self::Forget(key) => key.clone(),
        }
    }
}

/// An invalid object, with the data that its status needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rejected {
    /// The object.
    pub key: ObjectKey,
    /// `metadata.uid`, if the document has it.
    pub uid: Option<String>,
    /// `metadata.generation`, for observedGeneration.
    pub generation: i64,
    /// At least one.
    pub problems: Vec<Problem>,
    /// Those parentRefs of a route or ListenerSet that are readable: a route has a status for each of them.
    pub parents: Vec<ParentRef>,
    /// Empty unless it is a SecurityPolicy, a TrafficPolicy or a BackendPolicy.
    pub policy: PolicyIntent,
    /// The readable parts of an Ingress. Without a valid version, they answer 500, so that no other Ingress gets their requests.
    pub ingress: Option<Box<super::ingress::Ingress>>,
}

impl Rejected {
    /// Each field with its fix: `spec.rules[0].matches[0].path.type: unsupported value "Pre"; use Exact, PathPrefix or RegularExpression`.
    pub fn message(&self) -> String {
        let texts = Vec::from_iter(self.problems.iter().map(Problem::to_string));
        abridge(&texts.join("; "), MESSAGE_BYTES_MAX).into_owned()
    }
}

/// What an invalid policy was meant to do, as far as that is readable.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct PolicyIntent {
    /// Its targetRefs, without duplicates.
    pub targets: Vec<PolicyTargetRef>,
    /// Whether it has the field `tls`.
    pub has_tls: bool,
}
