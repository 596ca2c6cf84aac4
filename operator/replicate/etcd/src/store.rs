//! The keys in etcd, below the prefix. Numbers have 20 digits, so that they sort.
//!
//! | key | value |
//! |---|---|
//! | `installation` | the owner of the prefix |
//! | `key-check` | an empty sealed value |
//! | `leader` | the leader's id, on its lease |
//! | `replicas/ID` | the highest format level of a replica, on its lease |
//! | `head` | the index and the id of the last entry |
//! | `log/INDEX`, `snapshot` | sealed: index, id, the id before it, the number of further parts, and the first part |
//! | `parts/log/INDEX/N`, `parts/snapshot/INDEX/N` | sealed: a further part. They are written first |

use std::collections::BTreeMap;

use etcd_client::{
    Compare, CompareOp, DeleteOptions, GetOptions, KeyValue, PutOptions, Txn, TxnOp,
};

use crate::config::Config;
use crate::connection::Connection;
use crate::error::EtcdError;
use crate::seal::Seal;

/// etcd accepts requests of 1.5 MiB by default.
const PART_BYTES: usize = 960 * 1024;
/// Most entries in one response.
const PAGE_ENTRIES_MAX: i64 = 32;

/// A position in the log. The id is random, so that the entries of two histories differ.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Head {
    pub(crate) index: u64,
    pub(crate) id: u64,
}

/// The small keys.
#[derive(Debug, Default)]
pub(crate) struct Overview {
    pub(crate) head: Head,
    pub(crate) leader: Option<Leader>,
    pub(crate) levels: BTreeMap<u64, u32>,
}

/// The key `leader`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Leader {
    pub(crate) id: u64,
    pub(crate) lease: i64,
    pub(crate) create_revision: u64,
}

/// An entry or a snapshot.
#[derive(Debug)]
pub(crate) struct Blob {
    pub(crate) head: Head,
    /// The id of the entry before it.
    pub(crate) previous: u64,
    pub(crate) data: Vec<u8>,
}

pub(crate) struct Store {
    pub(crate) connection: Connection,
    prefix: String,
    installation: String,
    seal: Seal,
    /// Shrinks while pages of large entries do not arrive in time.
    page_entries: i64,
}

impl Head {
    fn text(self) -> String {
        format!("{} {}", self.index, self.id)
    }

    fn parse(text: &str) -> Option<Self> {
        let (index, id) = text.split_once(' ')?;
        Some(Self {
            index: index.parse().ok()?,
            id: id.parse().ok()?,
        })
    }
}

impl Blob {
    /// Number of parts after the first one.
    pub(crate) fn further_parts(&self) -> u64 {
        (self.data.len().saturating_sub(1) / PART_BYTES) as u64
    }

    fn part(&self, number: u64) -> &[u8] {
        self.data
            .chunks(PART_BYTES)
            .nth(number as usize)
            .unwrap_or_default()
    }
}

impl Store {
    pub(crate) fn new(connection: Connection, config: &Config, seal: Seal) -> Self {
        Self {
            connection,
            prefix: config.location.prefix.clone(),
            installation: config.installation.clone(),
            seal,
            page_entries: PAGE_ENTRIES_MAX,
        }
    }

