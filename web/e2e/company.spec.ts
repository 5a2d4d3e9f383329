import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';
import { run, startConsole, startDev, stop } from './processes';
import { startProvider, startProxy } from './servers';

const overrides = (settings: string[]) => settings.flatMap((setting) => ['--override', setting]);

const cleanups: (() => unknown)[] = [];
test.afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

/** Starts a console behind a proxy, and returns its public URL. */
async function startProxied(settings: string[]) {
  const proxy = await startProxy();
  cleanups.push(proxy.close);
  const { child, url } = await startConsole(overrides([`public.url=${proxy.url}`, ...settings]));
  cleanups.push(() => stop(child));
  proxy.target = url;
  return proxy;
}

test('below a path prefix, each tab stays in the cluster of its address', async ({ context, page }) => {
  await context.unrouteAll(); // the server's own page has the prefix
  const topic = unique('orders');
  await createTopic(topic);
  await produce(topic, ['first']);
  const { url, target } = await startProxied([
    'clusters=staging,prod',
    `cluster.staging.bootstrap.servers=${stack().bootstrap}`,
    `cluster.prod.bootstrap.servers=${stack().bootstrap}`,
    'cluster.prod.read.only=true',
  ]);
  const missing: string[] = [];
  context.on('response', (response) => response.status() === 404 && missing.push(response.url()));

  await page.goto(`${url}/topics/${topic}`);
  await expect(page.getByRole('heading', { name: 'Choose a cluster' })).toBeVisible();
  await checkScreen(page, 'choose-cluster');
  await page.getByRole('link', { name: 'staging' }).click();
  await expect(page).toHaveTitle(`${topic} · staging · Barnabas`);
  await page.reload();
  await expect(page.getByRole('table', { name: 'Records' })).toContainText('first');
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Save' }).click()]);
  expect(readFileSync(await file.path(), 'utf8')).toContain('first');

  const other = await context.newPage();
  await other.goto(page.url());
  await other.getByRole('button', { name: 'Cluster staging' }).click();
  await checkScreen(other, 'switch-cluster');
  await other.getByRole('link', { name: 'prod', exact: true }).click();
  await other.getByRole('searchbox').fill(topic);
  await expect(other).toHaveURL(`${url}/clusters/prod/topics?q=${topic}`);
  await expect(other.getByRole('link', { name: topic })).toHaveAttribute('href', `/tools/kafka/clusters/prod/topics/${topic}`);
  await expect(other.getByRole('button', { name: 'Create topic' })).toBeDisabled();
  await checkScreen(other, 'named-cluster');

  await page.getByRole('button', { name: 'Delete topic' }).click();
  await expect(page.getByRole('dialog')).toContainText('Cluster staging');
  await page.getByLabel(`Type ${topic} to confirm`).fill(topic);
  await checkScreen(page, 'dialog-in-cluster');
  expect(missing).toEqual([]);
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL(`${url}/clusters/staging/topics`);
  expect(await cli('topics', ['--list'])).not.toContain(topic);

  await page.goto(`${target}/clusters/gone/groups`); // past the proxy
  await expect(page.getByText('no cluster with the name in this address')).toBeVisible();
  await expect(page.getByRole('link', { name: 'prod' })).toHaveAttribute('href', '/tools/kafka/clusters/prod/groups');
});

test('a user signs in at a provider on another site, and has that user’s rights', async ({ browser }) => {
  const provider = await startProvider();
  cleanups.push(provider.close);
  const dir = mkdtempSync(join(tmpdir(), 'barnabas-console-'));
  cleanups.push(() => rmSync(dir, { recursive: true, force: true, maxRetries: 5 }));
  const brokerSettings = overrides([
    'offsets.topic.num.partitions=3',
    'sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER',
    `sasl.oauthbearer.jwks.endpoint.url=${provider.issuer}/keys`,
    `barnabas.oauthbearer.allowed.urls=${provider.issuer}/keys`,
    `sasl.oauthbearer.expected.issuer=${provider.issuer}`,
    'sasl.oauthbearer.expected.audience=kafka',
  ]);
  const { child, cluster } = await startDev(dir, ['--secure', '--nodes', '1', ...brokerSettings]);
  cleanups.push(() => stop(child));
  const config = join(dir, 'security', 'admin.properties');
  const admin = (tool: string, args: string[]) => run([tool, '--bootstrap-server', cluster.bootstrap, '--command-config', config, ...args]);
  await Promise.all([
    admin('acls', ['--add', '--allow-principal', 'User:alice', '--operation', 'Read', '--topic', 'public']),
    ...['public', 'private'].map((topic) => admin('topics', ['--create', '--topic', topic])),
  ]);
  const ofEach = [
    `bootstrap.servers=${cluster.bootstrap}`,
    `oidc.issuer=${provider.issuer}`,
    'oidc.client.id=console',
    ...readFileSync(config, 'utf8')
      .match(/^(security\.protocol|ssl\.truststore\.).*/gm)!
      .map((line) => `client.${line}`),
  ];
  const { url } = await startProxied([
    'clusters=prod,misconfigured',
    'authentication.method=OIDC',
    'cluster.prod.oidc.audience=kafka',
    ...['prod', 'misconfigured'].flatMap((name) => ofEach.map((setting) => `cluster.${name}.${setting}`)),
  ]);

  // The usual page may not leave 127.0.0.1.
  const context = await browser.newContext();
  cleanups.push(() => context.close());
  const page = await context.newPage();
  const faults: string[] = [];
  page.on('pageerror', (error) => faults.push(error.message));
  page.on(
    'console',
    (message) => message.type() === 'error' && !message.text().startsWith('Failed to load') && faults.push(message.text()),
  );
  const signIn = async () => {
    await page.getByRole('button', { name: 'Continue with single sign-on' }).click();
    await page.getByRole('link', { name: 'Continue as Alice' }).click();
  };

  await page.goto(`${url}/clusters/prod/topics?q=p`);
  await expect(page.getByRole('heading', { name: 'Sign in to prod' })).toBeVisible();
  await checkScreen(page, 'single-sign-on');
  await signIn();
  await expect(page).toHaveURL(`${url}/clusters/prod/topics?q=p`);
  await expect(page.getByRole('table', { name: 'Topics' }).getByRole('link')).toHaveText(['public']);
  await expect(page.getByText('alice@example.test')).toBeVisible();
  const stored = JSON.stringify(await context.storageState());
  expect(provider.tokens.filter((token) => stored.includes(token))).toEqual([]);

  await page.goto(`${url}/clusters/misconfigured/`);
  await signIn();
  await expect(page.getByRole('alert')).toContainText('Kafka has refused the access token. Its audience is "<b>account</b>"');
  await checkScreen(page, 'token-refused');

  await page.goto(`${url}/clusters/prod/topics`);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await expect(page.getByRole('heading', { name: 'Sign in to prod' })).toBeVisible();
  await expect(page.getByRole('alert')).toHaveCount(0);
  expect(faults).toEqual([]);
});
