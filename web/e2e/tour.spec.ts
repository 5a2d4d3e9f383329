// The one pass through the main screens that runs in the gate. The other specs cover each screen in depth.
import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';

const MARKUP = '<img src=x onerror=alert(1)>';
const PAYMENT = {
  type: 'record',
  name: 'Payment',
  fields: [
    { name: 'payer', type: 'string' },
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 10, scale: 2 } },
  ],
};

test('a record with a schema is produced, found by a field and copied', async ({ page, request }) => {
  const [topic, copies] = [unique('payments'), unique('refunds')];
  await Promise.all([createTopic(topic), createTopic(copies)]);
  const schema = JSON.stringify(PAYMENT);
  await expect(await request.post(`${stack().registry}/subjects/${topic}-value/versions`, { data: { schema } })).toBeOK();
  await produce(topic, ['{"payer":"plain JSON","amount":19.99}']);
  const dialog = page.getByRole('dialog');
  const rows = page.getByRole('table', { name: 'Records' }).locator('tbody tr[aria-rowindex]');

  await page.goto(`/topics?q=${topic}`);
  await page.getByRole('link', { name: topic }).click();
  await page.getByRole('button', { name: 'Produce' }).click();
  await dialog.getByRole('button', { name: 'Insert an example value' }).click();
  await expect(dialog.getByLabel('Value', { exact: true })).toHaveValue(/"amount"/);
  await dialog.getByLabel('Value', { exact: true }).fill(JSON.stringify({ payer: MARKUP, amount: 159.78 }));
  await checkScreen(page, 'tour-produce');
  await dialog.getByRole('button', { name: 'Send', exact: true }).click();
  await expect(rows).toHaveCount(2);

  await page.getByRole('textbox', { name: 'Expression' }).fill('value.amount > 100');
  await page.keyboard.press('Enter');
  await expect(rows).toHaveCount(1);
  await expect(rows).toContainText(`{"payer":"${MARKUP}","amount":159.78}`);
  await page.getByLabel('Select offset 1 of partition 0').check();
  await checkScreen(page, 'tour-messages');

  await page.getByRole('button', { name: 'Copy to a topic' }).click();
  await dialog.getByLabel('To topic').fill(copies);
  await dialog.getByRole('button', { name: 'Copy 1 record' }).click();
  await dialog.getByRole('link', { name: `${copies}, partition 0, offset 0` }).click();
  await expect(dialog).toContainText('159.78');
  await checkScreen(page, 'tour-record');
});

test('each page of the navigation shows the cluster', async ({ page }) => {
  const [topic, group] = [unique('orders'), unique(MARKUP)];
  await createTopic(topic);
  await cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-earliest', '--execute']);
  const pages = {
    Overview: '3 of 3',
    Brokers: 'rack-2',
    Topics: topic,
    'Consumer groups': group,
    Schemas: 'Register schema',
    Connectors: 'New connector',
    ACLs: 'ACL',
  };
  await page.goto(`/topics?q=${topic}`);
  for (const [name, text] of Object.entries(pages)) {
    await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name }).click();
    await expect(page.getByRole('heading', { level: 1 })).toHaveText(name);
    await expect(page.getByRole('main')).toContainText(text);
    await checkScreen(page, `tour-${name}`);
    await expect(page.getByRole('alert')).toHaveCount(0);
  }
});
