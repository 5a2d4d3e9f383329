import { join } from 'node:path';
import { checkScreen, cli, createTopic, expect, produce, stack, startCli, test, unique } from './harness';

test('the overview and the list of groups show at once what has been stuck or failed before', async ({ page }) => {
  const [topic, group, connector] = [unique('invoices'), unique('<i>billing</i>'), unique('<u>archive')];
  await createTopic(topic);
  await produce(topic, ['a', 'b', 'c']);
  await cli('consumer-groups', ['--reset-offsets', '--group', group, '--topic', topic, '--to-offset', '1', '--execute']);
  startCli('console-consumer', ['--topic', topic, '--group', group, '--command-property', 'enable.auto.commit=false']);
  // No record has the eight bytes of a long, so the task fails.
  const config = {
    'connector.class': 'FileStreamSink',
    topics: topic,
    file: join(stack().dir, `${topic}.txt`),
    'value.converter': 'org.apache.kafka.connect.converters.LongConverter',
  };
  const connectorURL = `${stack().connect}/connectors/${encodeURIComponent(connector)}`;
  await fetch(`${connectorURL}/config`, { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(config) });

  // This request takes no sample of the lag, so the console itself does not watch the group.
  const why = async () => (await fetch(`${stack().console}/api/groups/why?group=${encodeURIComponent(group)}`)).json();
  await expect.poll(why, { timeout: 150_000 }).toMatchObject({ stuck: [{ topic }] });
  await page.goto('/');
  await expect(page.getByRole('table', { name: 'Stuck groups' })).toContainText(group, { timeout: 30_000 });
  await expect(page.getByRole('table', { name: 'Failed tasks' }).getByRole('row', { name: connector })).toContainText('1 task failed');
  await checkScreen(page, 'overview-attention');
  await page.goto('/groups');
  await page.getByLabel('Only stuck groups').check();
  await expect(page.getByRole('group', { name: 'Stuck' })).toContainText('1');
  await expect(page.getByRole('table', { name: 'Groups' }).getByRole('row')).toContainText(['Group', group]);
  await checkScreen(page, 'groups-stuck');
  expect((await fetch(connectorURL, { method: 'DELETE' })).ok).toBe(true);
});
