import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test as base, expect, type Page } from '@playwright/test';
import type axe from 'axe-core';
import { startCluster } from './apache';
import { type Child, type Cluster, run, start, stop } from './processes';

export { expect };

/** The addresses of the shared cluster. readOnly is a second console. */
export const stack = () => JSON.parse(process.env.CONSOLE_STACK!) as Cluster & { readOnly: string };

/** Runs a command-line tool against the shared cluster, to prepare it or to check an effect. */
export const cli = (tool: string, args: string[], stdin?: string) => run([tool, '--bootstrap-server', stack().bootstrap, ...args], stdin);

export const produce = (topic: string, lines: string[], args: string[] = []) =>
  cli('console-producer', ['--topic', topic, ...args], `${lines.join('\n')}\n`);

const children: Child[] = [];

/** Starts a tool that runs until it is killed or the test ends. Its output is discarded unless the caller listens. */
export function startCli(tool: string, args: string[]): Child {
  const child = start([tool, '--bootstrap-server', stack().bootstrap, ...args]);
  child.stdout.resume();
  child.stderr.resume();
  child.stdin.on('error', () => {});
  children.push(child);
  return child;
}

let names = 0;

/** Returns a name that no other test uses, also after a failure has restarted the worker. */
export const unique = (prefix: string) => `${prefix}-${process.env.TEST_WORKER_INDEX}${String(++names).padStart(2, '0')}`;

const axeSource = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

/** Fails on a serious accessibility fault. It checks both themes, and with SHOTS=DIR saves a screenshot of each. */
export async function checkScreen(page: Page, name: string) {
  await expect(page.getByRole('status', { name: 'Loading', exact: true })).toHaveCount(0);
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axeSource);
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    await expect(page.locator('html')).toHaveAttribute('data-theme', colorScheme);
    const faults = await page.evaluate(async (theme) => {
      // Only colours differ between the themes.
      const runOnly = theme === 'dark' ? ['color-contrast', 'link-in-text-block'] : undefined;
      const { violations } = await (window as unknown as { axe: typeof axe }).axe.run({
        preload: false,
        resultTypes: ['violations'],
        ...(runOnly && { runOnly }),
      });
      return violations
        .filter(({ impact }) => impact === 'serious' || impact === 'critical')
        .flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html.slice(0, 200)}: ${node.failureSummary}`));
    }, colorScheme);
    if (process.env.SHOTS)
      await page.screenshot({
        path: join(process.env.SHOTS, `${name}-${colorScheme}.png`),
        fullPage: (await page.getByRole('dialog').count()) === 0,
      });
    expect(faults, `accessibility of ${name} in the ${colorScheme} theme`).toEqual([]);
  }
}

/** A one-node cluster with TLS, SCRAM and ACLs. */
export interface Secure extends Cluster {
  url: string;
  /** Runs a tool as admin. */
  cli(tool: string, args: string[], stdin?: string): Promise<string>;
  /** Opens the console and signs in, by default as admin. */
  signIn(page: Page, user?: string, password?: string): Promise<void>;
}

export const test = base.extend<{ guards: void }, { secure: Secure }>({
  baseURL: ({}, use) => use(stack().console),

  // Every test fails on a script error, a violation of the content security policy, or a request to another host.
  guards: [
    async ({ context, page }, use) => {
      const faults: string[] = [];
      page.on('pageerror', (error) => faults.push(`script error: ${error.stack}`));
      page.on('dialog', (dialog) => {
        faults.push(`a script opened a dialog: ${dialog.message()}`);
        void dialog.dismiss();
      });
      page.on('console', (message) => {
        if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) faults.push(message.text());
      });
      context.on('request', (request) => {
        if (!/^(blob:)?https?:\/\/127\.0\.0\.1:/.test(request.url())) faults.push(`external request: ${request.url()}`);
      });
      if (process.env.ASSETS) {
        // Serves web/dist, so that a change of the application needs no new binary.
        await context.route(
          (url) => !url.pathname.startsWith('/api/'),
          (route) => {
            const { pathname } = new URL(route.request().url());
            return route.fulfill({ path: pathname.startsWith('/assets/') ? `dist${pathname}` : 'dist/index.html' });
          },
        );
      }
      await use();
      await Promise.all(children.splice(0).map(stop));
      expect(faults).toEqual([]);
    },
    { auto: true },
  ],

  secure: [
    async ({}, use) => {
      const dir = mkdtempSync(join(tmpdir(), 'barnabas-console-'));
      const { cluster, stop: stopCluster } = await startCluster(dir, [
        '--secure',
        '--nodes',
        '1',
        '--override',
        'offsets.topic.num.partitions=3',
      ]);
      const config = join(dir, 'security', 'admin.properties');
      const adminPassword = /password="(.*)"/.exec(readFileSync(config, 'utf8'))![1]!;
      await use({
        ...cluster,
        url: cluster.console,
        cli: (tool, args, stdin) => run([tool, '--bootstrap-server', cluster.bootstrap, '--command-config', config, ...args], stdin),
        async signIn(page, user = 'admin', password = adminPassword) {
          await page.goto(cluster.console);
          await page.getByLabel('User name').fill(user);
          await page.getByLabel('Password').fill(password);
          await page.getByRole('button', { name: 'Sign in' }).click();
          await expect(page.getByRole('button', { name: 'Sign out' })).toBeVisible();
        },
      });
      await stopCluster();
      rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
    },
    { scope: 'worker', timeout: 240_000 },
  ],
});

export const createTopic = (name: string, partitions = 1, args: string[] = []) =>
  cli('topics', ['--create', '--topic', name, '--partitions', String(partitions), '--replication-factor', '3', ...args]);

/** Evens out what other specs have left on the shared cluster, so that doctor finds no imbalance. */
export const rebalance = () => run(['cluster', 'rebalance', '--bootstrap-server', stack().bootstrap, '--execute']);
