//! Benchmarks of SecurityPolicy and TrafficPolicy. Each one fails if its policy is not in effect.

mod case;
mod class;
mod cpu;
mod envoy;
mod floods;
mod instructions;
mod issuer;
mod keys;
mod paired;
mod rates;

pub(crate) use self::class::class;
pub(crate) use self::cpu::{CpuOptions, cpu};
pub(crate) use self::floods::floods;
pub(crate) use self::instructions::instructions;
pub(crate) use self::keys::keys;
pub(crate) use self::rates::rates;
