import { hasAdminListeners } from './apache';
import { checkScreen, cli, expect, stack, test, unique } from './harness';
import { startConsole, stop } from './processes';

// The service would write to the shared cluster, so the page gets its reports from the test.
test('the overview shows the lag and the problems of a standby, and no lag once it is promoted', async ({ page }) => {
  const web = await startConsole(['--bootstrap-server', stack().bootstrap, '--standby-url', stack().console]);
  try {
    const json = {
      time: '2027-01-02T00:05:00Z',
      backupStore: 's3://logs/prod/',
      sourceClusterId: 'source',
      phase: 'following',
      completeUpTo: '2027-01-02T00:00:00Z',
      appliedPoint: { number: 7, time: '2027-01-02T00:00:01Z' },
      topics: 3,
      partitions: 12,
      promotedTopics: 1,
      problems: [{ severity: 'critical', text: 'The standby is behind.', action: 'Check the backup.' }],
    };
    await page.route('**/api/standby', (route) => route.fulfill({ json }));
    await page.goto(web.url);
    const card = page.locator('.card', { has: page.getByRole('heading', { name: 'Standby' }) });
    await expect(card.getByRole('alert')).toContainText('The standby is behind.');
    await expect(card).toContainText(/StateFollowingLag5.*3 topics with 12 partitions; 1 topic promoted/);
    await checkScreen(page, 'overview-standby');

    json.phase = 'promoted';
    await expect(card).toContainText('StatePromotedSource cluster', { timeout: 30_000 });
  } finally {
    await stop(web.child);
  }
});

test('a topic of a standby shows its messages once it is readable, and refuses a record', async ({ page }) => {
  test.skip(!hasAdminListeners, 'Apache Kafka has no followed topics');
  const topic = unique('followed');
  const held = ['barnabas.restore.in.progress=true', 'barnabas.restore.follows=npRIs8SrQSeJeDnISxusFA'];
  await cli('topics', ['--create', '--topic', topic, ...held.flatMap((setting) => ['--config', setting])]);
  try {
    await page.goto(`/topics/${topic}`);
    const notice = page.getByText('It follows the source’s backup');
    await expect(notice).toContainText('It cannot be read now');
    await expect(page.getByRole('button', { name: 'Produce' })).toHaveCount(0);

    await cli('configs', ['--alter', '--topic', topic, '--add-config', 'barnabas.restore.readable=true']);
    await expect(page.getByText('No records', { exact: true })).toBeVisible({ timeout: 30_000 });
    await expect(notice).not.toContainText('It cannot be read now');
    await checkScreen(page, 'topic-standby');

    await page.getByRole('button', { name: 'Produce' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('button', { name: /^Send/ }).click();
    await expect(dialog.getByRole('alert')).toContainText('can only be read here');
  } finally {
    await cli('topics', ['--delete', '--topic', topic]);
  }
});
