import { createLargeTopic, describeTopic, endMoves, move } from './groups-setup';
import { checkScreen, cli, expect, stack, test, unique } from './harness';
import { startConsole } from './processes';

test.afterEach(endMoves);

test('a throttled reassignment shows its progress and is cancelled; another completes', async ({ page }) => {
  const topic = unique('clicks');
  const described = () => cli('topics', ['--describe', '--topic', topic]);
  const dialog = page.getByRole('dialog');
  await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '1:2']);
  await cli('producer-perf-test', ['--topic', topic, ...'--num-records 800 --record-size 10000 --throughput -1'.split(' ')]);

  await page.goto('/reassignments');
  await page.getByRole('button', { name: 'Plan a reassignment' }).click();
  await expect(dialog.getByRole('table', { name: 'Brokers after the plan' })).toBeVisible();
  await checkScreen(page, 'reassignments-plan');
  await dialog.getByLabel('Goal').selectOption('topic');
  await dialog.getByLabel('Topic', { exact: true }).fill(topic);
  await dialog.getByLabel(`New replicas of ${topic}-0`).fill('1, 1');
  await expect(dialog.getByRole('button', { name: 'Start' })).toBeDisabled();
  await dialog.getByLabel(`New replicas of ${topic}-0`).fill('1, 3');
  await dialog.getByLabel('Throttle').fill('0.002');
  await checkScreen(page, 'reassignments-edit');
  await dialog.getByRole('button', { name: 'Start' }).click();
  await expect(dialog).toHaveCount(0);
  await expect(page.getByRole('table', { name: 'Running reassignments' }).getByRole('row', { name: topic })).toContainText(
    /\+3.* of 7\.\d MiB/,
  );
  await expect(page.getByRole('group', { name: 'Throttle' })).toContainText('2 KiB/s');
  expect(await cli('reassign-partitions', ['--list'])).toContain(`${topic}-0: replicas: 1,3,2. adding: 3. removing: 2.`);
  await checkScreen(page, 'reassignments');

  await page.getByRole('button', { name: `Cancel ${topic}-0` }).click();
  await dialog.getByRole('button', { name: 'Stop moving' }).click();
  await expect(page.getByText('No reassignment is running')).toBeVisible();
  await expect.poll(described).toMatch(/Replicas: 1,2\s/);
  await expect(page.getByRole('group', { name: 'Throttle' })).toContainText('None');

  await page.goto(`/reassignments?topic=${topic}`);
  await dialog.getByLabel(`New replicas of ${topic}-0`).fill('1, 2, 3');
  await dialog.getByRole('button', { name: 'Start' }).click();
  await expect.poll(described).toMatch(/Replicas: 1,2,3\s+Isr: \d,\d,\d/);
  await page.getByRole('button', { name: 'Remove throttle' }).click();
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await expect.poll(described).not.toContain('throttled');
  await expect(page.getByRole('group', { name: 'Throttle' })).toContainText('None');
});

test('a second move keeps the throttle in force, and a cancellation restores the order or says that it cannot', async ({ page }) => {
  const [first, second] = [await createLargeTopic('3:1'), await createLargeTopic('3:1')];
  const dialog = page.getByRole('dialog');
  await move(first, [3, 1], [2, 1], 2000);
  await expect(async () => {
    await page.goto(`/reassignments?topic=${second}`);
    await expect(dialog.getByLabel('Throttle')).toHaveValue('0.00198', { timeout: 2000 });
  }).toPass();
  await dialog.getByLabel(`New replicas of ${second}-0`).fill('2, 1');
  await dialog.getByLabel('Throttle').fill('-1');
  await expect(dialog).toContainText('Enter a rate from');
  await expect(dialog.getByRole('button', { name: 'Start' })).toBeDisabled();
  await dialog.getByLabel('Throttle').fill('50');
  await expect(dialog).toContainText('This also changes the throttle of 1 running move');
  await dialog.getByLabel('Throttle').fill('0.00198');
  await dialog.getByRole('button', { name: 'Start' }).click();
  await expect(page.getByRole('row', { name: second })).toContainText('of 7');
  await expect(page.getByRole('group', { name: 'Throttle' })).toContainText('2 KiB/s');

  await page.getByRole('button', { name: `Cancel ${first}-0` }).click();
  await expect(dialog).toContainText('returns to the replicas 3, 1');
  await dialog.getByRole('button', { name: 'Stop moving' }).click();
  await expect.poll(() => describeTopic(first)).toMatch(/Leader: 3\s+Replicas: 3,1\s/);

  // Another console has not started the move, so it does not know the order.
  const other = await startConsole(['--bootstrap-server', stack().bootstrap]);
  page.once('close', () => other.child.kill());
  await page.goto(`${other.url}/reassignments`);
  await page.getByRole('button', { name: `Cancel ${second}-0` }).click();
  await expect(dialog).toContainText('Broker 1 will be the preferred leader');
  await checkScreen(page, 'reassignments-cancel');
});
