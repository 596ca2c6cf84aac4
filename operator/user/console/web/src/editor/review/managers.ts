import type { Manager } from '../../api/types';

export const MANAGERS: Record<Manager, string> = { argoCd: 'Argo CD', flux: 'Flux', helm: 'Helm', flagger: 'Flagger' };
