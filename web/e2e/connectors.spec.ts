import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createFileSource, deleteConnectors, worker as callWorker } from './admin';
import { checkScreen, cli, expect, produce, stack, test, unique } from './harness';

test.afterEach(deleteConnectors);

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

  // The first record does not have the eight bytes of a long, so the task fails. It may go on once that record is deleted.
  await page.getByRole('button', { name: 'Edit as JSON' }).click();
  const json = page.getByLabel('Configuration as JSON');
  const converter = 'org.apache.kafka.connect.converters.LongConverter';
  await json.fill(
    JSON.stringify({
      ...JSON.parse(await json.inputValue()),
      file,
      'value.converter': converter,
      'vault.password': 'hunter22',
      'consumer.override.auto.offset.reset': 'earliest',
    }),
  );
  await page.getByRole('button', { name: 'Create connector' }).click();
  await expect(page.getByRole('group', { name: 'Failure of task 0' })).toContainText(topic);
  await expect(page.getByRole('group', { name: 'State' })).toContainText('Task failed');
  await checkScreen(page, 'connector-failed');
  await page.goto(`/connectors?q=${encodeURIComponent(name)}`);
  await expect(page.getByRole('row', { name })).toContainText(/Task failed.*1 failed/);
  await checkScreen(page, 'connectors');
  await page.getByRole('link', { name }).click();
  writeFileSync(offsets, JSON.stringify({ version: 1, partitions: [{ topic, partition: 0, offset: 1 }] }));
  await cli('delete-records', ['--offset-json-file', offsets]);
  await page.getByRole('button', { name: 'Restart failed' }).click();
  await expect.poll(() => existsSync(file) && readFileSync(file, 'utf8')).toBe(`${Buffer.from('12345678').readBigInt64BE()}\n`);

  await page.getByRole('link', { name: 'Configuration' }).click();
  await expect(key('vault.password')).toHaveAttribute('type', 'password');
  await page.getByRole('searchbox').fill('errors.tolerance');
  await key('errors.tolerance').fill('al');
  await expect(key('errors.tolerance')).toHaveAccessibleDescription(/Invalid value al/);
  await key('errors.tolerance').fill('all');
  await page.getByRole('button', { name: 'Save and restart tasks' }).click();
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

test('a source without its file is not green, and a deleted connector has no buttons', async ({ page }) => {
  const { name, file } = await createFileSource();
  const state = page.getByRole('group', { name: 'State' });
  await page.goto(`/connectors/${name}`);
  await expect(page.getByText(`the file ${file} does not exist`)).toBeVisible();
  await expect(state).toContainText('Needs attention');
  await expect(page.getByRole('main').locator('.ok')).toHaveCount(0);
  await checkScreen(page, 'connector-waiting');
  writeFileSync(file, '');
  await expect(state).toContainText('Running');
  await callWorker('DELETE', `/connectors/${name}`);
  await expect(page.getByRole('main').getByRole('button')).toHaveText(['Try again']);
});

test('a form with a stored secret shows a new transform, loads another user’s change, and removes the secret', async ({ page }) => {
  const { name } = await createFileSource({ 'vault.password': 'hunter22' });
  await page.goto(`/connectors/${name}/config`);
  await page.getByRole('searchbox').fill('transforms');
  await page.getByLabel('transforms', { exact: true }).fill('route');
  await page.getByLabel('transforms.route.type').fill('org.apache.kafka.connect.transforms.RegexRouter');
  await expect(page.getByLabel('transforms.route.regex')).toBeVisible();

  await callWorker('PATCH', `/connectors/${name}/config`, { topic: 'other' });
  await page.getByRole('button', { name: 'Load the current state' }).click();
  await expect(page.getByLabel('topic *')).toHaveValue('other');
  await page.getByRole('button', { name: 'Remove the stored vault.password' }).click();
  await checkScreen(page, 'connector-secret');
  await page.getByRole('button', { name: 'Save and restart tasks' }).click();
  await expect(page.getByRole('table', { name: 'Tasks' })).toBeVisible();
  expect(await callWorker('GET', `/connectors/${name}/config`)).not.toHaveProperty(['vault.password']);
});
