import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';

const WITH_HEADERS = ['parse.key=true', 'parse.headers=true'].flatMap((property) => ['--reader-property', property]);

function read(topic: string, count: number) {
  const printed = ['print.partition', 'print.headers', 'print.key'].flatMap((name) => ['--formatter-property', `${name}=true`]);
  return cli('console-consumer', ['--topic', topic, '--from-beginning', '--max-messages', String(count), ...printed]);
}

test('selected records are copied after a preview', async ({ page }) => {
  const [from, to] = [unique('orders'), unique('latest-orders')];
  await createTopic(from);
  await createTopic(to, 1, ['--config', 'cleanup.policy=compact']);
  await produce(from, ['a:1\t<img src=x onerror=alert(1)>\tfirst', 'b:2\tskipped\tsecond', 'c:3\t=1+1\tthird'], WITH_HEADERS);
  const dialog = page.getByRole('dialog');

  await page.goto(`/topics/${from}`);
  await page.getByLabel('Select offset 0 of partition 0').check();
  await page.getByLabel('Select offset 2 of partition 0').check();
  await page.getByRole('button', { name: 'Copy to a topic' }).click();
  await expect(dialog.getByRole('button', { name: 'Copy 2 records' })).toBeDisabled();
  await dialog.getByLabel('To topic').fill(to);
  await expect(dialog).toContainText(`This writes 2 records to ${to}`);
  await expect(dialog).toContainText('replaces the current value of its key');
  await expect(dialog.getByRole('table', { name: 'Preview' })).toContainText('<img src=x onerror=alert(1)>');
  await checkScreen(page, 'copy-preview');
  await dialog.getByRole('button', { name: 'Copy 2 records' }).click();
  await expect(dialog).toContainText(`Written: 2 records to ${to}`);
  await checkScreen(page, 'copy-outcome');
  expect(await read(to, 2)).toBe('Partition:0\ta:1\t<img src=x onerror=alert(1)>\tfirst\nPartition:0\tc:3\t=1+1\tthird\n');
  await expect(page.getByRole('group', { name: 'Selected records' })).toHaveCount(0);
  await dialog.getByRole('link', { name: 'offset 1' }).click();
  await expect(page.getByRole('dialog')).toContainText('third');

  await page.goto(`${stack().readOnly}/topics/${from}`);
  await page.getByLabel('Select all records of the list').check();
  await expect(page.getByRole('button', { name: 'Copy to a topic' })).toBeDisabled();
});

test('dead letters go back to their partition, and one without an origin is left out', async ({ page }) => {
  const [origin, dead] = [unique('payments'), unique('dead-letters')];
  await createTopic(origin, 3);
  await createTopic(dead);
  const failure = (topic: string) => `trace:7,__connect.errors.topic:${topic},__connect.errors.partition:2`;
  await produce(dead, [`${failure(origin)}\tp-1\tpaid`, `${failure('<b>gone</b>')}\tp-2\tlost`, 'trace:8\tp-3\tplain'], WITH_HEADERS);
  const dialog = page.getByRole('dialog');

  await page.goto(`/topics/${dead}`);
  await page.getByLabel('Select all records of the list').check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await expect(dialog.getByRole('alert')).toContainText('2 letters are left out');
  await expect(dialog.getByRole('row', { name: 'p-2' })).toContainText('<b>gone</b>');
  await checkScreen(page, 'dead-letters');
  await dialog.getByRole('button', { name: 'Send 1 letter' }).click();
  await dialog.getByRole('button', { name: 'Done' }).click();
  expect(await read(origin, 1)).toBe('Partition:2\ttrace:7\tp-1\tpaid\n');
  await expect(page.getByRole('group', { name: 'Selected records' })).toContainText('2 selected');

  await page.getByLabel('Select offset 0 of partition 0').check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await expect(dialog.getByRole('row', { name: 'p-1' })).toContainText('Returned earlier');
  await expect(dialog.getByRole('button', { name: 'Send 0 letters' })).toBeDisabled();
});

