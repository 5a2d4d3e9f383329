import type { APIRequestContext, Page } from '@playwright/test';
import { checkScreen, cli, createTopic, expect, produce, stack, test, unique } from './harness';

const MARKUP = '<img src=x onerror=alert(1)>';
const BANK = `syntax = "proto3"; package bank;
message Deposited { string account = 1; int64 cents = 2; }
message Withdrawn { string account = 1; int64 cents = 2; }`;

const rows = (page: Page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr[aria-rowindex]');
const field = (page: Page, label: string) => page.getByRole('dialog').getByLabel(label, { exact: true });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const hex = (text: string) => ({ format: 'hex', text });
const prefix = (id: number) => id.toString(16).padStart(10, '0');

async function register(request: APIRequestContext, subject: string, schemaType: string, schema: string) {
  const response = await request.post(`${stack().registry}/subjects/${subject}/versions`, { data: { schemaType, schema } });
  await expect(response).toBeOK();
  return ((await response.json()) as { id: number }).id;
}

async function write(request: APIRequestContext, topic: string, data: object) {
  await expect(await request.post(`/api/topics/${topic}/records`, { data: { ...data, allow: ['keyEncoding', 'valueEncoding'] } })).toBeOK();
}

/** Returns a record whose key and value are in hex. */
async function stored(request: APIRequestContext, topic: string, offset: number) {
  const response = await request.get(`/api/topics/${topic}/records/0/${offset}?keyFormat=hex&valueFormat=hex`);
  await expect(response).toBeOK();
  type Part = { format: string; text: string };
  const { key, value, headers } = (await response.json()) as { key: Part; value: Part; headers: { value: Part }[] };
  return { key, value, headers };
}

async function produceAgain(page: Page, topic: string, offset: number, query = '') {
  await page.goto(`/topics/${topic}?record=0-${offset}${query}`);
  await button(page, 'Produce again').click();
}

async function send(page: Page, name = 'Send') {
  await button(page, name).click();
  await expect(page.getByRole('dialog')).toHaveCount(0);
}

test('a Protobuf record that is produced again keeps its bytes, and an edit its schema and message', async ({ page, request }) => {
  const topic = unique('accounts');
  await createTopic(topic);
  const id = await register(request, `${topic}-value`, 'PROTOBUF', BANK);
  await register(request, `${topic}-value`, 'PROTOBUF', `${BANK} message Closed {}`);
  const withdrawn = `${prefix(id)}02020a016110057801`; // field 15 is not in the schema
  await write(request, topic, { value: hex(withdrawn) });

  await produceAgain(page, topic, 0);
  await send(page);
  expect((await stored(request, topic, 1)).value.text).toBe(withdrawn);

  await page.goto(`/topics/${topic}?record=0-0`);
  await expect(page.getByRole('dialog')).toContainText('bank.Withdrawn');
  await checkScreen(page, 'formats-record');
  await button(page, 'Produce again').click();
  await expect(page.getByRole('dialog')).toContainText('An edit drops them');
  await field(page, 'Value').fill('{"cents":6}');
  await checkScreen(page, 'formats-again');
  await send(page, 'Send anyway');
  expect((await stored(request, topic, 2)).value.text).toBe(`${prefix(id)}02021006`);

  await produceAgain(page, topic, 2);
  await field(page, 'Value message').selectOption('bank.Deposited');
  await send(page);
  expect((await stored(request, topic, 3)).value.text).toBe(`${prefix(id)}001006`);

  await write(request, topic, { value: hex('1005'), headers: [{ name: '__value_schema_id', value: hex(`${prefix(id)}0202`) }] });
  await produceAgain(page, topic, 4);
  await field(page, 'Value').fill('{"cents":7}');
  await send(page);
  expect(await stored(request, topic, 5)).toMatchObject({ value: { text: '1007' }, headers: [{ value: { text: `${prefix(id)}0202` } }] });
  await produceAgain(page, topic, 4);
  await button(page, 'Remove header 1').click();
  await expect(page.getByRole('dialog')).toContainText('named only in the header');
});

test('the parts that are not edited keep their bytes', async ({ page, request }) => {
  const topic = unique('exact');
  await createTopic(topic);
  const text = (content: string) => ({ format: 'text', text: content });
  const headers = [
    { rawName: btoa('a\xff'), value: hex('00ff') },
    { name: 'twice', value: { format: 'null' } },
    { name: 'twice', value: text('') },
    { name: '', value: text('a\rb\nc') },
    { name: 'line\nend', value: text('\ufeff x ') },
  ];
  await write(request, topic, { key: hex('61ff0d'), value: text('one\r\ntwo\r\n'), headers });
  const first = await stored(request, topic, 0);

  await produceAgain(page, topic, 0, '&keyFormat=text');
  await field(page, 'Key').press('x');
  await expect(button(page, 'Send anyway')).toBeVisible();
  await field(page, 'Key').press('Backspace');
  await send(page);
  expect(await stored(request, topic, 1)).toEqual(first);

  await produceAgain(page, topic, 0);
  await field(page, 'Value').fill('one\n2\n');
  await checkScreen(page, 'formats-headers');
  await send(page);
  const edited = await stored(request, topic, 2);
  expect({ ...edited, value: edited.value.text }).toEqual({ ...first, value: Buffer.from('one\r\n2\r\n').toString('hex') });

  await write(request, topic, { key: text('') });
  await produceAgain(page, topic, 3);
  await send(page);
  expect(await stored(request, topic, 4)).toMatchObject({ key: { format: 'hex', text: '' }, value: { format: 'null' } });
});

test('producing starts with the subjects of the topic, offers an example, and warns about plain text', async ({ page, request }) => {
  const topic = unique('payments');
  await createTopic(topic);
  const amount = { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 10, scale: 2 } };
  const day = { name: 'day', type: { type: 'int', logicalType: 'date' } };
  await register(request, `${topic}-value`, 'AVRO', JSON.stringify({ type: 'record', name: 'Payment', fields: [amount, day] }));
  await register(request, `${topic}-key`, 'AVRO', '"string"');
  await page.goto(`/topics/${topic}`);
  await button(page, 'Produce').click();
  await expect(field(page, 'Key format')).toHaveValue('registry');
  await expect(field(page, 'Value format')).toHaveValue('registry');
  await button(page, 'Insert an example value').click();
  await checkScreen(page, 'formats-example');
  await send(page);
  await expect(rows(page)).toHaveText([/null\{"amount":[\d.]+,"day":"\d{4}-\d\d-\d\d"\}Avro/]);

  await button(page, 'Produce').click();
  await field(page, 'Key').fill('"k"');
  await field(page, 'Value').fill('{"amount":19.99,"day":"2026-12-30"}');
  await field(page, 'Value format').selectOption('JSON');
  await expect(page.getByRole('dialog')).toContainText(`The topic has the subject ${topic}-value`);
  await expect(button(page, 'Send anyway')).toBeVisible();
  await checkScreen(page, 'formats-unframed');
  await field(page, 'Value format').selectOption('Schema registry');
  await send(page);
  await page.goto(`/topics/${topic}?value=19.99`);
  await expect(rows(page)).toHaveText([/"k"\{"amount":19.99,"day":"2026-12-30"\}Avro/]);
});

