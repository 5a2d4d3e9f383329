import { readFile } from 'node:fs/promises';
import type { Page } from '@playwright/test';
import { checkScreen, createTopic, expect, produce, stack, test, unique } from './harness';
import { run } from './processes';

const rows = (page: Page) => page.getByRole('table', { name: 'Records' }).locator('tbody tr[aria-rowindex]');
const text = (value: string) => ({ format: 'text', text: value });
const hex = (digits: string) => ({ format: 'hex', text: digits });
const connection = () => ['-b', stack().bootstrap, '--registry', stack().registry];
const consume = (topic: string, args: string[] = []) => run(['consume', topic, '-o', 'json', ...connection(), ...args]);

async function download(page: Page, format?: string) {
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  if (format) await page.getByLabel('File format').selectOption(format);
  const [file] = await Promise.all([page.waitForEvent('download'), page.getByRole('button', { name: 'Save' }).click()]);
  return readFile(await file.path(), 'utf8');
}

test('the JSON download has the lines of consume, which produce writes back', async ({ page, request }) => {
  const [topic, copy] = [unique('awkward'), unique('copy')];
  await Promise.all([createTopic(topic), createTopic(copy)]);
  const schema = JSON.stringify({ type: 'record', name: 'Count', fields: [{ name: 'n', type: 'long' }] });
  await expect(await request.post(`${stack().registry}/subjects/${topic}-value/versions`, { data: { schema } })).toBeOK();
  const repeated = Array.from({ length: 10 }, (_, i) => ({ name: 'hop', value: i === 1 ? hex('ff00') : text(`${i}`) }));
  const records = [
    { key: text('{"id": 1}'), value: text('{"big":12345678901234567890,"price":1.10,"name":"M\\u00fcller"}') },
    { key: text('{"id": 1}'), value: { format: 'null' } },
    { key: hex('ff00'), value: hex('c328ff') },
    { key: text('avro'), value: { format: 'registry', subject: `${topic}-value`, text: '{"n":9007199254740993}' } },
    { key: text(''), value: text(`${'longer than the list shows '.repeat(400)}end`), headers: repeated },
  ];
  for (const data of records)
    await expect(
      await request.post(`/api/topics/${topic}/records`, { data: { ...data, allow: ['keyEncoding', 'valueEncoding'] } }),
    ).toBeOK();

  // The list has the newest record first, and this console may not write.
  await page.goto(`${stack().readOnly}/topics/${topic}`);
  await expect(rows(page)).toHaveCount(records.length);
  const lines = await download(page);
  expect(lines).toBe(await consume(topic));
  expect(lines).toContain('{"n":9007199254740993}');

  await run(['produce', copy, ...connection()], lines);
  const stored = async (name: string) => (await consume(name, ['--key-format', 'hex', '--value-format', 'hex'])).replaceAll(name, '');
  expect(await stored(copy)).toBe(await stored(topic));
});

test('the CSV download has the text that is shown', async ({ page, request }) => {
  const topic = unique('flat');
  await createTopic(topic);
  const data = { key: hex('ff00'), value: text('{"n": 1}'), headers: [{ name: 'source', value: text('web') }] };
  await expect(await request.post(`/api/topics/${topic}/records`, { data: { ...data, allow: ['keyEncoding', 'valueEncoding'] } })).toBeOK();
  const { timestamp } = JSON.parse(await consume(topic)) as { timestamp: number };
  await page.goto(`/topics/${topic}`);
  await expect(rows(page)).toHaveCount(1);
  expect((await download(page, 'CSV')).split('\r\n')).toEqual([
    '\uFEFF"partition","offset","timestamp","key","keyFormat","value","valueFormat","headers","problem"',
    `"0","0","${timestamp}","ff00","hex","{""n"": 1}","json","[{""name"":""source"",""value"":""web"",""format"":""text""}]",""`,
    '',
  ]);
});

test('a download reports records that were not decoded, and fails for one that was deleted', async ({ page, request }) => {
  const topic = unique('deleted');
  await createTopic(topic);
  await produce(topic, ['first', '\0\0\x0f\0\0 an unknown schema']);
  await page.goto(`/topics/${topic}`);
  await expect(rows(page)).toHaveCount(2);
  expect(await download(page)).toBe(await consume(topic));
  await expect(page.getByText('The file has 1 record as text or hex')).toBeVisible();

  await expect(await request.delete(`/api/topics/${topic}/records`)).toBeOK();
  await page.getByRole('button', { name: 'Download', exact: true }).click();
  await page.getByRole('button', { name: 'Save' }).click();
  await expect(page.getByRole('alert')).toContainText('Nothing was downloaded, because partition 0 has no record at offset 0.');
  await checkScreen(page, 'download-refused');
});
