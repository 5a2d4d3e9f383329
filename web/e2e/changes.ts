// What must hold for each dialog or button that changes something.
import type { Locator, Page, Request } from '@playwright/test';
import { expect, type Secure, test } from './harness';

export interface Change {
  /** The button that sends the change. A name is looked up in the open dialog, or else in the page. */
  submit: string | Locator;
  /** Asserts that the change was made exactly once. */
  applied: () => Promise<unknown>;
  /** Makes a second user's change. */
  interfere: () => Promise<unknown>;
  /** Asserts that the second user's change still holds. */
  untouched: () => Promise<unknown>;
  /** The page reads the second user's change before the click, as it does when a form stays open. */
  refreshes?: boolean;
}

const isChange = (request: Request) => 'idempotency-key' in request.headers();
const sending = (page: Page) => page.getByRole('status', { name: 'Sending' });
const doubt = (page: Page) => page.getByText('The change may have been made').filter({ visible: true });

async function buttonOf(page: Page, { submit }: Change) {
  if (typeof submit !== 'string') return submit;
  const dialogs = page.getByRole('dialog');
  return ((await dialogs.count()) > 0 ? dialogs.last() : page).getByRole('button', { name: submit, exact: true });
}

function recordChanges(page: Page) {
  const sent: string[] = [];
  page.on('request', (request) => isChange(request) && sent.push(`${request.method()} ${request.url()}`));
  return sent;
}

async function delayResponse(page: Page, change: Change) {
  const sent = recordChanges(page);
  const released = Promise.withResolvers<void>();
  await page.route('**/api/**', async (route) => {
    if (!isChange(route.request())) return route.fallback();
    await released.promise;
    return route.fulfill({ response: await route.fetch() });
  });
  const button = await buttonOf(page, change);
  const dialogs = await page.getByRole('dialog').count();
  const element = await button.elementHandle();
  await button.click();
  await expect(sending(page)).toBeVisible();
  await page.keyboard.press('Escape');
  await page.keyboard.press('Escape');
  await expect(page.getByRole('dialog'), 'a dialog stays open while it sends').toHaveCount(dialogs);
  await expect(page.getByRole('dialog').getByRole('button', { disabled: false })).toHaveCount(0);
  await element!.evaluate((e: HTMLElement) => e.click());
  released.resolve();
  await expect(sending(page)).toHaveCount(0);
  expect(sent).toHaveLength(1);
  await change.applied();
}

async function loseResponse(page: Page, change: Change) {
  const sent = recordChanges(page);
  const reconnected = Promise.withResolvers<void>();
  await page.route('**/api/**', async (route) => {
    if (route.request().url().includes('/api/changes/')) await reconnected.promise;
    if (!isChange(route.request())) return route.fallback();
    await route.fetch();
    return route.abort('connectionreset');
  });
  await (await buttonOf(page, change)).click();
  await expect(doubt(page)).toBeVisible();
  reconnected.resolve();
  await expect(sending(page)).toHaveCount(0);
  await expect(doubt(page), 'the page has learnt the outcome').toHaveCount(0);
  expect(sent).toHaveLength(1);
  await change.applied();
}

async function meetSecondUser(page: Page, change: Change) {
  const button = await buttonOf(page, change);
  await expect(button).toBeEnabled();
  const clicked = Promise.withResolvers<void>();
  if (change.refreshes) clicked.resolve();
  await page.route('**/api/**', async (route) => {
    if (isChange(route.request())) clicked.resolve();
    await clicked.promise;
    return route.fallback();
  });
  await change.interfere();
  if (change.refreshes) {
    const refreshed = page.waitForResponse((response) => !response.url().endsWith('/api/session'));
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange', { bubbles: true })));
    await refreshed;
  }
  const [response] = await Promise.all([page.waitForResponse((r) => isChange(r.request())), button.click()]);
  await expect(sending(page)).toHaveCount(0);
  if (!response.ok()) await expect(page.getByRole('alert').first(), 'the page shows the refusal').toBeVisible();
  await change.untouched();
}

const CASES = { 'a delayed response': delayResponse, 'a lost response': loseResponse, 'a second user’s change': meetSecondUser };

async function runCase(page: Page, change: Change, check: typeof delayResponse) {
  await expect(sending(page)).toHaveCount(0);
  await check(page, change);
  await page.unrouteAll({ behavior: 'ignoreErrors' });
}

/** Defines three tests. prepare runs for each, and stops before the click that sends the change. */
export function testChange(name: string, prepare: (page: Page) => Promise<Change>) {
  for (const [title, check] of Object.entries(CASES)) {
    test(`${name}: ${title}`, async ({ page }) => runCase(page, await prepare(page), check));
  }
}

/** Is testChange on the cluster with sign-in. */
export function testSecureChange(name: string, prepare: (page: Page, secure: Secure) => Promise<Change>) {
  for (const [title, check] of Object.entries(CASES)) {
    test(`${name}: ${title}`, async ({ page, secure }) => runCase(page, await prepare(page, secure), check));
  }
}
