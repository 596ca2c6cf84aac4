// Who the user is, and whether the user must log in.
import { api, ApiError, hooks } from '../api/client';
import type { Session } from '../api/types';

class SessionStore {
  /** It stays after the login has expired, so that the page keeps its drafts. */
  current = $state.raw<Session>();
  error = $state.raw<ApiError>();
  needsLogin = $state(false);
  #asked = 0;

  /** For pages, which exist only with a session. */
  get value(): Session {
    if (!this.current) throw new Error('a page was shown without a session');
    return this.current;
  }

  sees(namespace: string): boolean {
    return this.value.allNamespaces || this.value.namespaces.includes(namespace);
  }

  /** With a namespace, the server first checks whether the user may see it. */
  async refresh(namespace?: string): Promise<void> {
    const asked = ++this.#asked;
    try {
      const session = await api.session(namespace);
      if (asked !== this.#asked && !namespace) return;
      if (JSON.stringify(session) !== JSON.stringify(this.current)) this.current = session;
      this.error = undefined;
      this.needsLogin = false;
    } catch (error) {
      this.error = ApiError.from(error);
    }
  }

  /** Loads the page again, so that no data of the user stays in memory. */
  async logOut(): Promise<void> {
    await api.logout();
    location.assign('/');
  }
}

export const session = new SessionStore();
hooks.unauthenticated = () => (session.needsLogin = true);
