import { checkScreen, createTopic, expect, rebalance, stack, startCli, test, unique } from './harness';

test('the overview shows health, racks, the quorum and the rate of writes', async ({ page }) => {
  const topic = unique('clicks');
  await createTopic(topic, 12);
  await rebalance();
  startCli('producer-perf-test', ['--topic', topic, '--num-records', '1000000', '--record-size', '200', '--throughput', '500']);
  await page.goto('/');
  await expect(page.getByRole('group', { name: 'Health' })).toContainText('Healthy');
  await expect(page.getByRole('group', { name: 'Brokers online' })).toContainText('3 of 3');
  await expect(page.getByRole('heading', { level: 3 })).toHaveText(['rack-1', 'rack-2', 'rack-3']);
  await expect(page.locator(`.replica.leader[data-partition^="${topic}-"]`)).toHaveCount(12);
  await expect(page.locator(`.replica.follower[data-partition^="${topic}-"]`)).toHaveCount(24);
  const quorum = page.getByRole('table', { name: 'Controller quorum' });
  await expect(quorum.getByText('Leader')).toHaveCount(1);
  await expect(quorum.getByText('Follower')).toHaveCount(2);
  await expect(page.getByRole('table', { name: 'Busiest topics' })).toContainText(topic);
  await expect(page.getByRole('figure', { name: 'Bytes written per second' })).toContainText('KiB/s');
  await checkScreen(page, 'overview');

  await page.getByRole('searchbox').fill(topic);
  await expect(page.locator('.replicas .replica')).toHaveCount(36);
  await page.locator(`.replica.leader[data-partition="${topic}-0"]`).click();
  await expect(page).toHaveURL(`/topics/${topic}/partitions`);
});

test('a broker shows its log directories and its configuration', async ({ page }) => {
  await page.goto('/brokers');
  await expect(page.getByRole('row', { name: /Broker 2/ })).toContainText(stack().bootstrap.split(',')[1]!);
  await checkScreen(page, 'brokers');
  await page.getByRole('link', { name: 'Broker 2' }).click();
  await expect(page.getByRole('table', { name: 'Log directories' })).toContainText('node-2');
  await page.getByRole('searchbox').fill('broker.');
  await expect(page.getByRole('row', { name: /broker\.rack/ })).toContainText('rack-2');
  await checkScreen(page, 'broker');
});
