//! Entry points for fuzzing. Not part of the API.

/// Decodes the records of a frame of the log. It must not panic.
pub fn log(records: &[u8]) {
    crate::store::decode_records(records);
}
