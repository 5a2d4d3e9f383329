import { hasAdminListeners } from './apache';
import { commit, committed, createGroup, openTransaction, records } from './groups-setup';
import { checkScreen, cli, expect, produce, stack, startCli, test, unique } from './harness';
import { stop } from './processes';

for (const protocol of ['classic', 'consumer']) {
  test(`a ${protocol} group shows its members, its lag and why it rebalanced`, async ({ page }) => {
    const topic = unique('payments');
    const group = unique(`<img src=x>/${protocol}`);
    await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
    await produce(topic, records(25));
    await cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-offset', '5', '--execute']);
    const properties = [`group.protocol=${protocol}`, 'client.id=<b>billing</b>', 'enable.auto.commit=false'];
    startCli('console-consumer', ['--topic', topic, '--group', group, ...properties.flatMap((p) => ['--command-property', p])]);

    await page.goto(`/groups?topic=${topic}`);
    await page.getByRole('link', { name: group }).press('Enter');
    await expect(page.getByRole('heading', { level: 1 })).toHaveText(group);
    await expect(page.getByRole('group', { name: 'State' })).toContainText('Stable');
    await expect(page.getByRole('group', { name: 'Protocol' })).toContainText(protocol);
    await expect(page.getByRole('row', { name: topic }).getByRole('cell')).toContainText([topic, '0', '<b>billing</b>', '5', '25', '20']);
    if (protocol === 'consumer') {
      await produce(topic, records(10));
      await expect(page.getByRole('figure', { name: 'Lag over time' })).toContainText('Offsets behind 30');
      await checkScreen(page, 'group-partitions');
    }

    await page.getByRole('link', { name: 'Members' }).click();
    await expect(page.getByRole('row', { name: '<b>billing</b>' })).toContainText(`${topic}: 0`);
    if (protocol === 'classic') await checkScreen(page, 'group-members');
    await page.getByRole('link', { name: 'Rebalances' }).click();
    await page.reload();
    if (hasAdminListeners) await expect(page.getByRole('row', { name: 'A member joined' }).last()).toContainText('<b>billing</b>');
    if (protocol === 'classic') await checkScreen(page, 'group-rebalances');

    await page.getByRole('button', { name: 'Reset offsets' }).click();
    await expect(page.getByRole('dialog')).toContainText('Stop its consumers first');
    await expect(page.getByRole('button', { name: 'Apply' })).toBeDisabled();
  });
}

test('offsets are reset after a preview, and a group is deleted after a confirmation', async ({ page }) => {
  const [topic, group] = [unique('orders'), unique('shipping')];
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  await produce(topic, records(40));
  await cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-offset', '30', '--execute']);

  await page.goto(`${stack().readOnly}/groups/${group}`);
  await expect(page.getByRole('button', { name: 'Delete group' })).toBeDisabled();
  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await expect(page.getByRole('dialog')).toContainText('reads 30 records again');
  await expect(page.getByRole('button', { name: 'Apply' })).toBeDisabled();

  await page.goto('/groups');
  await expect(page.getByRole('table', { name: 'Groups' })).toBeVisible();
  await checkScreen(page, 'groups');
  await page.keyboard.press('/');
  await page.keyboard.type(group);
  await expect(page).toHaveURL(`/groups?q=${group}`);
  await expect(page.getByRole('row', { name: group }).getByRole('cell')).toHaveText([group, 'Empty', 'classic', topic, '0', '10']);
  await page.getByRole('link', { name: group }).click();
  await expect(page.getByText('No consumer is running')).toBeVisible();

  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await page.getByLabel('Reset to').selectOption('shift');
  await page.getByLabel('Records', { exact: true }).fill('-12');
  await expect(page.getByRole('table', { name: 'Preview' }).getByRole('cell')).toHaveText([topic, '0', '30', '18', '22']);
  await checkScreen(page, 'group-reset');
  expect(await committed(group, topic)).toBe('30');
  await page.getByRole('button', { name: 'Apply' }).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  expect(await committed(group, topic)).toBe('18');

  await page.getByRole('button', { name: 'Delete group' }).click();
  await expect(page.getByRole('button', { name: 'Delete', exact: true })).toBeDisabled();
  await page.keyboard.type(group);
  await page.keyboard.press('Enter');
  await expect(page).toHaveURL('/groups');
  expect(await cli('consumer-groups', ['--list'])).not.toContain(group);
  await page.goto(`/groups/${group}`);
  await expect(page.getByRole('alert')).toContainText('There is no group');
});

