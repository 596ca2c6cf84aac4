// What the tests of the editors share.
import { request } from 'node:https';
import type { Page } from 'playwright-core';
import type { GatewayDetail } from '../src/api/types';
import { checkAccessibility, checkWidth, screenshot, settled } from './support/browser';
import type { Up } from './support/up';
import { until } from './support/wait';

export const button = (tab: Page, name: string) => tab.getByRole('button', { name, exact: true });
export const field = (tab: Page, name: string) => tab.getByLabel(name, { exact: true }).and(tab.locator('input, select, textarea'));
export const heading = (tab: Page, name: string | RegExp) => tab.getByRole('heading', { name, exact: true });
export const yamlEditor = (tab: Page) => tab.getByRole('textbox', { name: 'YAML document' });

export async function preview(tab: Page): Promise<void> {
  await button(tab, 'Preview changes').click();
  await heading(tab, 'Preview').waitFor();
  await settled(tab);
}

export async function save(tab: Page, result: string | RegExp = /^Live on (\d) of \1 shards/): Promise<void> {
  await button(tab, 'Save').click();
  // The page stops waiting after 30 s, which a busy machine can need.
  await until(`the heading ${result}`, async () => {
    await heading(tab, result).or(button(tab, 'Check again')).first().waitFor();
    if (await heading(tab, result).isVisible()) return true;
    await button(tab, 'Check again').click();
    return false;
  });
}

export async function inspect(tab: Page, name: string): Promise<void> {
  await settled(tab);
  // On a page that scrolls, the bar with the buttons covers a part of the form, which axe could then not check.
  const size = tab.viewportSize() ?? { width: 1280, height: 800 };
  await tab.setViewportSize({ ...size, height: await tab.evaluate<number>('document.documentElement.scrollHeight') });
  await screenshot(tab, `editor-${name}`);
  await checkWidth(tab);
  await checkAccessibility(tab);
  await tab.setViewportSize(size);
}

/** The added and the removed lines of the preview. */
export async function changedLines(tab: Page): Promise<string[]> {
  const lines = tab.locator('ins:visible, del:visible');
  return lines.evaluateAll((all) => all.map((line) => (line.tagName === 'INS' ? '+' : '-') + line.textContent));
}

/** Waits until a control is marked as invalid and its description has `text`. */
export async function refuses(tab: Page, name: string, text: string | RegExp): Promise<void> {
  const note = await field(tab, name).and(tab.locator('[aria-invalid="true"]')).getAttribute('aria-describedby');
  await tab.locator(`[id="${note}"]`, { hasText: text }).waitFor();
}

/** Replaces the text of the YAML editor. */
export async function typeYaml(tab: Page, text: string): Promise<void> {
  await yamlEditor(tab).click();
  await tab.keyboard.press('ControlOrMeta+a');
  await tab.keyboard.insertText(text);
}

/** Returns a function that sends a request to the first HTTPS listener of a Gateway. The certificates of the tests sign themselves. */
export async function secureClient(up: Up, gateway: string) {
  const { addresses, listeners } = (await up.get<GatewayDetail>(`/gateways/${gateway}`)).gateway;
  const target = { host: addresses[0], port: listeners.find(({ protocol }) => protocol === 'HTTPS')?.publicPort };
  return (host: string, auth?: string) =>
    new Promise<{ status: number; body: string }>((done, fail) => {
      const sent = request({ ...target, servername: host, headers: { host }, auth, rejectUnauthorized: false }, (response) => {
        let body = '';
        response.on('data', (bytes) => (body += bytes)).on('error', fail);
        response.on('end', () => done({ status: response.statusCode ?? 0, body }));
      });
      sent.on('error', fail).end();
    });
}
