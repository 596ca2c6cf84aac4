//! Connects the ledger of usage to reports and facts.

use api::Timestamp;
use api_snapshot::{Level, RoutingSnapshot};
use operator_scaling::ShardReports;
use operator_slo::usage::Histories;

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;

impl Planner {
    /// Reads the meters in the reports.
    pub fn read_meters(&mut self, now: Timestamp, reports: &ShardReports) {
        for (shard, report) in reports {
            for (tenant, reading) in &*report.meters {
                self.tenancy.usage.add(now, *shard, tenant, *reading);
            }
        }
    }

    /// Plans a part of the usage that is not saved; `None` if there is none.
    pub fn plan_usage(&mut self, committed: &RoutingSnapshot, now: Timestamp) -> Option<Plan> {
        let ledger = &mut self.tenancy.usage;
        ledger.expire(now);
        if committed.level() < Level::USAGE || !ledger.has_unsaved() {
            return None;
        }
        let mut plan = Plan::default();
        for (key, fact) in ledger.take_unsaved() {
            match fact {
                Some(fact) => plan.put(committed, &key, &fact),
                None => delta::remove_fact(committed, &mut plan.delta.facts, &key),
            }
        }
        Some(plan)
    }

    /// The usage of all tenants.
    pub fn usage(&self) -> &Histories {
        self.tenancy.usage.histories()
    }
}
