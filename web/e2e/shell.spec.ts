import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { hasAdminListeners } from './apache';
import { checkScreen, cli, createTopic, expect, stack, test, unique } from './harness';

test('the keyboard reaches pages, searches and dialogs, and the theme is remembered', async ({ page }) => {
  await page.goto('/no/such/page');
  await expect(page.getByRole('heading', { name: 'Page not found' })).toBeVisible();
  await page.keyboard.press('Tab');
  await expect(page.getByRole('link', { name: 'Skip to content' })).toBeFocused();
  await page.keyboard.type('gt');
  await expect(page).toHaveTitle('Topics · Barnabas');
  await page.keyboard.type('/nothing-has-this-name');
  await expect(page).toHaveURL('/topics?q=nothing-has-this-name');
  await expect(page.getByText('No topic matches')).toBeVisible();
  await page.keyboard.press('Shift+Tab');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('dialog').getByLabel('Name')).toBeFocused();
  await page.keyboard.press('Escape');
  await expect(page.getByRole('button', { name: 'Create topic' })).toBeFocused();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await page.keyboard.press('?');
  await expect(page.getByRole('dialog', { name: 'Keyboard shortcuts' })).toBeVisible();
  await checkScreen(page, 'shortcuts');
  await page.keyboard.press('Escape');

  await page.getByRole('button', { name: 'Use the dark theme' }).click();
  await page.reload();
  await expect(page.locator('html')).toHaveAttribute('data-theme', 'dark');
});

test('read-only mode disables changes, and the server refuses them', async ({ page, request }) => {
  const topic = unique('ledger');
  await createTopic(topic);
  await page.goto(`${stack().readOnly}/topics/${topic}`);
  await expect(page.getByText('No records', { exact: true })).toBeVisible();
  for (const name of ['Produce', 'Add partitions', 'Delete records', 'Delete topic'])
    await expect(page.getByRole('button', { name })).toBeDisabled();
  await checkScreen(page, 'read-only');
  expect((await request.delete(`${stack().readOnly}/api/topics/${topic}`)).status()).toBe(403);
  expect(await cli('topics', ['--list'])).toContain(topic);
});

test('a page of another origin can neither use the API nor frame the console', async ({ context }) => {
  const topic = unique('forged');
  const target = stack().console;
  const site = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end('<title>Another site</title>'));
  await once(site.listen(0, '127.0.0.1'), 'listening');
  const page = await context.newPage(); // the first page must have no violations, and this one will
  try {
    await page.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}/`);
    for (const init of [{ method: 'POST', body: JSON.stringify({ name: topic }) }, { method: 'GET' }]) {
      // The browser hides the response from the page, so its status is read from the network.
      const network = await context.newCDPSession(page);
      await network.send('Network.enable');
      const status = new Promise((resolve) =>
        network.on('Network.responseReceivedExtraInfo', ({ headers, statusCode }) => {
          if ('Content-Security-Policy' in headers) resolve(statusCode); // not the other site's icon
        }),
      );
      await page.evaluate(([url, options]) => fetch(url, { ...options, mode: 'no-cors' }).catch(() => {}), [
        `${target}/api/topics`,
        init,
      ] as const);
      expect(await status).toBe(403);
      await network.detach();
    }
    const refusal = page.waitForEvent('console', (message) => message.text().includes('frame-ancestors'));
    await page.setContent(`<iframe src="${target}"></iframe>`);
    await refusal;
  } finally {
    await page.close();
    site.close();
  }
  expect(await cli('topics', ['--list'])).not.toContain(topic);
});

test('on a secured cluster a user signs in and has only that user’s rights', async ({ page, secure }) => {
  const [user, open, closed] = [unique('reader'), unique('public'), unique('private')];
  await Promise.all([
    secure.cli('configs', [
      '--alter',
      '--entity-type',
      'users',
      '--entity-name',
      user,
      '--add-config',
      'SCRAM-SHA-512=[password=correct-horse]',
    ]),
    secure.cli('acls', ['--add', '--allow-principal', `User:${user}`, '--operation', 'Read', '--topic', open]),
    ...[open, closed].map((topic) => secure.cli('topics', ['--create', '--topic', topic])),
  ]);
  await secure.cli('console-producer', ['--topic', open], 'hello\n');

  await page.goto(`${secure.url}/topics/${open}`);
  await page.getByLabel('User name').fill(user);
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('alert')).toContainText('Kafka has rejected the credentials');
  await checkScreen(page, 'sign-in');
  await page.getByLabel('Password').fill('correct-horse');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('table', { name: 'Records' })).toContainText('hello');

  await page.getByRole('button', { name: 'Produce', exact: true }).click();
  await page.getByRole('button', { name: 'Send' }).click();
  await expect(page.getByRole('dialog').getByRole('alert')).toContainText(`Write on the topic ${open}`);
  await page.keyboard.press('Escape');
  expect(await secure.cli('get-offsets', ['--topic', open])).toBe(`${open}:0:1\n`);
  await page.getByRole('link', { name: 'Overview' }).click();
  await expect(page.locator('.card', { hasText: 'Controller quorum' }).getByRole('alert')).toContainText('CLUSTER_AUTHORIZATION_FAILED');
  await checkScreen(page, 'overview-restricted');
  await page.getByRole('link', { name: 'Topics' }).first().click();
  await expect(page.getByRole('table', { name: 'Topics' }).getByRole('link')).toHaveText([open]);

  await page.getByRole('button', { name: 'Sign out' }).click();
  await expect(page.getByLabel('User name')).toBeVisible();
  await secure.signIn(page);
  await page.goto(`${secure.url}/topics/${closed}/retention`);
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(closed);
  if (hasAdminListeners) await expect(page.getByRole('table', { name: 'Retention by partition' })).toContainText('there are no records');
});
