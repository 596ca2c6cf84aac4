//! `concurrency`: counts the requests in progress of each client.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_snapshot::config::{self, ClientAddresses};

use super::address::AddressRules;
use crate::invalid::InvalidValue;
use crate::message::Cause;

/// The limit of one policy for one target. The counts begin at 0 when the policy changes.
#[derive(Debug)]
pub struct Concurrency {
    per_client: u32,
    except: AddressRules,
    /// Bound: the requests in progress.
    counts: Mutex<BTreeMap<IpAddr, u32>>,
}

/// Counts one request until it is dropped.
#[derive(Debug)]
pub struct Permit {
    limit: Arc<Concurrency>,
    client: IpAddr,
    /// Those of the other limits of the request.
    pub(super) earlier: Option<Box<Self>>,
}

impl Concurrency {
    pub(crate) fn compile(spec: config::Concurrency) -> Result<Self, InvalidValue> {
        Ok(Self {
            per_client: spec.per_client,
            except: AddressRules::compile(&ClientAddresses {
                allow: Vec::new(),
                deny: spec.except,
            })?,
            counts: Mutex::default(),
        })
    }

    /// `None` for a client without a limit.
    pub(super) fn admit(self: &Arc<Self>, address: IpAddr) -> Result<Option<Box<Permit>>, Cause> {
        let client = match address {
            _ if self.except.denies(address) => return Ok(None),
            IpAddr::V4(_) => address,
            // One subscriber has a whole /64.
            IpAddr::V6(address) => Ipv6Addr::from(address.to_bits() >> 64 << 64).into(),
        };
        let mut counts = self.counts();
        let count = counts.entry(client).or_default();
        if *count >= self.per_client {
            return Err(Cause::RateLimited);
        }
        *count += 1;
        Ok(Some(Box::new(Permit {
            limit: Arc::clone(self),
            client,
            earlier: None,
        })))
    }

    fn counts(&self) -> MutexGuard<'_, BTreeMap<IpAddr, u32>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        let mut counts = self.limit.counts();
        if let Some(count @ 2..) = counts.remove(&self.client) {
            counts.insert(self.client, count - 1);
        }
    }
}
