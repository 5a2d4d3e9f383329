import { checkScreen, cli, createTopic, expect, rebalance, stack, test, unique } from './harness';

test('the map shows a failover and the recovery as they happen', async ({ page }) => {
  await rebalance();
  const topic = unique('payments');
  await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '3:1:2,3:2:1,1:2:3']);
  await cli('topics', ['--create', '--topic', `${topic}-single`, '--replica-assignment', '3']);
  await createTopic(`${topic}-wide`, 24);
  await page.goto(`/?q=${topic}`);
  const broker = (id: number) => page.getByRole('group', { name: `Broker ${id}` });
  const replica = (id: number, name: string) => broker(id).locator(`[data-partition="${name}"]`);
  await expect(replica(3, `${topic}-0`)).toHaveClass(/leader/);
  await expect(page.getByRole('group', { name: 'Health' })).toContainText('Healthy');

  // A frozen node stays down until the test lets it go on; barnabas dev would restart a killed one.
  const pid = stack().pids[2]!;
  process.kill(pid, 'SIGSTOP');
  try {
    await expect(broker(3)).toContainText('Down');
    await expect(replica(1, `${topic}-0`)).toHaveClass(/leader/);
    await expect(replica(2, `${topic}-1`)).toHaveClass(/leader/);
    await expect(replica(3, `${topic}-0`)).toHaveClass(/behind/);
    await expect(replica(3, `${topic}-single-0`)).toHaveClass(/offline/);
    await expect(page.getByRole('heading', { name: 'rack-3' })).toBeVisible();
    await expect(page.getByRole('group', { name: 'Health' })).toContainText('Critical');
    await expect(page.getByRole('log')).toContainText(`Leadership moved from broker 3 to 1: ${topic}-0`);
    await checkScreen(page, 'failover');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await expect(replica(3, `${topic}-single-0`)).toHaveClass(/leader/);
  await expect(page.getByRole('group', { name: 'Health' })).toContainText('Healthy');
  expect(await cli('topics', ['--describe', '--topic', topic])).toMatch(/Partition: 0\s+Leader: [13]\s/);
});
