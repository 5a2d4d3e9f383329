import { expect, test, unique } from './harness';

test('a team uses its own schemas and connectors with one login, until it is deleted', async ({ page, browser, secure }) => {
  const team = unique('shop');
  const [topic, foreign, connector] = [`${team}.orders`, `${unique('pay')}.orders`, `${team}-orders`];
  const dialog = page.getByRole('dialog');
  const grant = (user: string, name: string) =>
    secure.cli('acls', ['--add', '--allow-principal', `User:${user}`, '--operation', 'Read', '--operation', 'Write', '--topic', name]);
  await Promise.all([
    secure.cli('configs', ['--alter', '--entity-type', 'users', '--entity-name', team, '--add-config', 'SCRAM-SHA-512=[password=horse]']),
    secure.cli('topics', ['--create', '--topic', topic]),
    grant(team, topic),
    grant('pay', foreign),
  ]);
  await secure.signIn(page, team, 'horse');

  await page.goto(`${secure.url}/schemas`);
  await page.getByRole('button', { name: 'Register schema' }).click();
  await dialog.getByLabel('Subject').fill(`${foreign}-value`);
  await dialog.getByLabel('Schema', { exact: true }).fill('{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}');
  await dialog.getByRole('button', { name: 'Register' }).click();
  await expect(dialog.getByRole('alert')).toContainText(new RegExp(`User:${team}.*${foreign}`));
  await dialog.getByLabel('Subject').fill(`${topic}-value`);
  await dialog.getByRole('button', { name: 'Register' }).click();
  await expect(page.getByRole('group', { name: 'Definition' })).toContainText('Order');

  const record = { value: { format: 'registry', subject: `${topic}-value`, text: '{"id":4711}' } };
  const produced = await page.request.post(`${secure.url}/api/topics/${topic}/records`, { data: record });
  expect(produced.ok(), await produced.text()).toBe(true);
  await page.goto(`${secure.url}/topics/${topic}`);
  await expect(page.getByRole('table', { name: 'Records' })).toContainText('4711');

  await page.goto(`${secure.url}/connectors?view=new`);
  await page.getByRole('link', { name: /^Datagen/ }).click();
  await page.getByRole('button', { name: 'Edit as JSON' }).click();
  const json = page.getByLabel('Configuration as JSON');
  const config = { ...JSON.parse(await json.inputValue()), name: connector, 'kafka.topic': topic, quickstart: 'users', iterations: '1' };
  await json.fill(JSON.stringify({ ...config, 'barnabas.owner': 'pay' }));
  await page.getByRole('button', { name: 'Create connector' }).click();
  await expect(page.getByRole('alert').first()).toContainText('administrator');
  await json.fill(JSON.stringify(config));
  await page.getByRole('button', { name: 'Create connector' }).click();
  await expect(page.getByText('Owner', { exact: true })).toBeVisible();
  await page.goto(`${secure.url}/connectors`);
  await expect(page.getByRole('row', { name: connector }).getByRole('cell', { name: team, exact: true })).toBeVisible();
  // The page's polls report that its user has done nothing.
  await page.waitForRequest((request) => Number(request.headers()['barnabas-idle-ms']) > 2000);

  const admin = await browser.newPage({ ignoreHTTPSErrors: true });
  await secure.signIn(admin);
  await admin.goto(`${secure.url}/users?q=${team}`);
  await admin.getByRole('button', { name: `Delete ${team}` }).click();
  await expect(admin.getByRole('dialog')).toContainText(new RegExp(`stops 1 connector.*${connector}`));
  await admin.getByRole('dialog').getByRole('textbox').fill(team);
  await admin.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await expect(page.getByRole('button', { name: 'Sign in' })).toBeVisible();
  await admin.close();
});
