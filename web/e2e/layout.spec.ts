// What must fit into a narrow and a wide window. The checks compare boxes, so they hold for any installed font.
import { join } from 'node:path';
import type { Locator, Page } from '@playwright/test';
import { checkScreen, cli, createTopic, expect, produce, test, unique } from './harness';
import { openScreen, SCREENS, useWorld } from './screens';

const WIDTHS = [960, 1440];

const rows = (page: Page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr[aria-rowindex]');
const isCutOff = (element: Locator) => element.evaluate((e) => e.scrollWidth > e.clientWidth);

/** Returns the texts that are drawn on more than one line. */
const broken = (elements: Locator) =>
  elements.evaluateAll((all) =>
    all.flatMap((element) => {
      const range = document.createRange();
      range.selectNodeContents(element);
      return new Set([...range.getClientRects()].map((box) => box.top)).size > 1 ? [element.textContent] : [];
    }),
  );

test('the list of topics has a name on one line, and does not scroll sideways', async ({ page }) => {
  const topic = unique('shop.checkout.payments');
  await createTopic(topic, 1, ['--config', 'cleanup.policy=compact,delete']);
  await page.goto(`/topics?q=${topic}`);
  await expect(page.getByRole('row', { name: topic })).toContainText('compact,delete');
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 800 });
    expect(await broken(page.getByRole('link', { name: topic })), `at ${width} pixels`).toEqual([]);
    expect(await isCutOff(page.getByRole('group', { name: 'Topics table' })), `at ${width} pixels`).toBe(false);
  }
});

test('the list of records has whole times and coloured JSON with whole words, below a field for the key', async ({ page }) => {
  const topic = unique('orders');
  const value = JSON.stringify(Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`property${i}`, i % 2 ? 'Mississippi' : 1234567])));
  await createTopic(topic);
  await produce(topic, [`{"id": 1}\t${value}`, 'other\ttext'], ['--reader-property', 'parse.key=true']);
  await page.goto(`/topics/${topic}`);
  await expect(rows(page)).toHaveCount(2);
  await page.getByLabel('Key', { exact: true }).fill('"id"');
  await page.keyboard.press('Enter');
  await expect(rows(page).locator('code')).toHaveText(['{"id": 1}', value]);
  const tokens = rows(page).locator('code span');
  expect(await tokens.evaluateAll((all) => new Set(all.map((token) => getComputedStyle(token).color)).size)).toBe(3);
  // A monospaced font stands in for Inter, whose digits are wider than those of most fonts.
  await page.evaluate(() => document.body.style.setProperty('--sans', 'monospace'));
  for (const width of WIDTHS) {
    await page.setViewportSize({ width, height: 800 });
    expect(await broken(tokens), `at ${width} pixels`).toEqual([]);
    expect(await isCutOff(rows(page).locator('.position > div').first()), `at ${width} pixels`).toBe(false);
  }
});

test('the overview says that it is sampling, and shows the first rate before there is a line', async ({ page }) => {
  const samples: object[] = [];
  await page.route('**/api/throughput', (route) => route.fulfill({ json: { samples, busiest: [] } }));
  await page.goto('/');
  const chart = page.getByRole('figure', { name: 'Records written per second' });
  await expect(chart).toHaveText('Sampling. The chart appears in a few seconds.');
  await expect(page.getByText('The rates appear in a few seconds.')).toBeVisible();
  samples.push({ timeMs: 1000, records: { 1: 30, 2: 12 }, bytes: {} });
  await expect(chart).toContainText('42/s');
  await checkScreen(page, 'overview-sampling');
  samples.push({ timeMs: 3000, records: { 1: 31, 2: 12 }, bytes: {} });
  await expect(chart.locator('canvas')).toBeVisible();
  await expect(chart).toHaveText('Broker 1 31/sBroker 2 12/s');
});

