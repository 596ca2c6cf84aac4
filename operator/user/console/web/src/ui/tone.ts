import type { Action, State } from '../api/types';
import type { IconName } from './icons';

export type Tone = 'neutral' | 'info' | 'ok' | 'warn' | 'bad';

export const stateTones: Record<State, Tone> = { live: 'ok', pending: 'info', degraded: 'warn', failed: 'bad' };

export const actionTones: Record<Action, Tone> = { created: 'ok', changed: 'info', deleted: 'bad' };

/** Color alone must not carry a meaning, so each tone has an icon. */
export const toneIcons: Record<Tone, IconName> = { neutral: 'info', info: 'info', ok: 'ok', warn: 'alert', bad: 'error' };

export const stateIcon = (state: State): IconName => (state === 'pending' ? 'clock' : toneIcons[stateTones[state]]);
