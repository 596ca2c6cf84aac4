// The package oidc-provider, with two users. It leaves the page for the login to its operator.
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import http from 'node:http';
import https from 'node:https';
import OpenIdProvider from 'oidc-provider';
import { secret } from './gateway.js';
import { listen } from './servers.js';

// The secret has characters that the header Authorization must encode.
const client = { client_id: 'wiki', client_secret: 'secret: 100% a+b/c' };
export const clientSecret = secret('client', { 'client-id': client.client_id, 'client-secret': client.client_secret });
export const audience = 'https://api.demo.test';
const groups = { ann: Array.from({ length: 500 }, (_, number) => `department-${number}`), bob: ['guests'] };
const errors = {
  deny: { error: 'access_denied' },
  // Keycloak sends this from a page that was left open, when the user logs in in another tab.
  expire: { error: 'temporarily_unavailable', error_description: 'authentication_expired' },
};

export const signingKey = (kid) => ({ kid, ...generateKeyPairSync('rsa', { modulusLength: 2048, privateKeyEncoding: { format: 'jwk' } }).privateKey });

export class Provider {
  // The calls of the token endpoint: the grant type, with " refused" after an error.
  grants = [];

  // `origins` are those of the sites with a login. `settings` replace those of the package.
  static async start({ origins, port = 5556, tls, host = '127.0.0.1', keys = [signingKey('first')], settings }) {
    const provider = Object.assign(new Provider(), { origins, port, settings, url: `${tls ? 'https' : 'http'}://${host}:${port}` });
    provider.useKeys(keys);
    provider.server = (tls ? https : http).createServer({ ...tls }, (request, response) => provider.respond(request, response));
    await provider.resume();
    return provider;
  }

  stop() {
    this.server.close().closeAllConnections();
  }

  resume() {
    return listen(this.server, this.port);
  }

  // The field `oidc` of a SecurityPolicy.
  oidc(fields) {
    return { issuer: this.url, secretRef: { name: 'client' }, claimHeaders: [{ claim: 'email', header: 'X-Email' }], ...fields };
  }

  // Publishes the keys, and signs with the first. Sessions and grants stay.
  useKeys(keys) {
    const page = (context, html) => Object.assign(context, { type: 'html', body: html });
    const grant_types = ['authorization_code', 'refresh_token', 'client_credentials'];
    this.core = new OpenIdProvider(this.url, {
      clients: [{ ...client, grant_types, redirect_uris: this.origins.map((origin) => `${origin}/oauth2/callback`) }],
      jwks: { keys },
      cookies: { keys: ['key of the cookies'], long: { sameSite: 'lax' } },
      claims: { email: ['email'], profile: ['groups'] },
      findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, email: `${sub}@demo.test`, groups: groups[sub] }) }),
      pkce: { required: () => true },
      renderError: (context, error) => page(context, JSON.stringify(error)),
      ...this.settings,
      ttl: {
        AccessToken: 3600,
        AuthorizationCode: 600,
        ClientCredentials: 3600,
        Grant: 3600,
        IdToken: 3600,
        Interaction: 3600,
        RefreshToken: 3600,
        Session: 3600,
        ...this.settings?.ttl,
      },
      features: {
        clientCredentials: { enabled: true },
        devInteractions: { enabled: false },
        resourceIndicators: { getResourceServerInfo: () => ({ scope: '', accessTokenFormat: 'jwt' }) },
        rpInitiatedLogout: {
          logoutSource: (context, form) => page(context, `${form}<button id="logout" form="op.logoutForm" name="logout" value="yes">Log out</button>`),
          postLogoutSuccessSource: (context) => page(context, '<title>Logged out</title>'),
        },
      },
    });
    this.core.on('server_error', (_, error) => console.error(error));
    this.core.on('grant.success', ({ oidc }) => this.grants.push(oidc.params.grant_type));
    this.core.on('grant.error', ({ oidc }) => this.grants.push(`${oidc.params.grant_type} refused`));
  }

  // A JWT for `audience`, by client credentials.
  async token() {
    const body = new URLSearchParams({ ...client, grant_type: 'client_credentials', resource: audience });
    const tokens = await (await fetch(`${this.url}/token`, { method: 'POST', body, headers: { connection: 'close' } })).json();
    assert.ok(tokens.access_token, JSON.stringify(tokens));
    return tokens.access_token;
  }

  async respond(request, response) {
    if (!request.url.startsWith('/interaction/')) return this.core.callback()(request, response);
    const choice = request.url.split('?')[1];
    if (!choice) {
      const links = Object.keys({ ...groups, ...errors }).map((name) => `<a id="${name}" href="?${name}">${name}</a>`);
      return response.setHeader('content-type', 'text/html').end(`<title>Log in</title>${links}`);
    }
    if (choice in errors) return this.core.interactionFinished(request, response, errors[choice]);
    const { params, grantId } = await this.core.interactionDetails(request, response);
    this.grant = (await this.core.Grant.find(grantId)) ?? new this.core.Grant({ accountId: choice, clientId: params.client_id });
    this.grant.addOIDCScope(params.scope);
    return this.core.interactionFinished(request, response, { login: { accountId: choice }, consent: { grantId: await this.grant.save() } });
  }
}
