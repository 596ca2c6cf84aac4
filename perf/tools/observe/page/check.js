// Usage: node check.js URL PANELS SCREENSHOT_FILE. Opens a dashboard in Chromium, and fails unless all its panels show data.
import { execFileSync } from 'node:child_process';
import { chromium } from 'playwright-core';

// A busy machine needs minutes to draw the charts.
const TIMEOUT_MS = 300_000;

const [url, expected, path] = process.argv.slice(2);
const executablePath = process.env.SHARDWAY_CHROMIUM ?? execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim();
const browser = await chromium.launch({ executablePath, timeout: TIMEOUT_MS, args: ['--disable-gpu', '--disable-quic'] });
// Perses loads only the panels in the viewport.
const page = await browser.newPage({ viewport: { width: 1500, height: 1400 } });
page.setDefaultTimeout(TIMEOUT_MS);
page.on('pageerror', (error) => console.error(error.message));

function allShowData(count) {
  const hasData = (content) => !/No data|NaN/.test(content.innerText) && content.querySelector('canvas, tbody td, h3');
  return [...document.querySelectorAll('[data-testid=panel] figure')].filter(hasData).length === count;
}

try {
  await page.goto(url);
  await page.waitForFunction(allShowData, Number(expected));
} finally {
  // A screenshot of the element would wait until the charts stop moving.
  await page.screenshot({ path, fullPage: true, clip: await page.locator('main').boundingBox() });
  await browser.close();
}
