// Usage: node check.js URL PANELS SCREENSHOT_FILE. Opens a dashboard in Chromium, and fails unless all its panels show data.
import { execFileSync } from 'node:child_process';
import { chromium } from 'playwright-core';

const [url, expected, path] = process.argv.slice(2);
const executablePath = execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim();
const browser = await chromium.launch({ executablePath, args: ['--disable-gpu', '--disable-quic'] });
// Perses loads only the panels in the viewport.
const page = await browser.newPage({ viewport: { width: 1500, height: 1400 } });
page.on('pageerror', (error) => console.error(error.message));

function allShowData(count) {
  const hasData = (content) => !/No data|NaN/.test(content.innerText) && content.querySelector('canvas, tbody td, h3');
  return [...document.querySelectorAll('[data-testid=panel] figure')].filter(hasData).length === count;
}

try {
  await page.goto(url);
  await page.waitForFunction(allShowData, Number(expected));
} finally {
  await page.locator('main').screenshot({ path });
  await browser.close();
}
