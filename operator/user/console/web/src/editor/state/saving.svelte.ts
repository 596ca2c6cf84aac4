// The steps of each editor.
//
//   edit --preview()--> review --save()--> done
//    ^                    |  ^
//    +-- errors, back() --+  +-- a conflict, until resolve() has settled it
//
// Invariant: `save` sends exactly the edits that the review shows.

import { api, ApiError } from '../../api/client';
import type { Conflict, FieldError, ObjectRef, Preview, SavedObject } from '../../api/types';
import { merge } from '../model/diff';
import { sameObject } from '../model/objects';
import { t } from '../texts';
import type { Change, Plan, Problem } from './plan';
import { Problems } from './problems.svelte';

export type Resolution = 'theirs' | 'mine' | 'merge';

/** Each attempt gives one more name to each object whose name is taken. */
const ATTEMPTS_MAX = 5;
const VALIDATION_PAUSE_MS = 500;
const NOTHING: Preview = { errors: [], conflicts: [], warnings: [], hostChanges: [], shadowed: [], lostRestrictions: [], incomplete: null };

export class Saving {
  step = $state<'edit' | 'review' | 'done'>('edit');
  busy = $state(false);
  failure = $state.raw<ApiError>();
  changes = $state.raw<Change[]>([]);
  outlook = $state.raw(NOTHING);
  /** What has been written, also by a save that then failed. */
  written = $state.raw<SavedObject[]>([]);
  /** Whether the review shows a deletion instead of the edits. */
  deleting = $state(false);
  /** Counts the times that problems have stopped the user. Their summary then takes the focus. */
  refusals = $state(0);
  readonly problems: Problems;
  readonly #plan: Plan;
  #firstInput: string;
  #source: () => Promise<Change[]>;

  constructor(plan: Plan) {
    this.#plan = plan;
    this.#firstInput = plan.input;
    this.#source = () => plan.changes();
    this.problems = new Problems(plan);
  }

  get dirty(): boolean {
    return this.step !== 'done' && this.#plan.input !== this.#firstInput;
  }

  /** The changes that the console must not or cannot write. With any of them, it offers a patch instead of the save. */
  get unsavable(): Change[] {
    return this.changes.filter(isUnsavable);
  }

  changeOf(object: ObjectRef): Change | undefined {
    return this.changes.find(({ edit }) => sameObject(edit.object, object));
  }

