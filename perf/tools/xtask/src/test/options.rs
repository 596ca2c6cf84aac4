//! The flags of `cargo xtask test`, and what they select.

use clap::builder::PossibleValuesParser;

use super::full::{JOBS, Job};
use super::stages::Reuse;

/// Flags of `cargo xtask test`.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Run what CI runs: also the tests of the benchmarks and harnesses, the other tests with real
    /// processes, the browser, instruction counts, the simulation, and as root chaos and a real cluster
    #[arg(long)]
    ci: bool,
    /// Run all jobs: that of --ci, the other cluster tests, all faults, the conformance reports, the
    /// public suites, observe, the neighbours, searches with new seeds, an installation with Cargo
    /// and a release. This takes hours. It leaves out the stages that have passed with the current files
    #[arg(long)]
    pub(super) full: bool,
    /// With --full, run only this job; can be repeated
    #[arg(long = "job", value_name = "NAME", requires = "full")]
    #[arg(value_parser = PossibleValuesParser::new(JOBS.iter().map(|job| job.name)))]
    jobs: Vec<String>,
    /// Print the jobs of --full with their descriptions
    #[arg(long)]
    pub(super) list_jobs: bool,
    /// With --full, leave out each stage whose last run has passed, also before files changed or with --only
    #[arg(long = "continue", requires = "full")]
    continues: bool,
    /// Run only the stages of --ci or --full whose names contain TEXT, after the build; can be repeated
    #[arg(long, value_name = "TEXT")]
    pub(super) only: Vec<String>,
    /// Run only the tests without a cluster whose names contain TEXT, of any tier, after the build
    #[arg(long, value_name = "TEXT", conflicts_with_all = ["full", "only"])]
    pub(super) test: Option<String>,
}

/// How much a run tests. Each tier contains the one before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tier {
    First,
    Ci,
    Full,
}

impl Options {
    /// The tier whose stages run, or from which `--only` selects.
    pub(super) fn tier(&self) -> Tier {
        if self.full {
            Tier::Full
        } else if self.ci || !self.only.is_empty() {
            Tier::Ci
        } else {
            Tier::First
        }
    }

    /// The selected jobs of `--full`, in their order.
    pub(super) fn jobs(&self) -> impl Iterator<Item = &'static Job> {
        let is_named = |job: &Job| self.jobs.iter().any(|name| name == job.name);
        JOBS.iter()
            .filter(move |job| self.jobs.is_empty() || is_named(job))
    }

    /// Whether the flags select each stage of each job.
    pub(super) fn selects_everything(&self) -> bool {
        self.full && self.jobs.is_empty() && self.only.is_empty()
    }

    /// The stages that the run leaves out because they have passed.
    pub(super) fn reuse(&self) -> Reuse {
        if self.continues {
            Reuse::AnyFiles
        } else if self.full && self.only.is_empty() {
            Reuse::SameFiles
        } else {
            Reuse::None
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Flags {
        #[command(flatten)]
        options: Options,
    }

    fn parse(flags: &str) -> Result<Options, clap::Error> {
        let words = ["test"].into_iter().chain(flags.split_whitespace());
        Flags::try_parse_from(words).map(|flags| flags.options)
    }

    #[test]
    fn the_flags_select_a_tier_and_the_results_that_count() {
        for (flags, tier, reuse, is_everything) in [
            ("", Tier::First, Reuse::None, false),
            ("--ci", Tier::Ci, Reuse::None, false),
            ("--only browser", Tier::Ci, Reuse::None, false),
            ("--full", Tier::Full, Reuse::SameFiles, true),
            // `.ci/run --full`
            ("--ci --full", Tier::Full, Reuse::SameFiles, true),
            ("--full --continue", Tier::Full, Reuse::AnyFiles, true),
            ("--full --job release", Tier::Full, Reuse::SameFiles, false),
            ("--full --only fault", Tier::Full, Reuse::None, false),
        ] {
            let options = parse(flags).unwrap();
            let selected = (
                options.tier(),
                options.reuse(),
                options.selects_everything(),
            );
            assert_eq!(selected, (tier, reuse, is_everything), "{flags}");
        }
    }

    #[test]
    fn full_runs_the_named_jobs_or_all() {
        let names =
            |flags| -> Vec<_> { parse(flags).unwrap().jobs().map(|job| job.name).collect() };
        assert_eq!(names("--full").len(), JOBS.len());
        assert_eq!(names("--full --job release --job ci"), ["ci", "release"]);
        assert!(parse("--full --job faults").is_err());
        assert!(parse("--job release").is_err());
    }
}
