// Timed checks, which need a quiet machine: LONG=1 npm run e2e. They print their figures.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Locator, Page } from '@playwright/test';
import { expect, test } from './harness';
import { type Child, type Cluster, run, start, startConsole, startDev, stop } from './processes';

const TOPICS = 10_000;
const RATE = 50_000;
const MIB = 1 << 20;

let cluster: Cluster;
let server: { child: Child; url: string };
const children: Child[] = [];

// The console is a process of its own here, so that its memory can be read.
test.beforeAll(async () => {
  const dev = await startDev(mkdtempSync(join(tmpdir(), 'barnabas-console-')), ['--nodes', '1']);
  cluster = dev.cluster;
  server = await startConsole(['--bootstrap-server', cluster.bootstrap]);
  children.push(dev.child, server.child);
});

test.afterAll(async () => {
  await Promise.all(children.map(stop));
  rmSync(cluster.dir, { recursive: true, force: true, maxRetries: 5 });
});

function report(what: string, value: number, unit: string, limit: number) {
  console.log(`${what}: ${Math.round(value)} ${unit}`);
  expect.soft(value, what).toBeLessThan(limit);
}

async function timed(what: string, action: () => Promise<unknown>, result: Locator) {
  const started = performance.now();
  await action();
  // An assertion would poll at growing intervals.
  while ((await result.count()) === 0 && performance.now() - started < 30_000);
  report(what, performance.now() - started, 'ms', 1000);
}

const serverPeak = () => Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${server.child.pid}/status`, 'utf8'))![1]) / 1024;

async function browserHeap(page: Page) {
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  return (await session.send('Runtime.getHeapUsage')).usedSize / MIB;
}

test('a live tail of 50,000 records a second', async ({ page }) => {
  await run(['topics', '--bootstrap-server', cluster.bootstrap, '--create', '--topic', 'busy', '--partitions', '6']);
  await page.goto(`${server.url}/topics/busy?from=live`);
  await expect(page.getByText('Waiting for records')).toBeVisible();
  const load = ['--topic', 'busy', '--num-records', String(1000 * RATE), '--record-size', '200', '--throughput', String(RATE)];
  const producer = start(['producer-perf-test', '--bootstrap-server', cluster.bootstrap, ...load]);
  children.push(producer);
  const progress = page.getByTestId('scan-progress');
  const scanned = async () => Number(/([\d,]+) scanned/.exec(await progress.innerText())![1]!.replaceAll(',', ''));
  const reach = (count: number) => expect.poll(scanned, { intervals: [250], timeout: 120_000 }).toBeGreaterThan(count);

  await reach(15 * RATE);
  const early = await browserHeap(page);
  const [since, first] = [performance.now(), await scanned()];
  await reach(45 * RATE);
  const rate = ((await scanned()) - first) / ((performance.now() - since) / 1000);
  console.log(`tail: ${Math.round(rate)} records/s`);
  expect.soft(rate).toBeGreaterThan(0.9 * RATE);
  await expect.soft(progress).not.toContainText('skipped', { timeout: 1 });
  report('browser heap after 15 s', early, 'MiB', 50);
  report('browser heap after 45 s', await browserHeap(page), 'MiB', early + 5);
  await timed('open a record during the tail', () => page.mouse.click(800, 600), page.getByRole('dialog').locator('pre'));
  await page.keyboard.press('Escape');
  await timed('newest records', () => page.getByLabel('Start').selectOption('Newest'), page.getByText('Load more'));
  await stop(producer);

  const started = performance.now();
  await page.goto(`${server.url}/topics/busy?value=not-in-any-record`);
  await expect(progress).toContainText('1,000,000 scanned');
  report('search of 1,000,000 records', performance.now() - started, 'ms', 15_000);
  report('peak memory of the console', serverPeak(), 'MiB', 256);
});

test('10,000 topics', async ({ page }) => {
  let created = 0;
  const create = async () => {
    while (created < TOPICS) {
      const body = JSON.stringify({ name: `topic-${String(created++).padStart(5, '0')}`, partitions: 1 });
      const response = await fetch(`${server.url}/api/topics`, { method: 'POST', body, headers: { 'Content-Type': 'application/json' } });
      if (!response.ok) throw new Error(await response.text());
    }
  };
  await Promise.all(Array.from({ length: 50 }, create));
  const link = (name: string) => page.locator(`td a[href="/topics/${name}"]`);

  await timed('overview', () => page.goto(server.url), page.locator('.replicas .replica'));
  await timed('topics', () => page.goto(`${server.url}/topics`), page.locator('td', { hasText: '7 d' }));
  await timed('next page', () => page.getByLabel('Next page').click(), link('topic-00070'));
  await timed('sort by size', () => page.locator('th button', { hasText: 'Size' }).click(), link('topic-09999'));
  await timed('search', () => page.locator('input[type=search]').fill('04321'), link('topic-04321'));
  await timed('one topic', () => link('topic-04321').click(), page.getByText('No records', { exact: true }));
  await timed('one broker', () => page.goto(`${server.url}/brokers/1`), page.locator('table[aria-label="Configuration"]'));
  report('browser heap', await browserHeap(page), 'MiB', 50);
  report('peak memory of the console', serverPeak(), 'MiB', 256);
});
