import { dictionary } from '../../i18n';
import { en } from './en';
import { zh } from './zh';

/** The texts of the editors. They load with the editors, not with the first page. */
export const t = dictionary(en, zh);
