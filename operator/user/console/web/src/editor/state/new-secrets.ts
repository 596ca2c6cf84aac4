// The Secrets that a form creates.

import type { Edit } from '../../api/types';
import { randomSuffix } from '../model/secrets';

/** Gives the same content the same Secret in each preview, so that a save that has failed halfway does not create it twice. */
export class NewSecrets {
  #edits = new Map<string, Edit>();

  async edit(namespace: string, prefix: string, content: unknown, create: (name: string) => Edit | Promise<Edit>): Promise<Edit> {
    const key = JSON.stringify([namespace, prefix, content]);
    const edit = this.#edits.get(key) ?? (await create(`${prefix}-${randomSuffix()}`));
    this.#edits.set(key, edit);
    return edit;
  }
}
