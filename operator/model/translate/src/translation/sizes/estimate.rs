//! Estimates the memory that routes, policies, certificates and endpoints need in a shard.
//!
//! The estimates use only what is committed, so a new leader computes the same sizes.

use std::collections::BTreeSet;

use api::expression::Expression;
use api_snapshot::GatewayEntry;
use api_snapshot::facts::{Certificate, TrustBundle};

use crate::expressions::{CheckedExpressions, known_bytes};
use crate::rule::expressions;
use crate::translation::budgets::{compiled_bytes, index_entries};

/// Memory for each byte of an encoded rule or policy. A usual rule needs up to 1,400 bytes.
const TABLE_BYTES_PER_ENCODED_BYTE: usize = 3;
/// Encodings count in these steps. So a usual rule keeps its size when its Service comes back, or
/// when it is attached to a further listener.
const ENCODING_STEP_BYTES: usize = 512;
/// Memory for one match under one host.
const INDEX_ENTRY_BYTES: usize = 96;
/// Memory for one host of a rule.
const HOST_BYTES: usize = 256;
/// The content of a Secret counts in these steps, so that a replaced key rarely changes its size.
const DATA_STEP_BYTES: usize = 4096;
/// Certificates count in these steps of DER. A usual chain with its key needs less than half of one,
/// so a renewal does not change its size.
const DER_STEP_BYTES: usize = 12 * 1024;
/// Memory for each byte of DER, which a shard has as a fact and in its TLS library.
const TABLE_BYTES_PER_DER_BYTE: usize = 2;
/// Memory for one revoked certificate, apart from its serial number.
const SERIAL_BYTES: usize = 32;
/// Memory for a usual certificate.
pub(super) const CERTIFICATE_BYTES_MIN: usize = TABLE_BYTES_PER_DER_BYTE * DER_STEP_BYTES;
/// Memory for one endpoint.
pub(super) const ENDPOINT_BYTES: usize = 320;

/// The size of a route, summed over its Gateways.
#[derive(Debug, Default)]
pub(super) struct RouteSize {
    bytes: usize,
    /// Gateways share them.
    expressions: BTreeSet<String>,
}

impl RouteSize {
    pub(super) fn add_rule(&mut self, rule: &GatewayEntry, encoded_bytes: usize) {
        let attachments = rule.attachments().iter();
        let hosts: usize = attachments.map(|attachment| attachment.hosts.len()).sum();
        self.bytes += of_encoding(encoded_bytes)
            + hosts * HOST_BYTES
            + index_entries(rule) * INDEX_ENTRY_BYTES
            + compiled_bytes(std::iter::once(rule));
        if let GatewayEntry::Rule(rule) = rule {
            self.expressions
                .extend(expressions(rule).map(str::to_owned));
        }
    }

    /// Adds the copy of a policy that one Gateway has for the route.
    pub(super) fn add_policy(&mut self, encoded_bytes: usize) {
        self.bytes += of_encoding(encoded_bytes);
    }

    /// Returns the size. It compiles the regular expressions that are not `known`.
    pub(super) fn total(&self, known: Option<&CheckedExpressions>) -> usize {
        let expressions = self.expressions.iter().map(|text| {
            let bytes = known.and_then(|known| known_bytes(known, text));
            bytes.unwrap_or_else(|| Expression::weighed(text).1)
        });
        self.bytes + expressions.sum::<usize>()
    }
}

/// Returns the size of a policy without the content of its Secrets and ConfigMaps.
pub(super) fn of_policy(encoded_bytes: usize, targets: usize) -> usize {
    targets.max(1) * of_encoding(encoded_bytes)
}

/// Returns the size of the content of a Secret or a ConfigMap.
pub(super) fn of_data(encoded_bytes: usize) -> usize {
    TABLE_BYTES_PER_ENCODED_BYTE * encoded_bytes.next_multiple_of(DATA_STEP_BYTES)
}

/// Returns the size of a certificate with its chain and its key.
pub(super) fn of_certificate(certificate: &Certificate) -> usize {
    let chain: usize = certificate.chain.iter().map(Vec::len).sum();
    of_der(chain + certificate.key.len())
}

/// Returns the size of trusted and revoked certificates; 0 if there are none.
pub(super) fn of_trust_bundle(bundle: &TrustBundle) -> usize {
    let trusted: usize = bundle.certificates.iter().map(Vec::len).sum();
    let lists = bundle.revoked.iter().flatten();
    let serials = lists.flat_map(|list| &list.serials);
    let revoked: usize = serials.map(|serial| serial.len() + SERIAL_BYTES).sum();
    of_der(trusted + revoked)
}

fn of_der(bytes: usize) -> usize {
    TABLE_BYTES_PER_DER_BYTE * bytes.next_multiple_of(DER_STEP_BYTES)
}

fn of_encoding(bytes: usize) -> usize {
    TABLE_BYTES_PER_ENCODED_BYTE * bytes.next_multiple_of(ENCODING_STEP_BYTES)
}
