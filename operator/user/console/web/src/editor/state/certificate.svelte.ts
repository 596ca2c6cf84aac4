// Where a new HTTPS listener gets its certificate.

import { api } from '../../api/client';
import { Checker, is } from '../model/checks';
import { set } from '../model/document';
import { certificateSecret } from '../model/secrets';
import { NewSecrets } from './new-secrets';
import { type Change, checked, type Problem } from './plan';

export type CertificateSource = 'existing' | 'paste' | 'issuer' | 'selfSigned';

export class Certificate {
  readonly form = $state({
    source: 'selfSigned' as CertificateSource,
    secret: '',
    certificate: '',
    key: '',
    issuer: '',
    issuerKind: 'cluster-issuer',
  });
  #secrets = new NewSecrets();

  get problems(): Problem[] {
    const check = new Checker(this.form);
    if (this.form.source === 'existing') check.required(['secret'], is.name);
    if (this.form.source === 'issuer') check.required(['issuer'], is.name);
    if (this.form.source === 'paste') {
      check.required(['certificate'], is.certificate);
      check.required(['key'], is.key);
    }
    return checked('certificate', check);
  }

  /** Selects the source that needs the least typing. */
  prefer(certificates: readonly string[], mayCreateSecret: boolean): void {
    if (!mayCreateSecret && ['selfSigned', 'paste'].includes(this.form.source))
      this.form.source = certificates.length > 0 ? 'existing' : 'issuer';
  }

  /** The name of the Secret for the listeners, and its creation if the console creates it. */
  async secret(namespace: string, owner: string, hosts: string[]): Promise<{ name: string; changes: Change[] }> {
    const { source, secret, certificate, key } = this.form;
    if (source === 'existing') return { name: secret, changes: [] };
    const edit = await this.#secrets.edit(namespace, `${owner}-tls`, [source, hosts, certificate, key], (name) =>
      source === 'selfSigned'
        ? api.secret({ namespace, name, content: { selfSigned: hosts } })
        : certificateSecret(namespace, name, certificate, key),
    );
    // cert-manager creates the Secret. It would overwrite an existing one, so this name is fresh too.
    return { name: edit.object.name, changes: source === 'issuer' ? [] : [{ id: 'certificate', edit, base: null }] };
  }

  /** Adds the annotation for cert-manager to the document of a Gateway, if that is the source. */
  annotate(gateway: string): string {
    const { source, issuer, issuerKind } = this.form;
    return source === 'issuer' ? set(gateway, ['metadata', 'annotations', `cert-manager.io/${issuerKind}`], issuer) : gateway;
  }
}
