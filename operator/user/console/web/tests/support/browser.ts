// Chromium, and the checks that each page must pass.
import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { after, type TestContext } from 'node:test';
import axe from 'axe-core';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import { DEADLINE_MS } from './wait';

const FLAGS = [
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-gpu',
  '--disable-quic',
  '--no-proxy-server',
  // A process for each tab and site would take most of the time.
  '--renderer-process-limit=1',
  '--disable-site-isolation-trials',
  '--host-resolver-rules=MAP *.test 127.0.0.1, MAP *.localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.*',
];

let browser: Promise<Browser> | undefined;
after(async () => (await browser)?.close());

/** Opens a tab with its own cookies until the end of the test. The test fails after an exception, a logged error or a violation of the CSP. */
export async function newTab(t: TestContext, baseURL: string, options: BrowserContextOptions = {}): Promise<Page> {
  const executablePath = process.env.SHARDWAY_HEADLESS_SHELL ?? process.env.SHARDWAY_CHROMIUM;
  // A busy machine needs minutes to start a browser.
  browser ??= chromium.launch({ executablePath, timeout: 300_000, args: FLAGS });
  const defaults = { baseURL, locale: 'en-US', viewport: { width: 1280, height: 800 }, reducedMotion: 'reduce' } as const;
  const context = await (await browser).newContext({ ...defaults, ...options });
  context.setDefaultTimeout(DEADLINE_MS);

  const errors: string[] = [];
  context.on('weberror', (error) => errors.push(error.error().stack ?? error.error().message));
  context.on('console', (message) => {
    // Chromium also logs each response of the API that is not a success, although the page handles it.
    const isApi = message.text().startsWith('Failed to load resource') && message.location().url.includes('/api/v1/');
    if (message.type() === 'error' && !isApi) errors.push(`${message.text()} (${message.location().url})`);
  });
  await context.addInitScript(
    `addEventListener('securitypolicyviolation', (e) => console.error('CSP', e.violatedDirective, e.blockedURI))`,
  );

  const tab = await context.newPage();
  t.after(async () => {
    await context.close();
    assert.deepEqual(errors, []);
  });
  return tab;
}

/** Waits until the page has its heading and no part of it loads. */
export async function settled(tab: Page): Promise<void> {
  await tab.locator('body:has(h1):not(:has([aria-busy="true"]))').waitFor();
}

export async function open(tab: Page, path: string): Promise<void> {
  await tab.goto(path);
  await settled(tab);
}

/** Goes to a path without a new load, so that the browser parses the scripts and axe only once. */
export async function visit(tab: Page, path: string): Promise<void> {
  await tab.evaluate(`history.pushState(null, '', ${JSON.stringify(path)}); dispatchEvent(new PopStateEvent('popstate'))`);
  await settled(tab);
}

/** Fails if axe finds a violation of WCAG 2.2 AA or of its best practices. `rules` selects some rules instead. */
export async function checkAccessibility(tab: Page, rules?: string[]): Promise<void> {
  if (!(await tab.evaluate('"axe" in window'))) await tab.evaluate(axe.source);
  const runOnly = rules ?? ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'];
  // Preloading would fetch the style sheets in a way that the CSP forbids.
  const options = JSON.stringify({ runOnly, preload: false, resultTypes: ['violations'] });
  const violations = await tab.evaluate<axe.Result[]>(`axe.run(${options}).then((results) => results.violations)`);
  const found = violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
  assert.deepEqual(found, [], `${tab.url()}\n${found.join('\n')}`);
}

/** Fails if the page is wider than the window. */
export async function checkWidth(tab: Page): Promise<void> {
  const excess = await tab.evaluate('document.documentElement.scrollWidth - document.documentElement.clientWidth');
  assert.equal(excess, 0, `${tab.url()} is ${excess} px too wide`);
}

/** Saves `NAME.png` in the folder `$SHARDWAY_SCREENSHOTS`, if that is set. */
export async function screenshot(tab: Page, name: string): Promise<void> {
  const folder = process.env.SHARDWAY_SCREENSHOTS;
  if (!folder) return;
  await mkdir(folder, { recursive: true });
  await tab.screenshot({ path: join(folder, `${name}.png`), fullPage: true, caret: 'initial' });
}

/** Waits until an element has each of the texts. */
export async function shows(element: Locator, ...texts: (string | RegExp)[]): Promise<void> {
  const matching = texts.reduce((locator, hasText) => locator.filter({ hasText }), element);
  await matching
    .first()
    .waitFor()
    .catch(async (cause) => {
      throw new Error(`${texts.join(' and ')} not in: ${await element.allTextContents()}`, { cause });
    });
}
