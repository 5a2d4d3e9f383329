import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkScreen, cli, expect, produce, stack, test, unique } from './harness';

test('a connector is created from its form, repaired, edited, paused and deleted', async ({ page }) => {
  const [topic, name] = [unique('audit'), unique('<u>archive')];
  const [file, offsets] = [join(stack().dir, `${topic}.txt`), join(stack().dir, `${topic}.json`)];
  const worker = (path: string) => fetch(`${stack().connect}/connectors/${encodeURIComponent(name)}${path}`);
  const key = (label: string) => page.getByLabel(new RegExp(`^${label}( \\*)?$`));
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  await produce(topic, ['no long', '12345678']);

  await page.goto('/connectors');
  await page.getByRole('button', { name: 'New connector' }).click();
  await expect(page.getByRole('link', { name: 'FileStreamSink' })).toBeVisible();
  await checkScreen(page, 'connector-classes');
  await page.getByRole('link', { name: 'FileStreamSink' }).click();
  await key('name').fill(name);
  await key('topics').fill(topic);
  await key('tasks.max').fill('0');
  await expect(key('tasks.max')).toHaveAccessibleDescription(/Invalid value 0/);
  await checkScreen(page, 'connector-form');
  await key('tasks.max').fill('1');

  // The first record does not have the eight bytes of a long, so the task fails.
  await page.getByRole('button', { name: 'Edit as JSON' }).click();
  const json = page.getByLabel('Configuration as JSON');
  const converter = 'org.apache.kafka.connect.converters.LongConverter';
  await json.fill(
    JSON.stringify({ ...JSON.parse(await json.inputValue()), file, 'value.converter': converter, 'vault.password': 'hunter22' }),
  );
  await page.getByRole('button', { name: 'Create connector' }).click();
  await expect(page.getByRole('group', { name: 'Failure of task 0' })).toContainText(topic);
  await checkScreen(page, 'connector-failed');
  await page.goto(`/connectors?q=${encodeURIComponent(name)}`);
  await expect(page.getByRole('row', { name })).toContainText('1 failed');
  await checkScreen(page, 'connectors');
  await page.getByRole('link', { name }).click();
  writeFileSync(offsets, JSON.stringify({ version: 1, partitions: [{ topic, partition: 0, offset: 1 }] }));
  await cli('delete-records', ['--offset-json-file', offsets]);
  await page.getByRole('button', { name: 'Restart failed' }).click();
  await expect.poll(() => existsSync(file) && readFileSync(file, 'utf8')).toBe(`${Buffer.from('12345678').readBigInt64BE()}\n`);

  await page.getByRole('link', { name: 'Configuration' }).click();
  await expect(key('vault.password')).toHaveAttribute('type', 'password');
  await page.getByRole('searchbox').fill('errors.tolerance');
  const validated = page.waitForRequest('**/api/connectors/validate?*');
  await page.clock.install();
  await key('errors.tolerance').fill('al');
  await page.clock.runFor(1000);
  await key('errors.tolerance').fill('all');
  await page.getByRole('button', { name: 'Save and restart tasks' }).click();
  // With a stored secret, the first validation is that of the saved configuration.
  expect((await validated).postDataJSON()).toMatchObject({ 'errors.tolerance': 'all' });
  await expect(page.getByRole('table', { name: 'Tasks' })).toBeVisible();
  expect(await (await worker('/config')).json()).toMatchObject({ 'errors.tolerance': 'all', 'vault.password': '[hidden]' });

  await page.getByRole('button', { name: 'Pause' }).click();
  await expect(page.getByRole('button', { name: 'Resume' })).toBeVisible();
  await expect.poll(async () => (await worker('/status')).json()).toMatchObject({ connector: { state: 'PAUSED' } });
  await page.getByRole('button', { name: 'Delete connector' }).click();
  await page.getByRole('dialog').getByRole('textbox').fill(name);
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL('/connectors');
  expect((await worker('')).status).toBe(404);
});
