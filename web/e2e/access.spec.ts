import { checkScreen, cli, expect, stack, test, unique } from './harness';

test('ACLs are added from a template and deleted by operation', async ({ page }) => {
  const [principal, topic] = [unique('User:<b>billing'), unique('invoices')];
  const listed = () => cli('acls', ['--list', '--principal', principal]);
  const dialog = page.getByRole('dialog');

  await page.goto(`/acls?principal=${encodeURIComponent(principal)}`);
  await expect(page.getByText('No ACL matches')).toBeVisible();
  await page.getByRole('button', { name: 'Add ACLs' }).click();
  await dialog.getByLabel('Topic', { exact: true }).fill(topic);
  await dialog.getByLabel('Group').fill('billing-');
  await dialog.getByLabel('Match').selectOption('PREFIXED');
  await expect(dialog.getByRole('row', { name: topic })).toContainText('Read, Describe');
  await checkScreen(page, 'acls-add');
  await dialog.getByRole('button', { name: 'Add', exact: true }).click();
  await expect(dialog).toHaveCount(0);
  await expect
    .poll(listed)
    .toMatch(new RegExp(`GROUP, name=billing-, patternType=PREFIXED.*READ.*name=${topic}, patternType=PREFIXED.*DESCRIBE.*READ`, 's'));
  await expect(page.getByRole('row', { name: topic })).toContainText('Describe, Read');
  await checkScreen(page, 'acls');

  await page.getByRole('button', { name: `Delete ACLs of ${principal} on ${topic}` }).click();
  await dialog.getByLabel('Describe').uncheck();
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await expect.poll(async () => (await listed()).match(/operation=\w+/g)).toEqual(['operation=READ', 'operation=DESCRIBE']);

  await page.goto(`${stack().readOnly}/acls`);
  await expect(page.getByRole('button', { name: 'Add ACLs' })).toBeDisabled();
});

test('a user is created and deleted', async ({ page }) => {
  const name = unique('<i>analytics');
  const described = () => cli('configs', ['--describe', '--entity-type', 'users']);
  const dialog = page.getByRole('dialog');

  await page.goto('/users');
  await page.getByRole('button', { name: 'Create user' }).click();
  await dialog.getByLabel('Name').fill(name);
  await dialog.getByLabel('New password').fill('correct horse');
  await expect(dialog.getByRole('button', { name: 'Create' })).toBeDisabled();
  await dialog.getByLabel('Repeat the password').fill('correct horse');
  await checkScreen(page, 'users-create');
  await page.keyboard.press('Enter');
  await expect(page.getByRole('row', { name })).toContainText('SCRAM-SHA-256SCRAM-SHA-512');
  await expect.poll(described).toContain(`user-principal '${name}' are SCRAM`);
  await checkScreen(page, 'users');

  await page.getByRole('button', { name: `Delete ${name}` }).click();
  await dialog.getByRole('textbox').fill(name);
  await page.keyboard.press('Enter');
  await expect.poll(described).not.toContain(name);
});

test('a quota is added, edited and deleted', async ({ page }) => {
  const client = unique('batch-import');
  const described = () => cli('configs', ['--describe', '--entity-type', 'clients', '--entity-name', client]);
  const dialog = page.getByRole('dialog');

  await page.goto('/quotas');
  await page.getByRole('button', { name: 'Add quota' }).click();
  await dialog.getByLabel('Applies to').selectOption('client-id');
  await dialog.getByLabel('Client id', { exact: true }).fill(client);
  await dialog.getByLabel('Produce').fill('1048576');
  await checkScreen(page, 'quotas-add');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await expect(page.getByRole('row', { name: client })).toContainText('1 MiB/s');
  await expect.poll(described).toContain('producer_byte_rate=1048576');
  await checkScreen(page, 'quotas');

  await page.getByRole('button', { name: `Edit the quota of client-id ${client}` }).click();
  await dialog.getByLabel('Produce').fill('');
  await dialog.getByLabel('Request time').fill('12.5');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await expect.poll(described).toMatch(/are request_percentage=12.5\n/);
  await expect(page.getByRole('row', { name: client })).toContainText('12.5%');
  await page.getByRole('button', { name: `Delete the quota of client-id ${client}` }).click();
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await expect.poll(described).toBe('');
});
