// Light or dark. Without a choice, the style sheet follows the system.
import { store, stored } from './storage';

export const THEMES = ['system', 'light', 'dark'] as const;
export type Theme = (typeof THEMES)[number];

let current = $state<Theme>(THEMES.find((name) => name === stored('theme')) ?? 'system');

export const theme = {
  get current(): Theme {
    return current;
  },
  set current(value: Theme) {
    current = value;
    store('theme', value);
  },
};
