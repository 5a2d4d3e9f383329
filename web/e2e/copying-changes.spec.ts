import type { Page } from '@playwright/test';
import { testChange } from './changes';
import { cli, createTopic, expect, produce, stack, unique } from './harness';

const WITH_HEADERS = ['parse.key=true', 'parse.headers=true'].flatMap((property) => ['--reader-property', property]);

async function expectEnd(topic: string, offset: number) {
  await expect.poll(() => cli('get-offsets', ['--topic', topic])).toBe(`${topic}:0:${offset}\n`);
}

async function selectFirst(page: Page, topic: string, button: string) {
  await page.goto(`/topics/${topic}`);
  await page.getByLabel('Select offset 0 of partition 0').check();
  await page.getByRole('button', { name: button }).click();
}

testChange('copy records', async (page) => {
  const [from, to] = [unique('from'), unique('to')];
  await createTopic(from);
  await createTopic(to);
  await produce(from, ['first']);
  await selectFirst(page, from, 'Copy to a topic');
  await page.getByRole('dialog').getByLabel('To topic').fill(to);
  await expect(page.getByRole('button', { name: 'Copy 1 record' })).toBeEnabled();
  return {
    submit: 'Copy 1 record',
    applied: () => expectEnd(to, 1),
    async interfere() {
      await cli('topics', ['--delete', '--topic', to]);
      await createTopic(to);
    },
    untouched: () => expectEnd(to, 0),
  };
});

testChange('return dead letters', async (page) => {
  const [origin, dead] = [unique('origin'), unique('dead')];
  await createTopic(origin);
  await createTopic(dead);
  await produce(dead, [`dead-letter-topic:${origin},dead-letter-partition:0\tk\tv`], WITH_HEADERS);
  await selectFirst(page, dead, 'Send dead letters back');
  await expect(page.getByRole('button', { name: 'Send 1 letter' })).toBeEnabled();
  const returnedOnce = () => expectEnd(origin, 2); // the letter, and the marker of its transaction
  return {
    submit: 'Send 1 letter',
    applied: returnedOnce,
    async interfere() {
      const body = JSON.stringify({ records: [{ partition: 0, offset: 0 }] });
      const headers = { 'Content-Type': 'application/json' };
      expect((await fetch(`${stack().console}/api/topics/${dead}/return`, { method: 'POST', headers, body })).ok).toBe(true);
    },
    untouched: returnedOnce,
  };
});
