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
  await dialog.getByLabel('Write the value with this encoding anyway').check(); // the first record has no schema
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
  const [topic, group] = [unique('0-orders'), unique(MARKUP)]; // both sort before the names of other specs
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

test('a window of 960 by 800 pixels shows ten readable records', async ({ page }) => {
  const topic = unique('orders');
  const start = (i: number) => `{"ordertime":"2026-05-04T12:00:00Z","orderid":${7000 + i},"itemid":"Item_${100 + i}","status":"paid"`;
  await createTopic(topic, 3);
  await produce(
    topic,
    Array.from(
      { length: 80 },
      (_, i) => `customer-${i}\t${start(i)},"address":{"city":"City_${i}","state":"State_9","zipcode":${10_000 + i}}}`,
    ),
    ['--reader-property', 'parse.key=true'],
  );
  await page.goto(`/topics/${topic}`);
  await expect(page.getByRole('button', { name: 'Load more' })).toBeVisible();
  // Counts the values of which the first characters are drawn in the window, uncovered and unclipped.
  const readable = (characters: number) =>
    page.locator('tbody td:nth-child(4) code').evaluateAll(
      (values, count) =>
        values.filter((value) => {
          const range = document.createRange();
          range.setStart(value, 0);
          const texts = document.createTreeWalker(value, NodeFilter.SHOW_TEXT);
          for (let left = count; left > 0 && texts.nextNode(); left -= (texts.currentNode as Text).length)
            range.setEnd(texts.currentNode, Math.min(left, (texts.currentNode as Text).length));
          const drawn = (line: DOMRect) => line.width === 0 || value.contains(document.elementFromPoint(line.right - 2, line.bottom - 2));
          return parseFloat(getComputedStyle(value).fontSize) >= 12 && [...range.getClientRects()].every(drawn);
        }).length,
      characters,
    );
  for (const [width, characters] of [
    [960, start(0).length],
    [1360, 140],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    await checkScreen(page, `tour-list-${width}`);
    expect(await readable(characters), `records at ${width} pixels`).toBeGreaterThanOrEqual(10);
    expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(width);
  }
});
