import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Page } from '@playwright/test';
import { test as base, checkScreen, expect } from './harness';
import { type Child, run, serve, start, startConsole } from './processes';

const VERDICTS: Record<string, string> = { healthy: 'Healthy', warning: 'Warning', critical: 'Critical', unreachable: 'Down' };

async function freePorts(count: number) {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

const overrides = (settings: string[]) => settings.flatMap((setting) => ['--override', setting]);

async function kill(child: Child) {
  if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL')) await once(child, 'exit');
}

/** Nodes that nothing restarts, unlike those of barnabas dev, with a console and perhaps a backup. */
class Site {
  readonly dir = mkdtempSync(join(tmpdir(), 'barnabas-health-'));
  readonly children: Child[] = [];
  nodes: Child[] = [];
  /** The options that the console and doctor share. */
  options: string[] = [];
  bootstrap = '';

  /** The first nodes are the voters. */
  async startNodes(count: number, voters: number) {
    const ports = await freePorts(3 * count);
    const address = (id: number, listener: number) => `127.0.0.1:${ports[3 * (id - 1) + listener]}`;
    const ids = Array.from({ length: count }, (_, i) => i + 1);
    const quorum = ids.slice(0, voters).map((id) => `${id}@${address(id, 1)}`);
    this.nodes = ids.map((id) => {
      const settings = [
        `node.id=${id}`,
        `process.roles=${id <= voters ? 'broker,controller' : 'broker'}`,
        `listeners=PLAINTEXT://${address(id, 0)}${id <= voters ? `,CONTROLLER://${address(id, 1)}` : ''}`,
        'controller.listener.names=CONTROLLER',
        `controller.quorum.voters=${quorum}`,
        `barnabas.admin.listener=${address(id, 2)}`,
        `log.dirs=${join(this.dir, `node-${id}`)}`,
      ];
      const node = start(['server', '--auto-format', '--cluster-id', 'aGVhbHRoLWNsdXN0ZXItMQ', ...overrides(settings)], this.dir);
      node.stdout.resume();
      node.stderr.resume();
      return node;
    });
    this.children.push(...this.nodes);
    const isReady = (id: number) =>
      fetch(`http://${address(id, 2)}/readyz`).then(
        (response) => response.ok,
        () => false,
      );
    for (const id of ids) await expect.poll(() => isReady(id)).toBe(true);
    this.bootstrap = ids.map((id) => address(id, 0)).join(',');
    this.options = ['--bootstrap-server', this.bootstrap];
  }

  cli = (tool: string, ...args: string[]) => run([tool, '--bootstrap-server', this.bootstrap, ...args]);

  async startBackup(topics: string) {
    const settings = [
      `bootstrap.servers=${this.bootstrap}`,
      `store=file://${mkdtempSync(join(this.dir, 'backup-'))}`,
      `topics=${topics}`,
      'listeners=http://127.0.0.1:0',
    ];
    const ready = /is ready at (\S+) /;
    const { child, output } = await serve(['backup', ...overrides(settings)], ready);
    this.children.push(child);
    this.options.push('--backup-url', ready.exec(output)![1]!);
    return child;
  }

  async open(page: Page) {
    const { child, url } = await startConsole(this.options);
    this.children.push(child);
    await page.goto(url);
  }

  /** Waits until the page has the verdict and the problems that barnabas doctor prints. */
  async expectAgreement(page: Page, verdict?: string) {
    // Ages, lags and the causes in parentheses differ from one examination to the next.
    const steady = (problems: string[]) =>
      problems.map((problem) => problem.replace(/\(.*\)|was last caught up .*|[\d.]+ .iB/g, '')).sort();
    await expect(async () => {
      const doctor = start(['doctor', '--json', '--timeout', '5000', ...this.options]);
      const report = JSON.parse(await text(doctor.stdout)) as { verdict: string; findings: { severity: string; problem: string }[] };
      expect(report.verdict).toBe(verdict ?? report.verdict);
      await expect(stat(page, 'Health')).toContainText(VERDICTS[report.verdict]!, { timeout: 1000 });
      const problems = report.findings.filter((f) => f.severity !== 'note').map((f) => f.problem);
      expect(steady(await page.getByRole('group', { name: 'Problems' }).locator('strong').allTextContents())).toEqual(steady(problems));
    }).toPass({ timeout: 90_000, intervals: [1000] });
  }
}

const test = base.extend<{ site: Site }>({
  site: async ({}, use) => {
    const site = new Site();
    await use(site);
    await Promise.all(site.children.map(kill));
    rmSync(site.dir, { recursive: true, force: true, maxRetries: 5 });
  },
});

const stat = (page: Page, name: string) => page.getByRole('group', { name, exact: true });
const card = (page: Page, name: string) => page.locator('.card', { has: page.getByRole('heading', { name, exact: true }) });
const problem = (page: Page, hasText: string) => page.getByRole('group', { name: 'Problems' }).locator('.notice', { hasText });

test('a lost quorum is critical, and its dead nodes are named and not online', async ({ page, site }) => {
  await site.startNodes(4, 3);
  await site.open(page);
  await expect(stat(page, 'Brokers online')).toContainText('4 of 4');
  await site.expectAgreement(page);

  await Promise.all([kill(site.nodes[1]!), kill(site.nodes[2]!)]);
  await expect(problem(page, 'No active controller responds').getByRole('link')).toHaveText(['Broker 2', 'Broker 3']);
  await site.expectAgreement(page, 'critical');
  await expect(stat(page, 'Brokers online')).toContainText('2 of 4');
  await expect(stat(page, 'Offline')).toContainText('Unknown');
  await checkScreen(page, 'health-lost-quorum');
  await page.getByRole('link', { name: 'Brokers', exact: true }).click();
  await expect(page.getByRole('table', { name: 'Brokers' }).locator('.badge')).toHaveText([
    'Online',
    'Not responding',
    'Not responding',
    'Online',
  ]);
});

test('no count stays good while two of three nodes hang', async ({ page, site }) => {
  await site.startNodes(3, 3);
  await site.open(page);
  await expect(stat(page, 'Offline')).toHaveText('Offline0');
  for (const width of [960, 1024]) {
    await page.setViewportSize({ width, height: 800 });
    const top = async (name: string) => (await stat(page, name).boundingBox())?.y;
    expect(await top('Offline')).toBe(await top('Under-replicated'));
  }

  for (const node of site.nodes.slice(1)) node.kill('SIGSTOP');
  await expect(stat(page, 'Offline')).toContainText('Unknown', { timeout: 11_000 });
  const seen = new Set<string>();
  await expect(async () => {
    seen.add(await page.locator('.stats').first().innerText());
    expect(await problem(page, 'No active controller responds').count()).toBe(1);
  }).toPass({ timeout: 60_000, intervals: [250] });
  for (const text of seen) expect(text).not.toMatch(/3 of 3|(Offline|writes|replicated)\s+0/);
});

test('a topic below its minimum is apart from one that still takes writes', async ({ page, site }) => {
  await site.startNodes(3, 1);
  await site.cli('topics', '--create', '--topic', 'pair', '--replica-assignment', '1:3', '--config', 'min.insync.replicas=2');
  await site.cli('topics', '--create', '--topic', 'triple', '--replica-assignment', '1:2:3', '--config', 'min.insync.replicas=2');
  await site.open(page);
  await expect(stat(page, 'Refusing writes')).toContainText('0');

  await kill(site.nodes[2]!);
  const refusing = problem(page, 'below min.insync.replicas');
  await expect(refusing.getByRole('link')).toHaveText(['pair', 'Broker 3']);
  await expect(problem(page, 'if one more replica fails').getByRole('link')).toHaveText(['triple', 'Broker 3']);
  await site.expectAgreement(page, 'critical');
  await expect(stat(page, 'Refusing writes')).toContainText('1');
  await checkScreen(page, 'health-below-minimum');
  await refusing.getByRole('link', { name: 'pair' }).click();
  await expect(page).toHaveURL(/\/topics\/pair\/partitions$/);
});

test('a cluster that is down is called so at once, and its backup is still shown', async ({ page, site }) => {
  await site.startNodes(1, 1);
  await site.cli('topics', '--create', '--topic', 'orders');
  await site.startBackup('orders');
  await site.open(page);
  await expect(card(page, 'Backup')).toContainText('Covers1 of 1 topic');

  await kill(site.nodes[0]!);
  await page.reload();
  // Any other request for the cluster's state fails only after 12 s.
  await expect(stat(page, 'Health')).toContainText('Down', { timeout: 10_000 });
  await expect(card(page, 'Backup')).toContainText(/ s ago.*Newest restore point\d/, { timeout: 5000 });
  await expect(stat(page, 'Brokers online')).toContainText('Unknown');
  await site.expectAgreement(page, 'unreachable');
  await checkScreen(page, 'health-down');
});

test('a backup says how many topics it covers, and is critical once it has stopped', async ({ page, site }) => {
  await site.startNodes(1, 1);
  for (const topic of ['orders', 'a', 'b', 'c', 'd']) await site.cli('topics', '--create', '--topic', topic);
  const backup = await site.startBackup('orders');
  await site.open(page);
  await expect(card(page, 'Backup')).toContainText('Covers1 of 5 topics');
  await site.expectAgreement(page);

  await kill(backup);
  await expect(card(page, 'Backup').getByRole('alert')).toContainText('new records are not protected: start it');
  await expect(problem(page, 'The backup service does not report its status')).toBeVisible();
  await site.expectAgreement(page, 'critical');
  await checkScreen(page, 'health-stopped-backup');
});