test('the lag of a group is drawn across the time in which it was not sampled', async ({ page }) => {
  const [topic, group] = [unique('orders'), unique('billing')];
  await createTopic(topic);
  await cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-earliest', '--execute']);
  const described = (await (await page.request.get(`/api/groups/describe?group=${group}`)).json()) as object;
  const history = { times: [0, 30, 60, 599.999, 600, 660], lag: [500, 520, 510, null, 700, 690] };
  await page.route('**/api/groups/describe?*', (route) => route.fulfill({ json: { ...described, history } }));
  await page.goto(`/groups/${group}`);
  const chart = page.getByRole('figure', { name: 'Lag over time' });
  await expect(chart).toContainText('Not sampled');
  // Below the line, the middle of the gap is filled like the rest. A grid line would cover only single rows.
  const filledRows = (canvas: HTMLCanvasElement) =>
    canvas
      .getContext('2d')!
      .getImageData(canvas.width / 2, 0, 1, canvas.height)
      .data.filter((alpha, i) => i % 4 === 3 && alpha > 0).length;
  await expect.poll(() => chart.locator('canvas').evaluate(filledRows)).toBeGreaterThan(40);
  await checkScreen(page, 'group-gap');
});

/** Returns the words of labels that are drawn on more than one line. A word has only letters, so a long name may break. */
const brokenWords = (page: Page) =>
  page.locator('.badge, .stat, .button, .tabs, th, dt, label').evaluateAll((labels) => {
    const found: string[] = [];
    for (const label of labels) {
      if (label.getBoundingClientRect().width <= 1) continue; // it is only for screen readers
      for (const texts = document.createTreeWalker(label, NodeFilter.SHOW_TEXT); texts.nextNode();) {
        for (const { 0: word, index } of texts.currentNode.textContent!.matchAll(/(?<!\S)\p{L}+(?!\S)/gu)) {
          const range = new Range();
          range.setStart(texts.currentNode, index);
          range.setEnd(texts.currentNode, index + word.length);
          if (new Set([...range.getClientRects()].map((box) => box.top)).size > 1) found.push(word);
        }
      }
    }
    return found;
  });

const overflows = (page: Page) =>
  page.locator('html, dialog, .dialog-body').evaluateAll((all) => all.filter((e) => e.scrollWidth > e.clientWidth).map((e) => e.tagName));

test.describe('at 390, 960 and 1,280 pixels', () => {
  const world = useWorld();
  for (const [name, screen] of Object.entries(SCREENS)) {
    test(`${name} fits, and breaks no word of a label`, async ({ page }) => {
      await openScreen(page, world, screen);
      await expect(page.getByRole('heading', { level: 1 })).toBeVisible();
      await expect(page.getByRole('status', { name: 'Loading', exact: true })).toHaveCount(0);
      for (const width of [390, 960, 1280]) {
        await page.setViewportSize({ width, height: 800 });
        await expect
          .configure({ soft: true })
          .poll(() => overflows(page), { message: `overflow at ${width} pixels`, timeout: 3000 })
          .toEqual([]);
        expect.soft(await brokenWords(page), `at ${width} pixels`).toEqual([]);
        for (const colorScheme of process.env.SHOTS ? (['dark', 'light'] as const) : []) {
          await page.emulateMedia({ colorScheme });
          await expect(page.locator('html')).toHaveAttribute('data-theme', colorScheme);
          await page.screenshot({ path: join(process.env.SHOTS!, `${name}-${width}-${colorScheme}.png`), fullPage: !screen.click });
        }
      }
    });
  }
});

test('a long word in a row of figures stays whole', async ({ page }) => {
  await page.goto('/brokers/1');
  await expect(page.locator('.stat').first()).toBeVisible();
  await page
    .locator('.stats')
    .first()
    .evaluate((stats) => {
      const stat = stats.querySelector('.stat')!;
      stat.querySelector('.stat-value')!.textContent = 'Unavailable';
      stats.replaceChildren(...Array.from({ length: 7 }, () => stat.cloneNode(true)));
    });
  for (const width of [390, 960, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    expect(await brokenWords(page), `at ${width} pixels`).toEqual([]);
  }
});

test('on a phone, a menu shows every page', async ({ page }) => {
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto('/topics');
  await page.getByRole('button', { name: 'Menu' }).click();
  const links = page.getByRole('navigation', { name: 'Main' }).getByRole('link');
  await expect(links).toHaveCount(11);
  for (const link of await links.all()) await expect(link).toBeInViewport({ ratio: 1 });
  await checkScreen(page, 'menu');
  await links.last().click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText('Quotas');
  await expect(links).toHaveCount(0);
});
