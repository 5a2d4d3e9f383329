// What every dialog does with a draft, and with a change whose response is late or lost. Producing stands for all changes.
import type { Page } from '@playwright/test';
import { testChange } from './changes';
import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';
import { startConsole, stop } from './processes';

async function openProduce(page: Page, base = '') {
  const topic = unique('once');
  await createTopic(topic);
  await page.goto(`${base}/topics/${topic}`);
  await page.getByRole('button', { name: 'Produce' }).first().click();
  const dialog = page.getByRole('dialog');
  const value = dialog.getByRole('textbox', { name: 'Value', exact: true });
  await value.fill('once');
  return {
    topic,
    dialog,
    value,
    send: dialog.getByRole('button', { name: 'Send', exact: true }),
    path: `**/api/topics/${topic}/records`,
    holds: async (records: number) => expect(await cli('get-offsets', ['--topic', topic])).toBe(`${topic}:0:${records}\n`),
  };
}

testChange('any dialog', async (page) => {
  const { topic, holds } = await openProduce(page);
  return { submit: 'Send', applied: () => holds(1), interfere: () => produce(topic, ['other']), untouched: () => holds(2) };
});

test('after a proxy has given up, the page learns the outcome', async ({ page }) => {
  const { send, path, holds } = await openProduce(page);
  await page.route(path, async (route) => {
    await route.fetch();
    await route.fulfill({ status: 504, body: 'Gateway Time-out' });
  });
  await send.click();
  await expect(page.getByText('Written to partition 0 at offset 0')).toBeVisible();
  await holds(1);
});

test('a request that did not arrive is refused if it comes late, and can be sent again', async ({ page }) => {
  const { dialog, send, path, holds } = await openProduce(page);
  await page.route(path, (route) => route.abort(), { times: 1 });
  const [request] = await Promise.all([page.waitForRequest(path), send.click()]);
  await expect(dialog.getByRole('alert')).toContainText('nothing was done');
  expect((await page.request.fetch(request)).status()).toBe(409);
  await send.click();
  await expect(dialog).toHaveCount(0);
  await holds(1);
});

test('after a timeout in Kafka, sending again takes a step of its own', async ({ page }) => {
  const { dialog, value, send, path, holds } = await openProduce(page);
  const json = { error_code: 503, message: 'The cluster did not respond in time' };
  await page.route(path, async (route) => route.fulfill({ response: await route.fetch(), status: 503, json }), { times: 1 });
  await send.click();
  await expect(dialog.getByRole('alert')).toContainText('The change may have been made');
  await expect(send).toBeDisabled();
  await expect(value).toHaveValue('once');
  await checkScreen(page, 'outcome-unknown');
  await dialog.getByRole('button', { name: 'Allow sending again' }).click();
  await send.click();
  await expect(dialog).toHaveCount(0);
  await holds(2);
});

test('a console that has restarted says that it cannot know', async ({ page }) => {
  const args = ['--bootstrap-server', stack().bootstrap];
  const first = await startConsole(args);
  const { dialog, send, path, holds } = await openProduce(page, first.url);
  let second = first;
  await page.route(path, async (route) => {
    await route.fetch();
    await stop(first.child);
    second = await startConsole(args, new URL(first.url).host);
    await route.abort();
  });
  await send.click();
  await expect(dialog.getByRole('alert')).toContainText(/may have been made.*no record of it/);
  await holds(1);
  await stop(second.child);
});

test('a failure is shown although the user has left the page', async ({ page }) => {
  const { topic, send, path } = await openProduce(page);
  const left = Promise.withResolvers<void>();
  await page.route(path, async (route) => {
    await left.promise;
    await route.fulfill({ status: 400, json: { error_code: 400, message: `${topic} refuses it` } });
  });
  await send.click();
  await page.evaluate(() => {
    history.pushState(null, '', '/groups');
    dispatchEvent(new PopStateEvent('popstate'));
  });
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await expect(page.getByRole('status', { name: 'Sending' })).toBeVisible();
  left.resolve();
  await expect(page.getByRole('alert')).toHaveText(`${topic} refuses it`);
});

test('Escape, Cancel and Close ask before they discard a draft', async ({ page }) => {
  const { dialog, value } = await openProduce(page);
  const click = (name: string) => dialog.getByRole('button', { name, exact: true }).click();
  for (const close of [() => page.keyboard.press('Escape'), () => click('Cancel'), () => click('Close')]) {
    await close();
    await expect(page.getByRole('alertdialog', { name: 'Discard your changes?' })).toBeVisible();
    await click('Keep editing');
    await expect(value).toHaveValue('once');
  }
  for (let i = 0; i < 5; i++) await page.keyboard.press('Escape');
  await expect(dialog).toBeVisible();
  await page.keyboard.press('Tab');
  if (!(await page.getByRole('alertdialog').isVisible())) await click('Cancel');
  await checkScreen(page, 'discard');
  await click('Discard');
  await expect(dialog).toHaveCount(0);

  await page.getByRole('button', { name: 'Produce' }).first().click();
  await value.fill('undone');
  await value.fill('');
  await page.keyboard.press('Escape');
  await expect(dialog).toHaveCount(0);
});
