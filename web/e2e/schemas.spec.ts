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
  await dialog.getByLabel('Subject').fill(subject);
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