test('uploaded definitions decode, search and produce, and stay with their topic', async ({ page, request }) => {
  const [topic, other] = [unique('plain-protobuf'), unique('other')];
  for (const name of [topic, other]) {
    await createTopic(name);
    await write(request, name, { value: hex('0a020807') });
  }
  async function upload(name: string, text: string) {
    const [chooser] = await Promise.all([page.waitForEvent('filechooser'), button(page, 'Add files').click()]);
    await chooser.setFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(text) });
  }
  async function openDefinitions() {
    await button(page, 'More options').click();
    await page.getByRole('button', { name: 'Protobuf definitions' }).click();
  }
  const alert = page.getByRole('dialog').getByRole('alert');
  await page.goto(`/topics/${topic}`);
  await openDefinitions();
  await upload('large.proto', ' '.repeat(2 << 20));
  await expect(alert).toContainText('The limit is 1');
  await upload(
    `${MARKUP}.proto`,
    'syntax = "proto3";\nimport "common/money.proto";\nmessage Order { common.Money total = 1; string note = 2; }',
  );
  await expect(alert).toContainText(`"${MARKUP}.proto": line 2: the import "common/money.proto"`);
  await expect(button(page, 'Apply')).toBeDisabled();
  await checkScreen(page, 'formats-definitions-error');
  await upload('money.proto', 'syntax = "proto3"; package common; message Money { int32 cents = 1; }');
  await field(page, 'Value message').selectOption('Order');
  await checkScreen(page, 'formats-definitions');
  await button(page, 'Apply').click();
  await expect(rows(page)).toHaveText([/\{"total":\{"cents":7\},"note":""\}Protobuf/]);

  await button(page, 'Produce').click();
  await expect(field(page, 'Value message')).toHaveValue('Order');
  await field(page, 'Value').fill(JSON.stringify({ note: MARKUP }));
  await send(page);
  await page.goto(`/topics/${topic}?value=${encodeURIComponent('"note":"<img')}`);
  await expect(rows(page)).toHaveCount(1);
  await rows(page).click();
  await expect(page.getByRole('dialog').getByText(MARKUP)).toBeVisible();
  await expect(page.locator('main img, dialog img')).toHaveCount(0);

  await page.goto(`/topics/${other}`);
  await expect(rows(page)).toHaveText([/0a020807Hex/]);
  await page.goto(`/topics/${topic}`);
  await openDefinitions();
  await button(page, 'Remove all').click();
  await button(page, 'Apply').click();
  await expect(rows(page).last()).toContainText('0a020807Hex');
});

