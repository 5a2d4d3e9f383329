import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { checkScreen, expect, stack, test, unique } from './harness';
import { serve, startConsole, stop } from './processes';

test('the overview shows the restore points and the problems of a backup', async ({ page }) => {
  const settings = [
    `bootstrap.servers=${stack().bootstrap}`,
    `store=file://${mkdtempSync(join(stack().dir, 'backup-'))}`,
    `topics=${unique('nothing')}`,
    'listeners=http://127.0.0.1:0',
  ];
  const ready = /is ready at (\S+) /;
  const backup = await serve(['backup', ...settings.flatMap((setting) => ['--override', setting])], ready);
  const web = await startConsole(['--bootstrap-server', stack().bootstrap, '--backup-url', ready.exec(backup.output)![1]!]);
  try {
    await page.goto(web.url);
    const card = page.locator('.card', { has: page.getByRole('heading', { name: 'Backup' }) });
    await expect(card).toContainText(/Oldest restore point1, of .* ago\)Covers0 (of \d+ )?topics?/, { timeout: 60_000 });

    await page.route('**/api/backup', async (route) => {
      const json = {
        ...((await (await route.fetch()).json()) as object),
        unprotectedTopics: 3,
        unprotected: [{ name: 'orders', offsets: 1200 }],
        problems: [{ severity: 'critical', text: 'The backup is behind.', details: ['no leader'], action: 'Start it.' }],
      };
      await route.fulfill({ json });
    });
    await expect(card.getByRole('alert')).toContainText('The backup is behind.no leader', { timeout: 30_000 });
    await expect(card).toContainText('orders (1,200 offsets), and 2 more');
    await checkScreen(page, 'overview-backup');
    await page.unrouteAll({ behavior: 'wait' });
  } finally {
    await Promise.all([stop(web.child), stop(backup.child)]);
  }
});