    fn key(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    fn is_absent(&self, name: &str) -> Compare {
        Compare::create_revision(self.key(name), CompareOp::Equal, 0)
    }

    fn put(&self, name: &str, value: impl Into<Vec<u8>>, lease: Option<i64>) -> TxnOp {
        TxnOp::put(
            self.key(name),
            value,
            lease.map(|lease| PutOptions::new().with_lease(lease)),
        )
    }

    fn get(&mut self, name: &str) -> Result<Option<KeyValue>, EtcdError> {
        Ok(self.connection.get(self.key(name), None)?.pop())
    }

    /// Makes this installation the owner of an unused prefix. Fails, without a change, if it has another owner or another key.
    pub(crate) fn claim(&mut self) -> Result<(), EtcdError> {
        loop {
            let (owner, check) = (self.get("installation")?, self.get("key-check")?);
            let owner = owner.map(|of| String::from_utf8_lossy(of.value()).into_owned());
            if let Some(owner) = owner.clone().filter(|owner| *owner != self.installation) {
                return Err(EtcdError::OtherInstallation {
                    owner,
                    key: self.key("installation"),
                });
            }
            check
                .iter()
                .try_for_each(|of| self.seal.unseal("key-check", of.value()).map(drop))?;
            if owner.is_some() {
                return Ok(());
            }
            let check = self.seal.seal("key-check", Vec::new())?;
            let writes = [
                self.put("installation", &*self.installation, None),
                self.put("key-check", check, None),
            ];
            self.connection.txn(
                Txn::new()
                    .when([self.is_absent("installation")])
                    .and_then(writes),
            )?;
        }
    }

    pub(crate) fn overview(&mut self) -> Result<Overview, EtcdError> {
        // The leader first: a new one must see the last entry of its predecessor.
        let (leader, head) = (self.get("leader")?, self.get("head")?);
        let all = Some(GetOptions::new().with_prefix());
        let replicas = self.connection.get(self.key("replicas/"), all)?;
        let head = head.map(|of| of.value_str().ok().and_then(Head::parse));
        let leader = leader.map(|of| Leader {
            id: number(of.value()).unwrap_or(0),
            lease: of.lease(),
            create_revision: of.create_revision().unsigned_abs(),
        });
        let levels = replicas.iter().filter_map(|of| {
            let id = of.key().rsplit(|byte| *byte == b'/').next()?;
            Some((number(id)?, number(of.value())?))
        });
        Ok(Overview {
            head: head
                .unwrap_or(Some(Head::default()))
                .ok_or_else(|| EtcdError::Unreadable("its head is damaged".into()))?,
            leader,
            levels: levels.collect(),
        })
    }

    pub(crate) fn announce(
        &mut self,
        id: u64,
        level_max: u32,
        lease: i64,
    ) -> Result<(), EtcdError> {
        let write = self.put(
            &format!("replicas/{id}"),
            level_max.to_string(),
            Some(lease),
        );
        self.connection.txn(Txn::new().and_then([write])).map(drop)
    }

    /// Becomes the leader if there is none.
    pub(crate) fn campaign(&mut self, id: u64, lease: i64) -> Result<(), EtcdError> {
        // etcd may have lost its data since the start.
        self.claim()?;
        let write = self.put("leader", id.to_string(), Some(lease));
        self.connection
            .txn(
                Txn::new()
                    .when([self.is_absent("leader")])
                    .and_then([write]),
            )
            .map(drop)
    }

    /// The next entries after `index`. They can begin later, if a snapshot has replaced the first ones.
    pub(crate) fn entries_after(&mut self, index: u64) -> Result<Vec<KeyValue>, EtcdError> {
        // `0` follows `/`, so `log0` ends the range of `log/`.
        let page = GetOptions::new()
            .with_range(self.key("log0"))
            .with_limit(self.page_entries);
        let entries = self
            .connection
            .get(self.key(&entry_name(index + 1)), Some(page));
        let next = if entries.is_ok() {
            self.page_entries + 1
        } else {
            self.page_entries / 2
        };
        self.page_entries = next.clamp(1, PAGE_ENTRIES_MAX);
        entries
    }

    pub(crate) fn snapshot(&mut self) -> Result<Option<KeyValue>, EtcdError> {
        self.get("snapshot")
    }

    /// Decrypts an entry or a snapshot, and reads its further parts.
    pub(crate) fn blob(&mut self, first: &KeyValue) -> Result<Blob, EtcdError> {
        let name = String::from_utf8_lossy(&first.key()[self.prefix.len()..]).into_owned();
        let value = self.seal.unseal(&name, first.value())?;
        let numbers = value
            .as_chunks()
            .0
            .first_chunk()
            .map(|numbers| numbers.map(u64::from_be_bytes));
        let [index, id, previous, further_parts] =
            numbers.ok_or_else(|| EtcdError::Sealed(name.clone()))?;
        let (head, mut data) = (Head { index, id }, value[32..].to_vec());
        for number in 1..=further_parts {
            let part = part_name(&name, index, number);
            let found = self.get(&part)?;
            let missing =
                || EtcdError::Unavailable(format!("{part} was replaced by a newer snapshot"));
            data.extend(
                self.seal
                    .unseal(&format!("{part} {id}"), found.ok_or_else(missing)?.value())?,
            );
        }
        Ok(Blob {
            head,
            previous,
            data,
        })
    }

    /// Writes a further part of the entry or the snapshot with this name.
    pub(crate) fn write_part(
        &mut self,
        lease: i64,
        name: &str,
        blob: &Blob,
        number: u64,
    ) -> Result<(), EtcdError> {
        let part = part_name(name, blob.head.index, number);
        let value = self.seal.seal(
            &format!("{part} {}", blob.head.id),
            blob.part(number).to_vec(),
        )?;
        self.write(lease, None, vec![self.put(&part, value, None)])
    }

    /// Appends an entry whose further parts are written. It can be repeated.
    pub(crate) fn append(&mut self, lease: i64, entry: &Blob) -> Result<(), EtcdError> {
        let before = Head {
            index: entry.head.index - 1,
            id: entry.previous,
        };
        let is_next = match before.index {
            0 => self.is_absent("head"),
            _ => Compare::value(self.key("head"), CompareOp::Equal, before.text()),
        };
        let writes = vec![
            self.first_part(&entry_name(entry.head.index), entry)?,
            self.put("head", entry.head.text(), None),
        ];
        match self.write(lease, Some(is_next), writes) {
            // The response to an earlier attempt was lost, or the write that fills the quota has taken effect.
            Err(EtcdError::Deposed | EtcdError::NoSpace) if self.overview()?.head == entry.head => {
                Ok(())
            }
            result => result,
        }
    }

    /// Completes a snapshot whose further parts are written, and deletes the older one and the entries before `keep_from`.
    pub(crate) fn save_snapshot(
        &mut self,
        lease: i64,
        snapshot: &Blob,
        keep_from: u64,
    ) -> Result<(), EtcdError> {
        let delete = |start: &str, end: u64| {
            let range = DeleteOptions::new().with_range(self.key(&format!("{start}{end:020}")));
            TxnOp::delete(self.key(start), Some(range))
        };
        let writes = vec![
            self.first_part("snapshot", snapshot)?,
            delete("parts/snapshot/", snapshot.head.index),
            delete("parts/log/", keep_from),
            delete("log/", keep_from),
        ];
        self.write(lease, None, writes)
    }

    fn first_part(&self, name: &str, blob: &Blob) -> Result<TxnOp, EtcdError> {
        let numbers = [
            blob.head.index,
            blob.head.id,
            blob.previous,
            blob.further_parts(),
        ]
        .map(u64::to_be_bytes);
        let value = self
            .seal
            .seal(name, [numbers.as_flattened(), blob.part(0)].concat())?;
        Ok(self.put(name, value, None))
    }

    fn write(
        &mut self,
        lease: i64,
        condition: Option<Compare>,
        writes: Vec<TxnOp>,
    ) -> Result<(), EtcdError> {
        let leads = Compare::lease(self.key("leader"), CompareOp::Equal, lease);
        let owns = Compare::value(
            self.key("installation"),
            CompareOp::Equal,
            &*self.installation,
        );
        let conditions = Vec::from_iter([leads, owns].into_iter().chain(condition));
        let response = self
            .connection
            .txn(Txn::new().when(conditions).and_then(writes))?;
        response.succeeded().then_some(()).ok_or(EtcdError::Deposed)
    }
}

pub(crate) fn entry_name(index: u64) -> String {
    format!("log/{index:020}")
}

fn part_name(name: &str, index: u64, number: u64) -> String {
    let kind = name.split('/').next().unwrap_or_default();
    format!("parts/{kind}/{index:020}/{number}")
}

fn number<T: std::str::FromStr>(bytes: &[u8]) -> Option<T> {
    std::str::from_utf8(bytes).ok()?.parse().ok()
}
