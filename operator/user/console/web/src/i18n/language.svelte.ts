// The language of the page, and dictionaries that follow it.
import { store, stored } from '../app/storage';

export type Language = 'en' | 'zh';

function preferred(): Language {
  const wishes = [stored('language') ?? '', ...(globalThis.navigator?.languages ?? [])];
  return wishes.map((tag) => tag.slice(0, 2)).find((code) => code === 'en' || code === 'zh') ?? 'en';
}

let current = $state(preferred());

export const language = {
  get current(): Language {
    return current;
  },
  set current(value: Language) {
    current = value;
    store('language', value);
  },
  /** For `Intl` and the attribute `lang`. */
  get tag(): string {
    return current === 'zh' ? 'zh-CN' : 'en';
  },
};

/** An object with the texts of the current language. A text with parameters is a function. A missing translation is a type error. */
export function dictionary<T extends object>(en: T, zh: NoInfer<T>): Readonly<T> {
  return new Proxy(en, { get: (_, key) => (current === 'zh' ? zh : en)[key as keyof T] });
}
