//! Prints one line on standard output for each revision, when all live shards serve it.

use std::collections::BTreeMap;
use std::time::Instant;

use api::{Coverage, GatewayKey, ObjectKey, Revision};

use crate::progress::Progress;
use crate::proposer::Cause;

/// Objects in a line. It ends with the number of the others.
const OBJECTS_MAX: usize = 3;
/// Revisions that wait for shards. Beyond it, the oldest line is dropped.
const WAITING_MAX: usize = 10_000;

struct Line {
    /// The first objects, each with its mark.
    objects: Vec<(char, ObjectKey)>,
    total: usize,
    /// Printed when no object changed.
    description: &'static str,
    seen: Instant,
}

/// Lines of revisions that some shards do not serve yet.
#[derive(Default)]
pub(crate) struct ChangeLog {
    waiting: BTreeMap<Revision, Line>,
    /// For [`api_snapshot::Origin::live`] of the next commit. Bound: the revisions that were waiting.
    pub(crate) live: Vec<(Revision, u32)>,
}

impl ChangeLog {
    /// A revision was committed. Without a Gateway in it, it contains only facts, which take effect at once. Otherwise the line
    /// waits for [`ChangeLog::propagated`].
    pub(crate) fn committed(
        &mut self,
        revision: Revision,
        cause: Cause<'_>,
        gateways: Vec<GatewayKey>,
        progress: &mut Progress,
    ) {
        let is_reversal = cause.description == operator_versions::REVERTED;
        let cause = if is_reversal {
            Cause {
                objects: &[],
                ..cause
            }
        } else {
            cause
        };
        let marks = cause
            .notes
            .iter()
            .map(|note| note.mark)
            .chain(std::iter::repeat('~'));
        let line = Line {
            objects: marks
                .zip(cause.objects.iter().cloned())
                .take(OBJECTS_MAX)
                .collect(),
            total: cause.objects.len(),
            description: cause.description,
            seen: cause.seen,
        };
        if gateways.is_empty() {
            print(revision, &line, &Coverage::default());
            return;
        }
        self.waiting.insert(revision, line);
        progress.wait_for_line(revision, gateways);
        if self.waiting.len() > WAITING_MAX
            && let Some((oldest, _)) = self.waiting.pop_first()
        {
            progress.line_dropped(oldest);
        }
    }

    /// A later revision has replaced this one before it reached all shards.
    pub(crate) fn forget(&mut self, revision: Revision) {
        self.waiting.remove(&revision);
    }

    /// All live shards of all Gateways in a revision serve it. `shards`: those of its last Gateway.
    pub(crate) fn propagated(&mut self, revision: Revision, shards: &Coverage) {
        if let Some(line) = self.waiting.remove(&revision) {
            print(revision, &line, shards);
            self.live.push((
                revision,
                line.seen
                    .elapsed()
                    .as_millis()
                    .try_into()
                    .unwrap_or(u32::MAX),
            ));
        }
    }
}

#[allow(clippy::print_stdout)] // standard output contains only the change log
fn print(revision: Revision, line: &Line, shards: &Coverage) {
    let (served, total) = (shards.serving.len(), shards.total());
    let mut objects: Vec<String> = line
        .objects
        .iter()
        .map(|(mark, object)| format!("{mark} {object}"))
        .collect();
    if line.total > line.objects.len() {
        objects.push(format!("and {} more", line.total - line.objects.len()));
    }
    if objects.is_empty() {
        objects.push(line.description.to_owned());
    }
    let shards = if total == 0 {
        "endpoints, certificates or tenants updated".to_owned()
    } else if served == 0 && line.objects.iter().any(|(mark, _)| *mark == '-') {
        // Shards do not acknowledge the removal of a Gateway.
        "removed".to_owned()
    } else {
        let missing = shards
            .missing
            .iter()
            .filter(|_| served > 0)
            .map(|shard| format!(", not {shard}"));
        format!("{served}/{total} shards{}", String::from_iter(missing))
    };
    let ms = line.seen.elapsed().as_secs_f64() * 1000.0;
    println!(
        "revision {revision}  {}  {shards}  {ms:.1} ms",
        objects.join(", ")
    );
}
