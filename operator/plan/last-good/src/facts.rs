//! Facts that stay committed, although the desired state does not refer to them.

use std::collections::BTreeSet;

use api_snapshot::{FactKey, GatewayChain, GatewayEntry, decode};

/// Facts to which kept entries refer, without placements and bindings.
#[derive(Debug, Default)]
pub struct KeptFacts(BTreeSet<FactKey>);

impl KeptFacts {
    /// Whether a kept entry refers to a fact.
    pub fn contains(&self, fact: &FactKey) -> bool {
        self.0.contains(fact)
    }

    /// Adds the references of an entry.
    pub(crate) fn add(&mut self, entry: &GatewayEntry) {
        self.0.extend(entry.shared_facts());
    }

    /// Those of the active revision, and of the revisions that wait for activation. Cost: O(changed entries).
    fn add_pending(&mut self, chain: &GatewayChain) {
        let mut add = |value: &[u8]| {
            if let Ok(entry) = decode::<GatewayEntry>("entry", value) {
                self.add(&entry);
            }
        };
        for delta in chain.pending().iter().map(|pending| &pending.delta) {
            if delta.removed {
                chain.entries().iter().for_each(|(_, value)| add(value));
            }
            for op in &delta.ops {
                let active = chain.entries().value(&op.key);
                active.into_iter().for_each(&mut add);
                op.value.as_deref().into_iter().for_each(&mut add);
            }
        }
    }
}

/// The facts that the shards of a Gateway may still use, although its newest revision changes the entries that refer to them.
pub fn pending_facts(chain: &GatewayChain) -> BTreeSet<FactKey> {
    let mut facts = KeptFacts::default();
    facts.add_pending(chain);
    facts.0
}
