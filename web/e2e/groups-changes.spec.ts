import type { Page } from '@playwright/test';
import { testChange } from './changes';
import {
  commit,
  committed,
  createGroup,
  createHangingTopic,
  createLargeTopic,
  describeTopic,
  endMoves,
  move,
  openTransaction,
  runningMoves,
  send,
} from './groups-setup';
import { cli, expect, test, unique } from './harness';
import { stop } from './processes';

async function openGroupDialog(page: Page, button: string) {
  const { topic, group } = await createGroup();
  await page.goto(`/groups/${group}`);
  await page.getByRole('button', { name: button }).click();
  return {
    topic,
    group,
    interfere: () => commit(group, topic, 35),
    untouched: async () => expect(await committed(group, topic)).toBe('35'),
    refreshes: true,
  };
}

testChange('resetting offsets', async (page) => {
  const { topic, group, ...second } = await openGroupDialog(page, 'Reset offsets');
  await page.getByLabel('Reset to').selectOption('shift');
  await page.getByLabel('Records', { exact: true }).fill('-10');
  await expect(page.getByRole('dialog')).toContainText('reads 10 records again');
  return { ...second, submit: 'Apply', applied: async () => expect(await committed(group, topic)).toBe('20') };
});

testChange('deleting offsets', async (page) => {
  const { topic, group, ...second } = await openGroupDialog(page, 'Delete offsets');
  const offsets = async () => (await send('GET', `/api/groups/describe?group=${group}`)).text();
  return { ...second, submit: 'Delete', applied: async () => expect(await offsets()).not.toContain(topic) };
});

testChange('deleting a group', async (page) => {
  const { group, ...second } = await openGroupDialog(page, 'Delete group');
  await page.getByLabel('to confirm').fill(group);
  return { ...second, submit: 'Delete', applied: async () => expect(await cli('consumer-groups', ['--list'])).not.toContain(group) };
});

testChange('aborting a transaction', async (page) => {
  const [topic, id] = [unique('ledger'), unique('transfer')];
  const described = () => cli('transactions', ['describe', '--transactional-id', id]);
  await cli('topics', ['--create', '--topic', topic, '--partitions', '1']);
  const producer = openTransaction(topic, id);
  await page.goto(`/transactions/${id}`);
  await page.getByRole('button', { name: 'Abort transaction' }).click();
  return {
    submit: 'Abort',
    refreshes: true,
    applied: async () => expect(await described()).not.toContain('Ongoing'),
    async interfere() {
      await stop(producer);
      await cli('transactions', ['forceTerminateTransaction', '--transactionalId', id]);
      openTransaction(topic, id);
      await expect.poll(described).toContain('Ongoing');
    },
    untouched: async () => expect(await described()).toContain('Ongoing'),
  };
});

testChange('aborting a hanging transaction', async (page) => {
  const topic = await createHangingTopic();
  const oneMarker = () => expect.poll(() => cli('get-offsets', ['--topic', topic])).toContain(`${topic}:0:2`);
  await page.goto(`/transactions?view=hanging&topic=${topic}&minutes=0`);
  await page.getByRole('button', { name: 'Abort' }).click();
  return {
    submit: 'Abort',
    applied: oneMarker,
    interfere: () => cli('transactions', ['abort', '--topic', topic, '--partition', '0', '--start-offset', '0']),
    untouched: oneMarker,
  };
});

test.describe('reassignments', () => {
  test.afterEach(endMoves);

  const isMoving = async (topic: string) => expect(await runningMoves()).toContain(topic);
  const throttle = (page: Page) => page.getByRole('group', { name: 'Throttle' });

  async function startSlowMove() {
    const topic = await createLargeTopic('1');
    await move(topic, [1], [2], 2000);
    return topic;
  }

  testChange('starting', async (page) => {
    const topic = await createLargeTopic('1');
    await page.goto(`/reassignments?topic=${topic}`);
    await page.getByLabel(`New replicas of ${topic}-0`).fill('2');
    await page.getByLabel('Throttle in').fill('0.01');
    return {
      submit: 'Start',
      refreshes: true,
      applied: () => isMoving(topic),
      interfere: startSlowMove,
      async untouched() {
        expect(await runningMoves()).not.toContain(topic);
        await page.getByRole('button', { name: 'Load the current state' }).click();
        await expect(page.getByLabel('Throttle in')).toHaveValue('0.00198');
      },
    };
  });

  testChange('cancelling one', async (page) => {
    const topic = await startSlowMove();
    await page.goto('/reassignments');
    await page.getByRole('button', { name: `Cancel ${topic}-0` }).click();
    return {
      submit: 'Stop moving',
      refreshes: true,
      applied: async () => expect(await runningMoves()).not.toContain(topic),
      async interfere() {
        await endMoves();
        await move(topic, [1], [3], 2000);
      },
      untouched: () => isMoving(topic),
    };
  });

  testChange('cancelling all', async (page) => {
    const topic = await startSlowMove();
    let later = '';
    await page.goto('/reassignments');
    await page.getByRole('button', { name: 'Cancel all' }).click();
    return {
      submit: 'Stop moving',
      refreshes: true,
      applied: async () => expect(await runningMoves()).not.toContain(topic),
      interfere: async () => (later = await startSlowMove()),
      untouched: () => isMoving(later),
    };
  });

  testChange('removing the throttle', async (page) => {
    const topic = unique('small');
    await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '1']);
    await move(topic, [1], [2], 1 << 20);
    await page.goto('/reassignments');
    await page.getByRole('button', { name: 'Remove throttle' }).click();
    return {
      submit: 'Remove',
      refreshes: true,
      applied: () => expect(throttle(page)).toContainText('None'),
      interfere: () => move(topic, [2], [1], 2 << 20),
      untouched: async () => expect(await describeTopic(topic)).toContain('throttled'),
    };
  });

  async function createUnpreferred() {
    const topic = unique('reordered');
    await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '1:2']);
    await move(topic, [1, 2], [2, 1], 0);
    await expect.poll(() => describeTopic(topic)).toMatch(/Leader: 1\s+Replicas: 2,1/);
    return topic;
  }

  testChange('electing', async (page) => {
    const topic = await createUnpreferred();
    let later = '';
    await page.goto('/reassignments');
    await page.getByRole('button', { name: 'Elect preferred leaders' }).click();
    return {
      submit: 'Elect',
      refreshes: true,
      applied: () => expect.poll(() => describeTopic(topic)).toMatch(/Leader: 2\s/),
      interfere: async () => (later = await createUnpreferred()),
      untouched: async () => expect(await describeTopic(later)).toMatch(/Leader: 1\s/),
    };
  });
});
