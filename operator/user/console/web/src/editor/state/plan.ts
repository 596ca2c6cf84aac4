// What an editor gives to the steps that all editors share: check, preview, save.

import type { Document, Edit } from '../../api/types';
import type { Checker, Finding } from '../model/checks';
import { keyOf } from '../model/fields';
import { at, same, type Value } from '../model/value';
import { t } from '../texts';
import type { Draft } from './draft.svelte';

export interface Change {
  /** The `id` of the draft, or of the part of the form, that causes it. */
  id: string;
  edit: Edit;
  base: Document | null;
  /** It gets the new version after a save or a conflict. */
  draft?: Draft;
  /** Why the user cannot create this object. */
  refusal?: string;
}

export interface Problem {
  /** The control that it concerns: `route:spec.hostnames[0]`. */
  key: string;
  message: string;
  /** Messages of the server and of the YAML parser are in English. */
  lang?: 'en';
  line?: number;
  /** An empty field is not a mistake before the user has tried to continue. */
  missing?: boolean;
}

export interface Plan {
  /** All input as one text. The editor has unsaved changes while it differs from the first one. */
  readonly input: string;
  /** The mistakes that need no server. */
  readonly problems: Problem[];
  changes(): Promise<Change[]>;
  /** Called for a new object that exists already. Returns whether the next `changes` avoids it, with another name or without it. */
  avoid?(change: Change): boolean;
}

/** The problems of a draft. A value that the server has stored already is left to the server, so a strict check cannot block another edit. */
export function problemsOf(draft: Draft, check: (root: Value | undefined) => Finding[] = () => []): Problem[] {
  const { error } = draft.parsed;
  if (error) return [{ key: draft.key([]), lang: 'en', ...error }];
  const stored = draft.base ? check(draft.baseValue) : [];
  const isStored = ({ path }: Finding) =>
    stored.some((old) => same([...old.path], [...path])) && same(at(draft.baseValue, path), at(draft.value, path));
  return check(draft.value).flatMap((finding) => (isStored(finding) ? [] : problemOf(draft.id, finding)));
}

/** The problems of input that is in no document, such as passwords. */
export function checked(id: string, checker: Checker): Problem[] {
  return checker.findings.map((finding) => problemOf(id, finding));
}

function problemOf(id: string, { path, mistake, ascii }: Finding): Problem {
  return { key: keyOf(id, path), message: ascii ? t.mistakes.notAscii(ascii) : t.mistakes[mistake], missing: mistake === 'required' };
}
