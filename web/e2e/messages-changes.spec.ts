import { testChange } from './changes';
import { cli, createTopic, expect, unique } from './harness';

const endOf = async (topic: string) => Number((await cli('get-offsets', ['--topic', topic])).trim().split(':')[2]);

for (const again of [false, true]) {
  testChange(again ? 'producing a record again' : 'producing a record', async (page) => {
    const topic = unique('produced');
    await createTopic(topic);
    if (again) await cli('console-producer', ['--topic', topic], 'first\n');
    await page.goto(`/topics/${topic}${again ? '?record=0-0' : ''}`);
    await page.getByRole('button', { name: again ? 'Produce again' : 'Produce', exact: true }).click();
    await page.getByRole('textbox', { name: 'Value', exact: true }).fill('once');
    await expect(page.getByRole('button', { name: 'Send', exact: true })).toBeEnabled();
    return {
      submit: 'Send',
      applied: async () => expect(await endOf(topic)).toBe(again ? 2 : 1),
      async interfere() {
        await cli('topics', ['--delete', '--topic', topic]);
        await createTopic(topic);
      },
      async untouched() {
        await expect(page.getByRole('dialog').getByRole('alert')).toContainText('deleted and created again');
        // The page has been read again since, but the form keeps its basis.
        const send = page.getByRole('button', { name: 'Send', exact: true });
        const [second] = await Promise.all([page.waitForResponse('**/records'), send.click()]);
        expect(second.status()).toBe(412);
        expect(await endOf(topic)).toBe(0);
        await page.getByRole('button', { name: 'Load the current state' }).click();
        await expect(page.getByRole('dialog').getByRole('alert')).toHaveCount(0);
        await send.click();
        await expect.poll(() => endOf(topic)).toBe(1);
      },
    };
  });
}
