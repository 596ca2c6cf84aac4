//! How `shardway backup`, `restore` and `recover` prove that their user administers the installation.
//!
//! The admin port has no accounts. So the command draws a token, writes its digest to a place that only administrators can write, and sends
//! the token.

/// The digest of the token with which a command may act on this replica. The command removes it again.
///
/// - Annotation on: Pod of the operator
/// - Set by: Shardway
/// - Value: a hash
pub const PERMIT_ANNOTATION: &str = "shardway.dev/permit";
/// Outside a cluster: the file with the digest, in the replica's data folder.
pub const PERMIT_FILE: &str = "permit";

/// The digest of a token.
pub fn digest(token: &str) -> String {
    blake3::hash(token.as_bytes()).to_string()
}
