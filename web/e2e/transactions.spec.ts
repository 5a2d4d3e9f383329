import { checkScreen, cli, expect, startCli, test, unique } from './harness';

test('an open transaction is shown with its partitions and aborted', async ({ page }) => {
  const [topic, id] = [unique('ledger'), unique('<i>transfer</i>')];
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  const load = '--num-records 100000 --record-size 10 --throughput 5 --transaction-duration-ms 600000'.split(' ');
  startCli('producer-perf-test', [
    '--topic',
    topic,
    '--transactional-id',
    id,
    ...load,
    '--command-property',
    'transaction.timeout.ms=600000',
  ]);

  await page.goto('/transactions');
  await expect(page.getByRole('row', { name: id })).toContainText('Ongoing');
  await checkScreen(page, 'transactions');
  await page.getByRole('link', { name: 'Hanging', exact: true }).click();
  await page.getByLabel('Topic', { exact: true }).fill(topic);
  await page.getByLabel('Idle minutes').fill('0');
  await page.keyboard.press('Enter');
  await expect(page.getByText('No hanging transactions in 1 partition')).toBeVisible();
  await checkScreen(page, 'transactions-hanging');

  await page.goto(`/transactions/${encodeURIComponent(id)}`);
  await expect(page.getByRole('row', { name: topic }).getByRole('cell').nth(2)).toHaveText('0');
  await checkScreen(page, 'transaction');
  await page.getByRole('button', { name: 'Abort transaction' }).click();
  await page.getByRole('button', { name: 'Abort', exact: true }).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  expect(await cli('transactions', ['describe', '--transactional-id', id])).not.toContain('Ongoing');
  await expect(page.getByRole('button', { name: 'Abort transaction' })).toHaveCount(0);
});
