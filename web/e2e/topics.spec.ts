import { hasAdminListeners } from './apache';
import { checkScreen, cli, createTopic, expect, produce, test, unique } from './harness';

test('a topic is created, configured, grown, emptied and deleted', async ({ page }) => {
  const topic = unique('invoices');
  const describe = () => cli('topics', ['--describe', '--topic', topic]).catch(String);
  const dialog = page.getByRole('dialog');
  const submit = async (name: string) => {
    await dialog.getByRole('button', { name, exact: true }).click();
    await expect(dialog).toHaveCount(0);
  };

  await page.goto('/topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await dialog.getByLabel('Name').fill('<b>x</b>');
  await expect(dialog.getByRole('button', { name: 'Create' })).toBeDisabled();
  await dialog.getByLabel('Name').fill(topic);
  await dialog.getByLabel('Partitions').fill('2');
  await dialog.getByLabel('Replication factor').fill('4');
  await dialog.getByLabel('Retention').selectOption('1 day');
  await dialog.getByLabel('Other settings').fill('min.insync.replicas=2');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await expect(dialog.getByRole('alert')).toContainText('INVALID_REPLICATION_FACTOR');
  await checkScreen(page, 'topic-create');
  await dialog.getByLabel('Replication factor').fill('3');
  await submit('Create');
  await expect(page.getByText('No records', { exact: true })).toBeVisible();
  await expect
    .poll(describe)
    .toMatch(/PartitionCount: 2\s+ReplicationFactor: 3\s+Configs: (?=.*retention.ms=86400000)(?=.*min.insync.replicas=2)/);
  await checkScreen(page, 'topic-empty');
  await produce(topic, ['one', 'two', 'three']);

  await page.getByRole('link', { name: 'Configuration' }).click();
  await page.getByRole('button', { name: 'Edit retention.ms', exact: true }).click();
  await dialog.getByLabel('Value').fill('7200000');
  await submit('Save');
  await expect.poll(describe).toContain('retention.ms=7200000');
  await expect(page.getByRole('row', { name: /^retention\.ms/ })).toContainText('2 h');
  await checkScreen(page, 'topic-configuration');

  await page.getByRole('link', { name: 'Retention' }).click();
  await expect(page.getByText('older than 2 h (retention.ms)')).toBeVisible();
  if (hasAdminListeners) await expect(page.getByRole('table', { name: 'Retention by partition' })).toContainText('retention.ms');
  await checkScreen(page, 'topic-retention');
  await page.goBack();
  await page.getByRole('button', { name: 'Reset retention.ms' }).click();
  await submit('Reset');
  await expect.poll(describe).toMatch(/Configs: (?!.*retention.ms)/);

  await page.getByRole('link', { name: 'Partitions' }).click();
  await page.getByRole('button', { name: 'Add partitions' }).click();
  await dialog.getByLabel('New number of partitions').fill('5');
  await expect(dialog).toContainText('About 80% of the keys will move');
  await checkScreen(page, 'topic-grow');
  await submit('Add');
  await expect.poll(describe).toContain('PartitionCount: 5');
  await expect(page.getByRole('link', { name: /^Partition \d/ })).toHaveCount(5);
  await expect(page.getByRole('group', { name: 'Records' })).toHaveText('Records3');
  await checkScreen(page, 'topic-partitions');

  await page.getByRole('link', { name: 'Topics' }).first().click();
  await page.getByLabel('Show internal topics').check();
  await expect(page.getByRole('link', { name: '_schemas' })).toBeVisible();
  await page.getByRole('searchbox').fill(topic); // other specs fill the first page
  await expect(page.getByRole('row', { name: topic }).getByRole('cell')).toHaveText([
    topic,
    'Healthy',
    'delete',
    '7 d',
    '5',
    '3',
    '3',
    /^\d+ B$/,
  ]);
  await checkScreen(page, 'topics');
  await page.getByRole('link', { name: topic }).click();

  await page.getByRole('button', { name: 'Delete records' }).click();
  await dialog.getByRole('textbox').fill(topic);
  await submit('Delete');
  const offsets = (time: string) => cli('get-offsets', ['--topic', topic, '--time', time]);
  expect(await offsets('earliest')).toBe(await offsets('latest'));
  await expect(page.getByText('No records', { exact: true })).toBeVisible();

  await page.getByRole('button', { name: 'Delete topic' }).click();
  await expect(dialog.getByRole('button', { name: 'Delete' })).toBeDisabled();
  await checkScreen(page, 'topic-delete');
  await dialog.getByRole('textbox').fill(topic);
  await submit('Delete');
  await expect(page).toHaveURL('/topics');
  await expect.poll(() => cli('topics', ['--list'])).not.toContain(topic);
});

test('deleting the records of a compacted topic is explained instead of attempted', async ({ page }) => {
  const topic = unique('prices');
  await createTopic(topic, 1, ['--config', 'cleanup.policy=compact']);
  await page.goto(`/topics/${topic}`);
  await page.getByRole('button', { name: 'Delete records' }).click();
  await expect(page.getByRole('dialog')).toContainText(`${topic} is compacted`);
  await expect(page.getByRole('dialog').getByRole('textbox')).toHaveCount(0);
  await checkScreen(page, 'topic-compacted');
});

test('the partitions are sorted in the browser', async ({ page }) => {
  const topic = unique('sorted');
  await createTopic(topic, 12);
  await page.goto(`/topics/${topic}/partitions`);
  const table = page.getByRole('table', { name: 'Partitions' });
  const names = table.getByRole('link', { name: /^Partition \d/ });
  const ascending = Array.from({ length: 12 }, (_, i) => `Partition ${String(i)}`);
  const sortBy = async (name: string, direction: string) => {
    await table.getByRole('button', { name, exact: true }).click();
    await expect(table.getByRole('columnheader', { name, exact: true })).toHaveAttribute('aria-sort', direction);
  };

  await sortBy('Partition', 'ascending');
  await expect(names).toHaveText(ascending);
  await sortBy('Partition', 'descending');
  await expect(names).toHaveText(ascending.toReversed());
  // Every partition is empty, and equal rows keep the server's order.
  await sortBy('Records', 'descending');
  await expect(names).toHaveText(ascending);
});

test('a change to the topic of a service says what it holds', async ({ page }) => {
  const dialog = page.getByRole('dialog');
  await page.goto('/topics/_schemas');
  for (const name of ['Delete topic', 'Delete records', 'Produce']) {
    await page.getByRole('button', { name }).first().click();
    await expect(dialog).toContainText('_schemas holds all schemas of the schema registry');
    await dialog.getByRole('button', { name: 'Cancel' }).click();
  }
});

test('a new topic that contradicts itself is refused', async ({ page }) => {
  const topic = unique('contradictory');
  const dialog = page.getByRole('dialog');
  const refuses = async (message: string) => {
    await dialog.getByRole('button', { name: 'Create' }).click();
    await expect(dialog.getByRole('alert')).toContainText(message);
  };
  await page.goto('/topics');
  await page.getByRole('button', { name: 'Create topic' }).click();
  await dialog.getByLabel('Name').fill(topic);
  await dialog.getByLabel('Retention').selectOption('30 days');
  await dialog.getByLabel('Other settings').fill('retention.ms=1000');
  await refuses('sets retention.ms to both 2592000000 and 1000');
  await dialog.getByLabel('Other settings').fill('cleanup.policy=compact');
  await refuses('retention.ms has no effect');
  await dialog.getByLabel('Replication factor').fill('99999');
  await refuses('99999 is more than the number of brokers');
  expect(await cli('topics', ['--list'])).not.toContain(topic);
});

test('a limit of size is a retention, and one on a compacted topic needs consent', async ({ page }) => {
  const topic = unique('sized');
  const dialog = page.getByRole('dialog');
  const retention = page.getByRole('group', { name: 'Retention' });
  await createTopic(topic, 1, ['--config', 'retention.ms=-1', '--config', 'retention.bytes=1048576']);
  await page.goto(`/topics/${topic}/configuration`);
  await expect(retention).toContainText('1 MiB per partition');
  await cli('configs', ['--alter', '--topic', topic, '--add-config', 'cleanup.policy=compact']);
  await expect(retention).toContainText('Latest of each key');
  await page.getByRole('button', { name: 'Edit retention.ms', exact: true }).click();
  await dialog.getByLabel('Value').fill('1000');
  await expect(dialog).toContainText('retention.ms has no effect');
  await expect(dialog.getByRole('button', { name: 'Save' })).toBeDisabled();
  await dialog.getByRole('checkbox').check();
  await expect(dialog.getByRole('button', { name: 'Save' })).toBeEnabled();
});

test('the search of the messages outlasts a change of tab, and a deleted topic has no buttons', async ({ page }) => {
  const topic = unique('searched');
  await createTopic(topic, 2);
  await page.goto(`/topics/${topic}?partition=1`);
  await page.getByRole('link', { name: 'Configuration' }).click();
  await page.getByLabel('Search keys').fill('segment');
  await page.getByRole('link', { name: 'Messages' }).click();
  await expect(page).toHaveURL(`/topics/${topic}/messages?partition=1`);
  await cli('topics', ['--delete', '--topic', topic]);
  await expect(page.getByRole('main').getByRole('button')).toHaveText(['Try again']);
});

test('a topic whose leaders are not heard from is not healthy', async ({ page }) => {
  const topic = unique('unheard');
  await createTopic(topic);
  await page.goto(`/topics?q=${topic}`);
  await expect(page.getByRole('row', { name: topic })).toContainText('Healthy');
  await page.route('**/api/topic-stats?*', (route) => route.abort());
  await expect(page.getByRole('row', { name: topic })).toContainText('Unknown');
  await expect(page.getByRole('alert')).toBeVisible();
});