test('a superseded letter is returned only on request', async ({ page }) => {
  const [origin, dead] = [unique('prices'), unique('dead-letters')];
  await createTopic(origin, 1, ['--config', 'cleanup.policy=compact']);
  await createTopic(dead);
  await produce(origin, ['a:1\ttea\told', 'a:1\ttea\tnew'], WITH_HEADERS);
  await produce(dead, [`dead-letter-topic:${origin},dead-letter-partition:0,dead-letter-offset:0\ttea\told`], WITH_HEADERS);
  const dialog = page.getByRole('dialog');

  await page.goto(`/topics/${dead}`);
  await page.getByLabel('Select offset 0 of partition 0').check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await expect(dialog.getByRole('row', { name: 'tea' })).toContainText('Its key has a newer record at offset 1');
  await expect(dialog.getByRole('button', { name: 'Send 0 letters' })).toBeDisabled();
  await dialog.getByLabel('Also send superseded letters').check();
  await dialog.getByRole('button', { name: 'Send 1 letter' }).click();
  await expect(dialog).toContainText(`Returned: 1 record to ${origin}`);
});

test('a letter is edited and encoded with the schema of its origin', async ({ page }) => {
  const [origin, dead] = [unique('invoices'), unique('dead-letters')];
  await createTopic(origin);
  await createTopic(dead);
  const schema = JSON.stringify({ type: 'record', name: 'Invoice', fields: [{ name: 'currency', type: 'string' }] });
  const headers = { 'Content-Type': 'application/json' };
  const registered = await fetch(`${stack().registry}/subjects/${origin}-value/versions`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ schema }),
  });
  expect(registered.ok).toBe(true);
  await produce(dead, [`dead-letter-topic:${origin},dead-letter-partition:0\ti-7\t{"currency":7}`], WITH_HEADERS);
  const dialog = page.getByRole('dialog');

  await page.goto(`/topics/${dead}`);
  await page.getByLabel('Select offset 0 of partition 0').check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await expect(dialog.getByRole('row', { name: 'i-7' })).toContainText('have a schema and this one has none');
  await dialog.getByRole('button', { name: 'Edit offset 0 of partition 0' }).click();
  await expect(dialog.getByLabel('Value subject')).toHaveValue(`${origin}-value`);
  await dialog.getByLabel('Value', { exact: true }).fill('{"currency":"EUR"}');
  await checkScreen(page, 'dead-letter-edit');
  await dialog.getByRole('button', { name: 'Keep the edit' }).click();
  await dialog.getByRole('button', { name: 'Send 1 letter' }).click();
  await dialog.getByRole('link', { name: 'offset 0' }).click();
  await expect(page.getByRole('dialog')).toContainText('Avro');
  await expect(page.getByRole('dialog')).toContainText('EUR');
});

test('with many letters, those to be sent come first, and the button and the states stay in view', async ({ page }) => {
  const [origin, dead] = [unique('pay'), unique('pay-dead')];
  await Promise.all([createTopic(origin), createTopic(dead)]);
  const letters = Array.from({ length: 12 }, (_, i) => `dead-letter-topic:${origin},dead-letter-partition:0\tk${i}\tv`);
  await produce(dead, letters, WITH_HEADERS);
  const dialog = page.getByRole('dialog');

  await page.goto(`/topics/${dead}`);
  for (const offset of [0, 1, 2, 3, 4, 5]) await page.getByLabel(`Select offset ${offset} of partition 0`).check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await dialog.getByRole('button', { name: 'Send 6 letters' }).click();
  await dialog.getByRole('button', { name: 'Done' }).click();
  await page.getByLabel('Select all records of the list').check();
  await page.getByRole('button', { name: 'Send dead letters back' }).click();
  await expect(dialog.locator('tbody td:nth-child(2)')).toHaveText([...Array(6).fill('Ready'), ...Array(6).fill('Returned earlier')]);
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 700 });
    await expect(dialog.getByRole('button', { name: 'Send 6 letters' })).toBeInViewport({ ratio: 1 });
    expect(await dialog.locator('.table-scroll').evaluate((table) => table.scrollWidth - table.clientWidth)).toBe(0);
  }
  await checkScreen(page, 'dead-letters-narrow');
});