test('MessagePack and committed offsets are decoded', async ({ page, request }) => {
  const topic = unique('packed');
  await createTopic(topic);
  await write(request, topic, { value: hex('81a16ecd012c') });
  await produce(topic, ['text']);
  await page.goto(`/topics/${topic}?value=300`);
  await expect(rows(page)).toHaveText([/\{"n":300\}MessagePack/]);

  await cli('consumer-groups', ['--group', topic, '--reset-offsets', '--topic', topic, '--to-latest', '--execute']);
  await page.goto(`/topics/__consumer_offsets?key=${topic}&value=commitTimestamp`);
  await rows(page).first().click();
  await expect(page.getByRole('dialog').getByRole('group', { name: 'Value', exact: true })).toContainText('"offset": 2');
  await checkScreen(page, 'formats-internal');
});

test('an edited key chooses the partition, and two clicks in a row send one record', async ({ page, request }) => {
  const topic = unique('again');
  await createTopic(topic);
  await write(request, topic, { partition: 0, key: { format: 'text', text: 'a' }, value: { format: 'text', text: 'v' } });
  await produceAgain(page, topic, 0);
  await expect(field(page, 'Partition')).toHaveValue('0');
  await field(page, 'Key').fill('b');
  await expect(field(page, 'Partition')).toHaveValue('');

  const sent: unknown[] = [];
  page.on('request', (r) => {
    if (r.url().endsWith('/records')) sent.push(r.postDataJSON());
  });
  await expect(button(page, 'Send')).toBeEnabled();
  // Both clicks come before the page can disable the button.
  await button(page, 'Send').evaluate((element: HTMLElement) => {
    element.click();
    element.click();
  });
  await expect(page.getByRole('dialog')).toHaveCount(0);
  expect(sent).toMatchObject([{ partition: null }]);
});
