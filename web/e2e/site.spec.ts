import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join } from 'node:path';

import { expect, test } from '@playwright/test';

const types: Record<string, string> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css', '.svg': 'image/svg+xml' };

// SITE is the output of contrib/site/build.
const server = createServer((request, response) => {
  const path = new URL(request.url ?? '/', 'http://site').pathname.replace(/\/$/, '/index.html');
  readFile(join(process.env.SITE ?? '', path)).then(
    (body) => response.setHeader('Content-Type', types[extname(path)] ?? 'application/json').end(body),
    () => response.writeHead(404).end(),
  );
});

let home = '';

test.beforeAll(async () => {
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  home = `http://127.0.0.1:${String((server.address() as AddressInfo).port)}/`;
});
test.afterAll(() => {
  server.close();
  server.closeAllConnections();
});

test('the site is navigated and searched without another host', async ({ page }) => {
  const foreign: string[] = [];
  await page.route(
    (url) => !url.href.startsWith(home),
    (route) => {
      foreign.push(route.request().url());
      return route.abort();
    },
  );
  await page.goto(home);
  await expect(page.getByRole('heading', { level: 1 })).toContainText('Barnabas');

  await page.getByRole('navigation', { name: 'Navigation' }).getByRole('link', { name: 'Start', exact: true }).click();
  await page.getByRole('navigation', { name: 'Navigation' }).getByRole('link', { name: 'Quick start' }).click();
  await expect(page.locator('pre').filter({ hasText: 'group describe readers' })).toBeVisible();

  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByPlaceholder('Search').fill('replace a lost disk');
  await page.locator('a[href*="replace-node/"][href*="#replace-a-lost-disk"]').first().click();
  await expect(page.getByRole('heading', { name: 'Replace a lost disk' })).toBeInViewport();
  expect(foreign).toEqual([]);
});

test('tables show their text as a Git host does', async ({ page }) => {
  for (const [path, text] of [
    ['connect/keys/httpsink', 'Content-Type:application/json|X-Id:${key}'],
    ['connect/keys/iceberg', '<table>.route-regex'],
    ['reference/configuration', 'KafkaServer and <listener>.KafkaServer'],
    ['start/command-line', 'barnabas completion fish | source'],
  ] as const) {
    await page.goto(`${home}docs/${path}/`);
    await expect(page.locator('td').filter({ hasText: text })).toHaveCount(1);
  }
});
