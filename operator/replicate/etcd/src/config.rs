//! Settings of the store, and its credentials.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use crate::error::EtcdError;

/// `etcd://HOST:PORT,HOST:PORT/PREFIX`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Location {
    /// `HOST:PORT` of each member.
    pub endpoints: Vec<String>,
    /// The start of all keys, with a slash at both ends.
    pub prefix: String,
}

impl FromStr for Location {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const FORM: &str = "use etcd://HOST:PORT,HOST:PORT/PREFIX";
        let (hosts, prefix) = text
            .strip_prefix("etcd://")
            .and_then(|rest| rest.split_once('/'))
            .ok_or(FORM)?;
        let is_endpoint = |endpoint: &str| {
            let parts = endpoint.rsplit_once(':');
            parts.is_some_and(|(host, port)| {
                !host.is_empty() && !host.contains(['@', ' ']) && port.parse::<u16>().is_ok()
            })
        };
        let (endpoints, prefix) = (hosts.split(',').map(str::trim), prefix.trim_matches('/'));
        if !endpoints.clone().all(is_endpoint) || prefix.is_empty() {
            return Err(FORM.into());
        }
        Ok(Self {
            endpoints: endpoints.map(str::to_owned).collect(),
            prefix: format!("/{prefix}/"),
        })
    }
}

/// Settings of a replica.
#[derive(Debug, Clone)]
pub struct Config {
    /// Where the log is.
    pub location: Location,
    /// A folder with the file `key`, and optionally `username` and `password`, `ca.crt` for TLS, and `tls.crt` and `tls.key`. All but the
    /// first are read again for each connection.
    pub credentials: PathBuf,
    /// Names the installation. The first one to use a prefix owns it.
    pub installation: String,
    /// The id of this replica, from 1.
    pub id: u64,
    /// The highest format level that this replica reads, for the leader.
    pub level_max: u32,
    /// Time after which another replica takes over from a leader that has crashed.
    pub lease: Duration,
    /// How long the start waits for an etcd that does not answer.
    pub start_timeout: Duration,
    /// Number of entries after which the leader saves a snapshot.
    pub snapshot_after_entries: u64,
}

impl Config {
    /// The defaults.
    pub fn new(
        location: Location,
        credentials: PathBuf,
        installation: String,
        id: u64,
        level_max: u32,
    ) -> Self {
        Self {
            location,
            credentials,
            installation,
            id,
            level_max,
            lease: Duration::from_secs(5),
            start_timeout: Duration::from_secs(60),
            snapshot_after_entries: 10_000,
        }
    }

    /// A file of the credentials, without a byte order mark and the end of its last line. `None` if it does not exist.
    pub(crate) fn credential(&self, name: &str) -> Result<Option<String>, EtcdError> {
        match std::fs::read_to_string(self.credentials.join(name)) {
            Ok(text) => Ok(Some(
                text.trim_start_matches('\u{feff}')
                    .trim_end_matches(['\r', '\n'])
                    .to_owned(),
            )),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(self.unusable(name, error.to_string())),
        }
    }

    /// Two files that only work together.
    pub(crate) fn credential_pair(
        &self,
        first: &str,
        second: &str,
    ) -> Result<Option<(String, String)>, EtcdError> {
        match (self.credential(first)?, self.credential(second)?) {
            (Some(_), None) => Err(self.unusable(first, format!("add the file {second}"))),
            (None, Some(_)) => Err(self.unusable(second, format!("add the file {first}"))),
            (first, second) => Ok(first.zip(second)),
        }
    }

    pub(crate) fn unusable(&self, name: &str, reason: String) -> EtcdError {
        EtcdError::Credentials {
            file: self.credentials.join(name),
            reason,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_needs_ports_and_a_prefix() {
        let expected = Location {
            endpoints: vec!["a:1".into(), "[::1]:2".into()],
            prefix: "/x/y/".into(),
        };
        assert_eq!("etcd://a:1, [::1]:2/x/y/".parse(), Ok(expected));
        for text in [
            "etcd://a:1",
            "etcd://a:1//",
            "etcd://a/x",
            "https://a:1/x",
            "etcd://u:p@a:1/x",
            "etcd://a:1,/x",
        ] {
            assert!(text.parse::<Location>().is_err(), "{text}");
        }
    }
}
