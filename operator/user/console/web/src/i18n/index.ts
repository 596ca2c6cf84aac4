import { en } from './en';
import { dictionary } from './language.svelte';
import { zh } from './zh';

export { dictionary, language } from './language.svelte';

/** The texts of all pages except the editors, which load their own. */
export const t = dictionary(en, zh);
