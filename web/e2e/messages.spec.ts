import { readFile } from 'node:fs/promises';
import type { Page } from '@playwright/test';
import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';

const WITH_KEYS = ['--reader-property', 'parse.key=true', '--reader-property', 'parse.headers=true'];
const MARKUP = '<img src=x onerror=alert(1)><script>alert(2)</script>';

const rows = (page: Page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr[aria-rowindex]');
const progress = (page: Page) => page.getByTestId('scan-progress');
const consume = (topic: string, count: number, args: string[] = []) =>
  cli('console-consumer', ['--topic', topic, '--partition', '0', '--offset', 'earliest', '--max-messages', String(count), ...args]);

async function download(page: Page, format: string) {
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  await page.getByLabel('File format').selectOption(format);
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Save' }).click()]);
  return readFile(await file.path(), 'utf8');
}

test('records are paged, sought by offset and time, and filtered', async ({ page }) => {
  const topic = unique('orders');
  const order = (i: number) =>
    `source:${i % 10 === 0 ? 'app' : 'web'}\tcustomer-${i % 7}\t{"order":${i},"status":"${i % 3 ? 'paid' : 'shipped'}","total":${(i * 7.31).toFixed(2)},"trace":9007199254740993,"items":[{"sku":"A-${i}"}]}`;
  await createTopic(topic);
  await produce(
    topic,
    Array.from({ length: 100 }, (_, i) => order(i)),
    WITH_KEYS,
  );
  const between = Date.now();
  await produce(
    topic,
    Array.from({ length: 20 }, (_, i) => order(100 + i)),
    WITH_KEYS,
  );

  await page.goto(`/topics/${topic}`);
  await expect(rows(page).first()).toContainText('"order":119');
  await expect(progress(page)).toContainText('50 records');
  await checkScreen(page, 'messages');
  await page.getByRole('button', { name: 'Load more' }).click();
  await expect(progress(page)).toContainText('100 records');

  await page.getByLabel('Start').selectOption('From offset');
  await page.getByLabel('Offset', { exact: true }).fill('42');
  await page.keyboard.press('Enter');
  await expect(rows(page).first()).toContainText('"order":42');

  await page.getByLabel('Start').selectOption('Oldest');
  await page.getByRole('button', { name: 'More options' }).click();
  await page.getByLabel('Key', { exact: true }).fill('CUSTOMER-2');
  await page.getByLabel('Value', { exact: true }).fill('shipped');
  await page.getByLabel('Header').fill('source=app');
  await page.keyboard.press('Enter');
  await expect(rows(page)).toHaveText([/"order":30,/]);
  await expect(progress(page)).toContainText('120 scanned');

  await page.getByRole('button', { name: 'Open offset 30' }).press('Enter');
  await page.reload(); // the address has the filters and the open record
  const dialog = page.getByRole('dialog');
  await expect(dialog.getByRole('group', { name: 'Value', exact: true })).toContainText('"trace": 9007199254740993');
  await expect(dialog.getByRole('row', { name: 'source' })).toContainText('app');
  await checkScreen(page, 'message');
  await page.keyboard.press('Escape');
  await expect(rows(page)).toHaveCount(1);

  await page.goto(`/topics/${topic}?from=time&time=${between}&regex=true&value=(`);
  await expect(page.getByRole('alert')).toContainText('not a regular expression');
  await page.getByLabel('Value', { exact: true }).fill('"order":\\d*[05],');
  await page.keyboard.press('Enter');
  await expect(rows(page)).toHaveText([/:100,/, /:105,/, /:110,/, /:115,/]);
  await checkScreen(page, 'messages-options');
});

test('a live tail shows new records, and the form produces text, binary and Avro', async ({ page, request }) => {
  const topic = unique('sensors');
  await createTopic(topic);
  const schema = JSON.stringify({ type: 'record', name: 'Reading', fields: [{ name: 'celsius', type: 'int' }] });
  const registered = await request.post(`${stack().registry}/subjects/${topic}-value/versions`, { data: { schema } });
  const { id } = (await registered.json()) as { id: number };
  await page.goto(`/topics/${topic}?from=live`);
  await expect(page.getByText('Waiting for records')).toBeVisible();
  const dialog = page.getByRole('dialog');
  async function send(format: string, value: string) {
    await dialog.getByLabel('Value format').selectOption(format);
    await dialog.getByLabel('Value', { exact: true }).fill(value);
    await dialog.getByRole('button', { name: 'Send' }).click();
  }
  const open = () => page.getByRole('button', { name: 'Produce', exact: true }).click();

  await open();
  await dialog.getByLabel('Key', { exact: true }).fill('door');
  await dialog.getByRole('button', { name: 'Add a header' }).click();
  await dialog.getByLabel('Header 1 name').fill('site');
  await dialog.getByLabel('Header 1 value').fill('north');
  await send('Schema registry', '{"celsius":"warm"}');
  await expect(dialog.getByRole('alert')).toContainText('celsius');
  await checkScreen(page, 'produce');
  await send('Schema registry', '{"celsius":21}');
  await expect(rows(page).first()).toContainText(/door\{"celsius":21\}Avro/);
  await open();
  await send('Hex', '00 ff 10');
  await dialog.getByLabel('Write the value with this encoding anyway').check();
  await send('Hex', '00 ff 10');
  await expect(rows(page).first()).toContainText(/null00ff10Hex/);
  await rows(page).last().click();
  await dialog.getByRole('button', { name: 'Produce again' }).click();
  await send('Text', 'open');
  await expect(rows(page)).toHaveCount(3);
  await checkScreen(page, 'messages-live');

  const stored = await consume(topic, 3, ['--formatter-property', 'print.key=true', '--formatter-property', 'print.headers=true']);
  expect(stored).toContain(`site:north\tdoor\t\0\0\0\0${String.fromCharCode(id)}*\n`);
  expect(stored).toContain('site:north\tdoor\topen\n');
});

test('markup stays text, formulas stay text in CSV, and downloads have whole records', async ({ page }) => {
  const topic = unique('hostile');
  const large = `${'x'.repeat(10_000)}end`;
  await createTopic(topic);
  await produce(
    topic,
    [`${MARKUP}:${MARKUP}\t${MARKUP}\t${MARKUP}`, 'h:v\t@SUM(A1)\t=cmd|"/c calc"!A1', 'h:v\t-5\t +1+1;=2', `h:v\t-1+2\t${large}`],
    WITH_KEYS,
  );
  await page.goto(`/topics/${topic}?from=oldest`);
  await expect(rows(page).first().getByText(MARKUP)).toHaveCount(2);
  await rows(page).first().click();
  await expect(page.getByRole('dialog').getByText(MARKUP)).toHaveCount(4);
  await expect(page.locator('main img, main script, dialog img, dialog script')).toHaveCount(0);
  await page.keyboard.press('Escape');

  const csv = await download(page, 'csv');
  expect(csv).toMatch(/^\uFEFF"partition"/);
  expect(csv).toContain(`"'@SUM(A1)","text","'=cmd|""/c calc""!A1"`);
  expect(csv).toContain(`"-5","text","' +1+1;'=2"`);
  expect(csv).toContain(`"'-1+2","text","${large}"`);
  const values = (await download(page, 'lines'))
    .trimEnd()
    .split('\n')
    .map((line) => (JSON.parse(line) as { value: string }).value);
  expect(`${values.join('\n')}\n`).toBe(await consume(topic, 4));

  // Kafka allows no markup in a topic's name, but a link can have it.
  await page.goto(`/topics/${encodeURIComponent(MARKUP)}`);
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(MARKUP);
  await expect(page.getByRole('alert')).toContainText(`There is no topic "${MARKUP}"`);
  await checkScreen(page, 'topic-missing');
});

test('chosen fields and headers become columns, which the address and the browser keep', async ({ page }) => {
  const topic = unique('orders');
  await createTopic(topic);
  const values = [
    '{"id":9007199254740993,"empty":{},"items":[{"sku":"A-1"}],"customer":{"last, first":"M\\u00fcller, Anna"},"status":"paid"}',
    'not JSON',
    `{"id":2,"note":"${'x'.repeat(5000)}","status":"late"}`,
  ];
  await produce(
    topic,
    values.map((value, i) => `source:web\tk${i}\t${value}`),
    WITH_KEYS,
  );
  await page.goto(`/topics/${topic}?from=oldest`);
  await expect(rows(page)).toHaveCount(3);
  await page.getByRole('button', { name: 'Columns' }).click();
  for (const name of ['value.id', 'value.customer["last, first"]', 'value.items', 'value.status', 'headers["source"]'])
    await page.getByRole('checkbox', { name, exact: true }).check();
  await page.getByRole('checkbox', { name: 'value', exact: true }).uncheck();
  await checkScreen(page, 'messages-columns-dialog');
  await page.getByRole('button', { name: 'Done' }).click();
  const cells = (row: number) => rows(page).nth(row).locator('td:not([class])');
  const first = ['k0', '9007199254740993', 'Müller, Anna', '[{"sku":"A-1"}]', 'paid', 'web'];
  await expect(cells(0)).toHaveText(first);
  await expect(cells(1)).toHaveText(['k1', '–', '–', '–', '–', 'web']);
  await expect(cells(2)).toHaveText(['k2', '2', 'not loaded', 'not loaded', 'not loaded', 'web']);
  await checkScreen(page, 'messages-columns');

  const link = page.url();
  await page.goto(`/topics/${topic}?from=oldest`);
  await expect(cells(0)).toHaveText(first);
  await page.getByRole('button', { name: 'Columns' }).click();
  await page.getByRole('button', { name: 'Reset' }).click();
  await expect(cells(1)).toHaveText(['k1', 'not JSON']);
  await page.goto(link);
  await expect(cells(0)).toHaveText(first);
});

test('Copy takes the whole of a value that is shown in part', async ({ page, context }) => {
  const topic = unique('large');
  const value = `${'x'.repeat(250_000)}end`;
  await createTopic(topic);
  await produce(topic, [value]);
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.goto(`/topics/${topic}?record=0-0`);
  await expect(page.getByRole('dialog')).toContainText('the first 200,000 characters');
  await page.getByRole('dialog').getByRole('button', { name: 'Copy', exact: true }).click();
  await expect.poll(async () => (await page.evaluate(() => navigator.clipboard.readText())) === value).toBe(true);
});

test('control characters in text are shown as escapes, and are copied as they are', async ({ page, context }) => {
  const topic = unique('logs');
  const value = '\x1b[31merror\x1b[0m in \u202egnp.exe';
  const shown = String.raw`\u001b[31merror\u001b[0m in \u202egnp.exe`;
  await createTopic(topic);
  await produce(topic, [`note:a\u202eb\t{"id":"\u0085"}\t${value}`], WITH_KEYS);
  await context.grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.goto(`/topics/${topic}?valueFormat=text`);
  await expect(rows(page).locator('code')).toHaveText([String.raw`{"id":"\u0085"}`, shown]);
  await rows(page).click();
  const dialog = page.getByRole('dialog');
  await expect(dialog.getByRole('group', { name: 'Value', exact: true })).toHaveText(shown);
  await expect(dialog.locator('.control')).toHaveText(['0085', '001b', '001b', '202e', '202e'].map((code) => `\\u${code}`));
  await checkScreen(page, 'message-control');
  await dialog.getByRole('button', { name: 'Copy', exact: true }).last().click();
  await expect.poll(() => page.evaluate(() => navigator.clipboard.readText())).toBe(value);
});

test('a partition that cannot be read is named, and no result looks complete', async ({ page }) => {
  const topic = unique('offline');
  await createTopic(topic);
  await produce(topic, ['one']);
  await page.route('**/api/topics/*/search', async (route) => {
    const last = JSON.parse((await (await route.fetch()).text()).trim().split('\n').at(-1)!) as object;
    const unknown = [{ what: 'partition 1', reason: 'There is no leader.' }];
    await route.fulfill({ body: `${JSON.stringify({ ...last, unknown, end: 'partial' })}\n` });
  });
  await page.goto(`/topics/${topic}?value=absent`);
  await expect(page.getByText('Could not read partition 1')).toBeVisible();
  await expect(page.getByText('No match among the records that could be examined')).toBeVisible();
  await page.goto(`/topics/${topic}`);
  await expect(progress(page)).toContainText('at least 1 record');
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Save' }).click()]);
  expect(file.suggestedFilename()).toBe(`${topic}-partial.jsonl`);
});

test('a search that is stopped before its first response does not report an empty topic', async ({ page }) => {
  const topic = unique('stopped');
  await createTopic(topic);
  await page.route('**/api/topics/*/search', () => {});
  await page.goto(`/topics/${topic}`);
  await page.getByRole('button', { name: 'Stop' }).click();
  await expect(page.getByText('Stopped before any record was read')).toBeVisible();
  await expect(progress(page)).not.toContainText('0 records');
});

test('Back closes a record, and a change of tab keeps the search', async ({ page }) => {
  const topic = unique('history');
  await createTopic(topic);
  await produce(topic, ['apple', 'pear']);
  await page.goto('/topics');
  await page.goto(`/topics/${topic}?value=pear`);
  for (const close of [() => page.goBack(), () => page.keyboard.press('Escape')]) {
    await rows(page).click();
    await expect(page.getByRole('dialog')).toContainText('pear');
    await close();
    await expect(page.getByRole('dialog')).toHaveCount(0);
    await expect(page).toHaveURL(`/topics/${topic}?value=pear`);
  }
  await page.goBack();
  await expect(page, 'a closed record leaves no step behind').toHaveURL('/topics');
  await page.goForward();
  for (const name of ['Partitions', 'Messages']) await page.getByRole('main').getByRole('link', { name, exact: true }).click();
  await expect(rows(page)).toHaveText([/pear/]);
});

test('the form refuses a missing key in plain words, takes 0xff, and asks before it mixes encodings', async ({ page }) => {
  const topic = unique('compacted');
  await createTopic(topic, 1, ['--config', 'cleanup.policy=compact']);
  await produce(topic, ['h:v\ta\t\0\0\0\0\x01\x06framed'], WITH_KEYS);
  await page.goto(`/topics/${topic}`);
  await page.getByRole('button', { name: 'Produce', exact: true }).click();
  const dialog = page.getByRole('dialog');
  const send = () => dialog.getByRole('button', { name: 'Send' }).click();
  await dialog.getByLabel('Value format').selectOption('Hex');
  await dialog.getByLabel('Value', { exact: true }).fill('0xff');
  await send();
  await expect(dialog.getByRole('alert')).toContainText('a compacted topic needs a key');
  await dialog.getByLabel('Key', { exact: true }).fill('b');
  await send();
  await expect(dialog.getByRole('alert')).toContainText('recent values have a schema');
  await dialog.getByLabel('Write the value with this encoding anyway').check();
  await checkScreen(page, 'produce-refused');
  await send();
  await expect(rows(page)).toHaveText([/bffHex/, /a/]);
});
