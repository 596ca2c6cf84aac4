// The Rollbacks that undo a revision. [pure]
import type { Edit, ObjectRef, RevisionDiff, RollbackPlan } from '../../api/types';
import { isRoute } from '../../app/links';
import { freeName, manifest } from '../../editor/model/objects';
import { render } from '../../editor/model/render';

/** The limit of `spec.targets`. */
export const TARGETS_MAX = 64;
/** The edits of one save. */
export const NAMESPACES_MAX = 16;

/** What one Rollback selects. Without targets, it selects its whole namespace. */
export interface Selection {
  namespace: string;
  targets: ObjectRef[];
}

export interface Planned extends Selection {
  /** The revision to which the objects return. */
  previous: number;
  plan: RollbackPlan;
}

/** As `api::rollout::can_be_held`. */
export const canBeUndone = ({ kind }: ObjectRef) => isRoute(kind) || ['RouteFilter', 'TrafficPolicy', 'BackendPolicy'].includes(kind);

export function selectionsOf(diff: RevisionDiff): Selection[] {
  const objects = diff.objects.map(({ object }) => object).filter(canBeUndone);
  const namespaces = [...new Set(objects.map(({ namespace }) => namespace))];
  return namespaces.map((namespace) => ({ namespace, targets: objects.filter((object) => object.namespace === namespace) }));
}

/** It has `force` only if its own plan has a loss. `existing` are the other Rollbacks. */
export function undoEdit(revision: number, { namespace, targets, previous, plan }: Planned, existing: ObjectRef[]): Edit {
  const taken = existing.filter((other) => other.namespace === namespace).map(({ name }) => name);
  const object = { kind: 'Rollback', namespace, name: freeName(`undo-${revision}`, taken) };
  const spec = {
    revision: previous,
    epoch: plan.epoch,
    targets: targets.length ? targets.map(({ kind, name }) => ({ kind, name })) : undefined,
    force: plan.lost.length > 0 || undefined,
  };
  return { object, yaml: render(manifest(object, { spec })), version: null };
}
