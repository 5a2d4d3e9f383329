import { addVersion, recordWith, registry as callRegistry } from './admin';
import { checkScreen, expect, stack, test, unique } from './harness';

const order = (...fields: object[]) =>
  JSON.stringify(
    { type: 'record', name: 'Order', doc: '<script>alert(1)</script>', fields: [{ name: 'id', type: 'long' }, ...fields] },
    null,
    2,
  );

test('a schema is checked, registered, compared and deleted', async ({ page }) => {
  const subject = `${unique('shop/orders')}-value`;
  const registry = async (path: string) => (await fetch(stack().registry + path.replace('SUBJECT', encodeURIComponent(subject)))).json();
  const dialog = page.getByRole('dialog');

  await page.goto('/schemas');
  await page.getByRole('button', { name: 'Register schema' }).click();
  await dialog.getByLabel('Subject').fill(`${subject} `);
  await dialog.getByLabel('Schema', { exact: true }).fill(order({ name: 'note', type: 'string' }));
  await dialog.getByRole('button', { name: 'Register' }).click();
  await expect(page.getByRole('group', { name: 'Definition' })).toContainText('<script>alert(1)</script>');

  await page.getByRole('button', { name: 'New version' }).click();
  await dialog.getByLabel('Schema', { exact: true }).fill(order({ name: 'price', type: 'double' }));
  await dialog.getByRole('button', { name: 'Check compatibility' }).click();
  await expect(dialog.getByRole('alert')).toContainText(/not compatible.*price/);
  await checkScreen(page, 'schema-check');
  await dialog.getByLabel('Schema', { exact: true }).fill(order({ name: 'price', type: 'double', default: 0 }));
  await expect(dialog.getByRole('alert')).toHaveCount(0);
  await dialog.getByRole('button', { name: 'Check compatibility' }).click();
  await expect(dialog).toContainText('The schema is compatible');
  expect(await registry('/subjects/SUBJECT/versions')).toEqual([1]);
  await dialog.getByRole('button', { name: 'Register' }).click();
  await expect(page.getByRole('group', { name: 'Definition' })).toContainText('price');
  expect(await registry('/subjects/SUBJECT/versions')).toEqual([1, 2]);

  await page.getByRole('button', { name: 'Change compatibility' }).click();
  await dialog.getByLabel('Level').selectOption('FULL');
  await dialog.getByRole('button', { name: 'Save' }).click();
  await expect(dialog).toHaveCount(0);
  expect(await registry('/config/SUBJECT')).toMatchObject({ compatibilityLevel: 'FULL' });
  await checkScreen(page, 'schema');

  await page.getByRole('link', { name: 'Compare versions' }).click();
  await expect(page.getByRole('deletion').first()).toContainText('"note"');
  await expect(page.getByRole('insertion').first()).toContainText('"price"');
  await checkScreen(page, 'schema-diff');

  await page.goto(`${stack().readOnly}/schemas?q=${subject}`);
  await expect(page.getByRole('row', { name: subject }).getByRole('cell')).toContainText([subject, 'Avro', 'FULL', '2']);
  await expect(page.getByRole('button', { name: 'Register schema' })).toBeDisabled();
  await checkScreen(page, 'schemas');

  await page.goto(`/schemas/${encodeURIComponent(subject)}?version=1`);
  await expect(page.getByRole('group', { name: 'Definition' })).toContainText('note');
  await page.getByRole('button', { name: 'Delete subject' }).click();
  await dialog.getByRole('textbox').fill(subject);
  await dialog.getByRole('button', { name: 'Delete' }).click();
  await expect(page).toHaveURL('/schemas');
  expect(await registry('/subjects')).not.toContain(subject);
});

test('a comparison opens at its first change, and steps to the next', async ({ page }) => {
  const subject = unique('wide');
  const fields = (prefix: string) => Array.from({ length: 40 }, (_, i) => ({ name: `${prefix}${i}`, type: 'int' }));
  const added = (name: string) => ({ name, type: 'int', default: 0 });
  for (const schema of [order(...fields('a'), ...fields('b')), order(...fields('a'), added('middle'), ...fields('b'), added('last'))]) {
    const headers = { 'Content-Type': 'application/json' };
    await fetch(`${stack().registry}/subjects/${subject}/versions`, { method: 'POST', headers, body: JSON.stringify({ schema }) });
  }
  const line = (name: string) => page.getByRole('insertion').filter({ hasText: name });
  await page.goto(`/schemas/${subject}/diff`);
  await expect(line('middle')).toBeInViewport();
  await checkScreen(page, 'schema-diff-long');
  await page.getByRole('button', { name: 'Previous change' }).click();
  await expect(line('last')).toBeInViewport();
});

test('settings, metadata and rules are shown, and outlast a return to the default level', async ({ page, request }) => {
  const subject = unique('customers');
  const encrypt = {
    name: 'protect',
    kind: 'TRANSFORM',
    mode: 'WRITEREAD',
    type: 'ENCRYPT',
    tags: ['PII'],
    params: { 'encrypt.kek.name': 'main' },
  };
  const positive = {
    name: 'positive',
    doc: 'Ids start at 1.',
    kind: 'CONDITION',
    mode: 'WRITE',
    type: 'CEL',
    expr: 'message.id > 0',
    onFailure: 'DLQ',
  };
  const config = { compatibility: 'FULL', normalize: true, overrideRuleSet: { domainRules: [encrypt] } };
  const metadata = { properties: { owner: 'billing', pager: 's3cret' }, sensitive: ['pager'], tags: { 'Order.id': ['PII'] } };
  await expect(await request.put(`${stack().registry}/config/${subject}`, { data: config })).toBeOK();
  const data = { schema: order(), metadata, ruleSet: { domainRules: [positive] } };
  await expect(await request.post(`${stack().registry}/subjects/${subject}/versions`, { data })).toBeOK();

  await page.goto(`/schemas/${subject}`);
  await page.getByRole('button', { name: 'Change compatibility' }).click();
  await page.getByLabel('Level').selectOption('');
  await page.getByRole('button', { name: 'Save' }).click();
  await expect(page.getByRole('main')).toContainText('CompatibilityBACKWARD');
  const table = (name: string) => page.getByRole('table', { name });
  await expect(table('Metadata of version 1')).toContainText(/ownerbilling.*pagerSensitive.*Order.idPII/);
  await expect(table('Rules of version 1')).toContainText(/message.id > 0.*ENCRYPT/);
  await expect(table('Override rules of new versions')).toContainText('encrypt.kek.name');
  await expect(table('Settings')).toContainText('normalizetrueThis subject');
  for (const width of [960, 1360]) {
    await page.setViewportSize({ width, height: 800 });
    await checkScreen(page, `schema-rules-${width}`);
  }
});

test('the text of an earlier version adds nothing, and a deleted subject has no buttons', async ({ page }) => {
  const subject = unique('repeated');
  await addVersion(subject, 'a');
  await addVersion(subject, 'a', 'b');
  await page.goto(`/schemas/${subject}`);
  await page.getByRole('button', { name: 'New version' }).click();
  await page.getByRole('dialog').getByLabel('Schema', { exact: true }).fill(recordWith('a'));
  await page.getByRole('button', { name: 'Register', exact: true }).click();
  await expect(page.getByText('This is version 1; nothing was added.')).toBeVisible();
  await callRegistry('DELETE', `/subjects/${subject}`);
  await expect(page.getByRole('main').getByRole('button')).toHaveText(['Try again']);
});