  async preview(): Promise<void> {
    if (this.#plan.problems.length > 0) return this.#refuse();
    await this.#review(() => this.#plan.changes(), false);
  }

  async previewDeletion(changes: () => Change[]): Promise<void> {
    await this.#review(async () => changes(), true);
  }

  back(): void {
    this.step = 'edit';
    this.failure = undefined;
  }

  /** After a save: begins the next edit of the same drafts. */
  restart(): void {
    this.#firstInput = this.#plan.input;
    this.written = [];
    this.back();
  }

  async save(): Promise<void> {
    await this.#run(async () => {
      await Promise.all(this.written.map(requireApplied));
      const { saved, errors, conflicts } = await api.save(this.changes.map(({ edit }) => edit));
      for (const { object, document } of saved) {
        const draft = this.changeOf(object)?.draft;
        if (draft && document) draft.reset(document);
        else if (draft) draft.base = null;
      }
      this.written = [...this.written.filter((old) => !saved.some(({ object }) => sameObject(object, old.object))), ...saved];
      if (errors.length + conflicts.length === 0) this.step = 'done';
      else if (errors.length > 0) this.#reject(errors.map((error) => problemFrom(error, this.changes)));
      else await this.#load();
    });
  }

  /** Bases a draft on the version of the other author. Nothing is written before the user saves again. */
  async resolve({ object, current }: Conflict, resolution: Resolution): Promise<void> {
    const { draft, base } = this.changeOf(object) ?? {};
    if (!draft) return;
    const merged = current && merge(base?.yaml ?? '', draft.text, current.yaml);
    if (current && resolution !== 'mine') draft.text = (resolution === 'merge' ? merged : current.yaml) ?? draft.text;
    draft.base = current;
    if (resolution === 'theirs') this.back();
    else await this.#run(() => this.#load());
  }

  /** Lets the server check a document whenever the user pauses. Call it while a component initializes. */
  validateWhileTyping(changes: () => Change[]): void {
    $effect(() => {
      const [input, wanted] = [this.#plan.input, changes()];
      if (this.step !== 'edit' || wanted.length === 0) return;
      const timer = setTimeout(async () => {
        if (this.busy) return;
        const refusals = this.refusals;
        // The preview reports a server that does not answer.
        const found = await api.preview(wanted.map(({ edit }) => edit)).catch(() => undefined);
        if (!found || input !== this.#plan.input || refusals !== this.refusals || this.problems.errors.length > 0) return;
        const own = (list: FieldError[]) => list.map((error) => problemFrom(error, wanted)).filter(({ key }) => !key.startsWith(':'));
        this.problems.report(
          input,
          wanted.some(isUnsavable) ? own(found.errors).filter(isAboutField) : own(found.errors),
          own(found.warnings),
        );
      }, VALIDATION_PAUSE_MS);
      return () => clearTimeout(timer);
    });
  }

  async #review(source: () => Promise<Change[]>, deleting: boolean): Promise<void> {
    await this.#run(async () => {
      [this.#source, this.deleting] = [source, deleting];
      await this.#load();
    });
  }

  async #load(): Promise<void> {
    const input = this.#plan.input;
    for (let attempt = 1; ; attempt++) {
      const isWritten = ({ edit, draft }: Change) => !draft && this.written.some(({ object }) => sameObject(object, edit.object));
      const changes = (await this.#source()).filter((change) => !isWritten(change));
      const outlook = changes.length > 0 ? await api.preview(changes.map(({ edit }) => edit)) : NOTHING;
      const taken = changes.filter(({ base, edit }) => !base && outlook.conflicts.some(({ object }) => sameObject(object, edit.object)));
      if (attempt < ATTEMPTS_MAX && taken.filter((change) => this.#plan.avoid?.(change)).length > 0) continue;
      // The user has typed while the server worked.
      if (input !== this.#plan.input) return this.deleting ? this.#load() : this.#again();

      [this.changes, this.outlook] = [changes, outlook];
      const errors = outlook.errors.map((error) => problemFrom(error, changes));
      const names = taken.map(({ id, edit }) => ({
        key: `${id}:metadata.name`,
        message: t.review.taken(edit.object.kind, edit.object.name),
      }));
      // A patch needs no right to write, which is what an error about a whole object reports then.
      const blocking = [...names, ...(this.unsavable.length > 0 ? errors.filter(isAboutField) : errors)];
      if (blocking.length > 0) return this.#reject(blocking);
      this.step = 'review';
      return;
    }
  }

  async #again(): Promise<void> {
    if (this.#plan.problems.length > 0) this.#refuse();
    else await this.#load();
  }

  #reject(problems: Problem[]): void {
    this.problems.report(this.#plan.input, problems);
    this.#refuse();
  }

  #refuse(): void {
    this.problems.attempt();
    this.step = 'edit';
    this.refusals++;
  }

  async #run(action: () => Promise<void>): Promise<void> {
    if (this.busy) return;
    [this.busy, this.failure] = [true, undefined];
    try {
      await action();
    } catch (error) {
      this.failure = ApiError.from(error);
    }
    this.busy = false;
  }
}

/** The server orders the changes of one save. The rest of a save that has stopped halfway must also follow what is written. */
async function requireApplied({ object, document, receipt }: SavedObject): Promise<void> {
  const isRestriction = object.kind === 'SecurityPolicy' && document !== null;
  const isDeletedTarget = /(Route|Gateway|ListenerSet)$/.test(object.kind) && document === null;
  if (!isRestriction && !isDeletedTarget) return;
  const health = await api.health(object, receipt).catch((error: unknown) => {
    if (ApiError.from(error).code !== 'notFound') throw error;
  });
  const isApplied = isRestriction ? health && health.state !== 'pending' : !health;
  if (!isApplied) throw new ApiError('unavailable', t.review.unread(`${object.kind} ${object.name}`));
}

function isUnsavable({ base, refusal }: Change): boolean {
  return Boolean(base?.managedBy ?? base?.readOnly ?? refusal);
}

function isAboutField({ key, line }: Problem): boolean {
  return !key.endsWith(':') || line !== undefined;
}

function problemFrom({ object, field, line, message }: FieldError, changes: Change[]): Problem {
  const change = changes.find(({ edit }) => sameObject(edit.object, object));
  const text = field === '' && changes.length > 1 ? `${object.kind} ${object.name}: ${message}` : message;
  return { key: `${change?.id ?? ''}:${field}`, message: text, lang: 'en', line: line ?? undefined };
}
