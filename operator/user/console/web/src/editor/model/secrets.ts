// The Secrets that the page writes itself. The console can only create Secrets, so each new one gets a fresh name.

import type { Edit } from '../../api/types';
import { manifest } from './objects';
import { render } from './render';
import type { Mapping } from './value';

/** Five characters, as Kubernetes appends to the name of a pod. Without vowels, they form no word. */
export function randomSuffix(): string {
  const alphabet = 'bcdfghjklmnpqrstvwxz2456789';
  return [...crypto.getRandomValues(new Uint8Array(5))].map((byte) => alphabet.charAt(byte % alphabet.length)).join('');
}

export function clientSecret(namespace: string, name: string, id: string, secret: string): Edit {
  return create(namespace, name, { stringData: { 'client-id': id.trim(), 'client-secret': secret.trim() } });
}

export function certificateSecret(namespace: string, name: string, certificate: string, key: string): Edit {
  return create(namespace, name, {
    type: 'kubernetes.io/tls',
    stringData: { 'tls.crt': `${certificate.trim()}\n`, 'tls.key': `${key.trim()}\n` },
  });
}

function create(namespace: string, name: string, content: Mapping): Edit {
  const object = { kind: 'Secret', namespace, name };
  return { object, yaml: render(manifest(object, content)), version: null };
}
