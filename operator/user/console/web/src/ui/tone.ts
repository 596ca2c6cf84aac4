import type { Action, Health, State } from '../api/types';
import type { IconName } from './icons';

export type Tone = 'neutral' | 'info' | 'ok' | 'warn' | 'bad';

export const stateTones: Record<State, Tone> = { live: 'ok', pending: 'info', degraded: 'warn', failed: 'bad' };

/** An object whose clients fail is as bad as one that is not served. */
export const shownState = ({ state, isFailing }: Health): State => (isFailing ? 'failed' : state);

/** All that is wrong with an object, the problems of its clients first. */
export const healthMessages = ({ findings, messages }: Health) => [...findings.map(({ cause }) => cause), ...messages];

export const actionTones: Record<Action, Tone> = { created: 'ok', changed: 'info', deleted: 'bad' };

/** Color alone must not carry a meaning, so each tone has an icon. */
export const toneIcons: Record<Tone, IconName> = { neutral: 'info', info: 'info', ok: 'ok', warn: 'alert', bad: 'error' };

export const stateIcon = (state: State): IconName => (state === 'pending' ? 'clock' : toneIcons[stateTones[state]]);
