import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster } from './apache';
import { LOAD, move, records } from './groups-setup';
import { checkScreen, expect, test } from './harness';
import { run } from './processes';

test('with a broker down, lags are lower bounds and a move says why it stands still', async ({ page }) => {
  const dir = mkdtempSync(join(tmpdir(), 'barnabas-console-'));
  const { cluster, stop } = await startCluster(dir, ['--override', 'offsets.topic.num.partitions=3']);
  const cli = (tool: string, args: string, stdin?: string) =>
    run([tool, '--bootstrap-server', cluster.bootstrap, ...args.split(' ')], stdin);
  const pid = cluster.pids[2]!;
  try {
    for (const [name, broker, count] of [['worst', 3, 90] as const, ['mild', 1, 10] as const]) {
      await cli('topics', `--create --topic ${name} --replica-assignment ${broker}`);
      await cli('console-producer', `--topic ${name}`, records(count).join('\n'));
      await cli('consumer-groups', `--reset-offsets --group ${name} --topic ${name} --to-offset 0 --execute`);
    }
    await cli('topics', '--create --topic large --replica-assignment 1');
    await cli('producer-perf-test', `--topic large ${LOAD.join(' ')}`);
    await move('large', [1], [3], 2000, cluster.console);
    await page.goto(`${cluster.console}/groups?sort=lag&desc=true&q=`);
    const total = page.getByRole('group', { name: 'Total lag' });
    await expect(total).toHaveText('Total lag100');

    process.kill(pid, 'SIGSTOP'); // barnabas dev would restart a killed node
    await expect(page.getByText('Could not read the end of 1 partition')).toBeVisible();
    await expect(total).toContainText('at least 10');
    await expect(page.getByRole('table', { name: 'Groups' }).getByRole('row').nth(1)).toContainText(/worst.*Unknown/);
    await checkScreen(page, 'groups-incomplete');

    await page.goto(`${cluster.console}/reassignments`);
    await expect(page.getByText('1 move stands still because broker 3 is down')).toBeVisible();
    await expect(page.getByRole('group', { name: 'Progress' })).toContainText('Unknown');
    await checkScreen(page, 'reassignments-waiting');
  } finally {
    process.kill(pid, 'SIGCONT');
    await stop();
    rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  }
});
