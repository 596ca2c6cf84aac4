// A new Tenant with its namespace and its first Gateway.

import type { Schema } from '@sjsf/form';
import type { Choices } from '../../api/types';
import { session } from '../../app/session.svelte';
import { checkSpec } from '../form/schema';
import { Checker, type Finding, is } from '../model/checks';
import { insert, set } from '../model/document';
import { listenerManifest, LISTENERS, listenFor } from '../model/https';
import { manifest, objectOf } from '../model/objects';
import { parse } from '../model/parse';
import { render } from '../model/render';
import { type Path, startsWith, textAt, textsAt, type Value } from '../model/value';
import { NewMembers } from '../tenant/members.svelte';
import { Certificate } from './certificate.svelte';
import { Draft } from './draft.svelte';
import { type Change, checked, type Plan, type Problem, problemsOf } from './plan';

export const NAME = ['metadata', 'name'] as const;
export const SELECTED = ['spec', 'namespaces', 'matchLabels', 'kubernetes.io/metadata.name'] as const;
const HOSTNAMES = ['spec', 'hostnames'] as const;
export const CLASS = ['spec', 'gatewayClassName'] as const;

export class Tenant implements Plan {
  readonly tenant: Draft;
  readonly gateway: Draft;
  readonly certificate = new Certificate();
  readonly members = new NewMembers();
  /** An empty `hostname` follows the first hostname of the Tenant. */
  readonly options = $state({ namespace: true, https: false, hostname: '' });
  /** Namespaces for which the server has reported a conflict. */
  readonly #existing: string[] = [];
  readonly #schema: Schema;
  readonly #sharedClasses: string[];

  constructor({ classes, sharedClasses, creatable }: Choices, schema: Schema) {
    this.#schema = schema;
    this.#sharedClasses = sharedClasses;
    this.certificate.prefer([], creatable.includes('Secret'));
    const spec = { namespaces: { matchLabels: { [SELECTED[3]]: '' } }, tier: 'Shuffle' };
    this.tenant = new Draft('tenant', render(manifest({ kind: 'Tenant', namespace: '', name: '' }, { spec })));
    let followsName = true;
    this.tenant.adjust = (text: string, path: Path) => {
      followsName &&= !startsWith(path, SELECTED);
      return followsName ? set(text, SELECTED, textAt(parse(text).value, NAME)) : text;
    };
    // The manual recommends the shared address. In a folder, it can be on any port.
    const preferred = session.value.mode === 'folder' ? ['shardway'] : [...sharedClasses, 'shardway'];
    const gatewayClassName = preferred.find((name) => classes.includes(name)) ?? classes[0] ?? 'shardway';
    const gateway = { gatewayClassName, listeners: [{ name: 'http', port: 80, protocol: 'HTTP' }] };
    this.gateway = new Draft('gateway', render(manifest({ kind: 'Gateway', namespace: '', name: 'web' }, { spec: gateway })));
  }

  get namespace(): string {
    return this.tenant.textAt(SELECTED);
  }

  get httpsHostname(): string {
    const domain = this.tenant.textAt([...HOSTNAMES, 0]);
    return this.options.hostname || (domain && `*.${domain}`);
  }

  get input(): string {
    return JSON.stringify([
      this.tenant.text,
      this.gateway.text,
      this.members.rows,
      this.options,
      this.options.https && this.certificate.form,
    ]);
  }

  readonly problems: Problem[] = $derived.by(() => {
    const own = [
      ...problemsOf(this.tenant, (root) => checkTenant(this.#schema, root)),
      ...problemsOf(this.gateway, checkGateway),
      ...this.members.problems,
    ];
    if (!this.options.https) return own;
    const check = new Checker({ hostname: this.httpsHostname });
    check.required(['hostname'], is.hostname);
    return [...own, ...checked('https', check), ...this.certificate.problems];
  });

  async changes(): Promise<Change[]> {
    const { namespace, httpsHostname: hostname } = this;
    const changes = this.tenant.change(objectOf('Tenant', this.tenant.value, ''));
    const gateway = { kind: 'Gateway', namespace, name: this.gateway.textAt(NAME) };
    let text = set(this.gateway.text, ['metadata', 'namespace'], namespace);
    const hasFirstListenerOnly = this.gateway.listAt(LISTENERS).length === 1;
    // On a shared address, a listener without a hostname serves only a generated name, and none of the tenant's own.
    if (hasFirstListenerOnly && this.#sharedClasses.includes(this.gateway.textAt(CLASS))) {
      text = listenFor(text, textsAt(this.tenant.value, HOSTNAMES));
    }
    const secret = this.options.https ? await this.certificate.secret(namespace, gateway.name, [hostname]) : undefined;
    if (secret && hasFirstListenerOnly) {
      const listener = listenerManifest({ name: 'https', port: 443, protocol: 'HTTPS', hostname }, secret.name);
      text = this.certificate.annotate(insert(text, LISTENERS, listener));
    }
    changes.push(...this.gateway.change(gateway, text), ...(secret?.changes ?? []));
    if (this.options.namespace && !this.#existing.includes(namespace)) {
      const object = { kind: 'Namespace', namespace: '', name: namespace };
      changes.push({ id: 'namespace', edit: { object, yaml: render(manifest(object)), version: null }, base: null });
    }
    return [...changes, ...this.members.changes(namespace)];
  }

  avoid({ id, edit }: Change): boolean {
    if (id === 'namespace') this.#existing.push(edit.object.name);
    return id === 'namespace';
  }
}

function checkTenant(schema: Schema, root: Value | undefined): Finding[] {
  const check = new Checker(root);
  check.required(NAME, is.label);
  // While the namespace follows the name, one message is enough.
  if (textAt(root, SELECTED) !== textAt(root, NAME)) check.required(SELECTED, is.label);
  check.distinct(check.items(HOSTNAMES), is.exactHostname);
  const isNew = ({ path }: Finding) => !startsWith(path, HOSTNAMES);
  return [...check.findings, ...checkSpec(schema, root).filter(isNew)];
}

function checkGateway(root: Value | undefined): Finding[] {
  const check = new Checker(root);
  check.required(NAME, is.name);
  check.required(CLASS, is.name);
  check.required([...LISTENERS, 0, 'port'], is.port);
  return check.findings;
}