test('a share group shows the record that comes back, and its start offset is reset', async ({ page }) => {
  const topic = unique('jobs');
  const group = unique('<img src=x>workers');
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  await produce(topic, ['x'.repeat(900_000)]);
  await cli('configs', ['--alter', '--entity-type', 'groups', '--entity-name', group, '--add-config', 'share.release.backoff.mode=off']);
  const consumer = ['--topic', topic, '--group', group, '--command-property', 'client.id=<b>worker</b>'];
  await cli('console-share-consumer', [...consumer, '--release', '--max-messages', '2']);
  // The record does not fit into the pipe, so this consumer holds its lock until its output is read.
  const holder = startCli('console-share-consumer', consumer);
  holder.stdout.pause();

  await page.goto(`/groups?topic=${topic}`);
  await expect(page.getByRole('row', { name: group }).getByRole('cell')).toHaveText([group, 'Stable', 'share', topic, '1', '1']);
  await page.getByRole('link', { name: group }).click();
  await expect(page.getByRole('table', { name: 'Findings' })).toContainText('Offset 0 came back');
  await expect(page.getByRole('columnheader', { name: 'Redelivered' })).toBeVisible();
  await checkScreen(page, 'share-group');

  await page.getByRole('link', { name: 'Members' }).click();
  await expect(page.getByRole('row', { name: '<b>worker</b>' })).toContainText(`${topic}: 0`);

  holder.stdout.resume();
  await expect(page.getByRole('group', { name: 'Lag', exact: true })).toContainText('0');
  await stop(holder);
  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await expect(page.getByRole('dialog')).toContainText('drops the acknowledgements');
  await page.getByRole('button', { name: 'Apply' }).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await expect(page.getByRole('table', { name: 'Findings' })).toContainText('No consumer fetches the partition');
});

test('a group that never commits is not shown as well', async ({ page }) => {
  const [topic, group] = [unique('events'), unique('forgetful')];
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  await produce(topic, records(50));
  startCli('console-consumer', ['--topic', topic, '--group', group, '--command-property', 'enable.auto.commit=false']);
  await page.goto(`/groups?topic=${topic}`);
  await expect(page.getByRole('row', { name: group })).toContainText(/No commits.*Unknown/);
  await page.getByRole('link', { name: group }).click();
  await expect(page.getByText('The group has never committed')).toBeVisible();
  await expect(page.getByRole('group', { name: 'Lag', exact: true })).toContainText('Unknown');
  await checkScreen(page, 'group-uncommitted');
});

test('a preview follows the consumer that the user stops, and a deleted group has no buttons', async ({ page }) => {
  const { topic, group } = await createGroup();
  const consumer = startCli('console-consumer', ['--topic', topic, '--group', group]);
  await page.goto(`/groups/${group}`);
  await expect(page.getByRole('group', { name: 'State' })).toContainText('Stable');
  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await page.getByLabel('Reset to').selectOption('shift');
  await page.getByLabel('Records', { exact: true }).fill('-10');
  await expect(page.getByRole('dialog')).toContainText('reads 10 records again');
  await produce(topic, records(102));
  await expect.poll(() => committed(group, topic)).toBe('142');
  await stop(consumer);
  await page.getByRole('button', { name: 'Apply' }).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  expect(await committed(group, topic)).toBe('132');

  await cli('consumer-groups', ['--delete', '--group', group]);
  await expect(page.getByRole('alert')).toContainText('There is no group');
  await expect(page.getByRole('button', { name: /Reset offsets|Delete/ })).toHaveCount(0);
});

test('a blocked group links to its transaction, which is found by its topic', async ({ page }) => {
  const { topic, group } = await createGroup();
  const id = unique('transfer');
  await commit(group, topic, 40);
  openTransaction(topic, id);
  await page.goto(`/groups/${group}`);
  await page.getByRole('link', { name: `Show the transaction ${id}` }).click();
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(id);
  await page.goto('/transactions');
  await page.getByLabel('Topic', { exact: true }).fill(`${topic}-other`);
  await expect(page.getByText('No transaction matches')).toBeVisible();
  await page.getByLabel('Topic', { exact: true }).fill(topic);
  await expect(page.getByRole('row', { name: id })).toBeVisible();
});

test('the preview of a reset fits a phone', async ({ page }) => {
  const { group } = await createGroup();
  await page.setViewportSize({ width: 390, height: 800 });
  await page.goto(`/groups/${group}`);
  await page.getByRole('button', { name: 'Reset offsets' }).click();
  await expect(page.getByRole('columnheader', { name: 'New lag' })).toBeInViewport({ ratio: 0.99 });
});
