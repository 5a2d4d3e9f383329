import { setTimeout as sleep } from 'node:timers/promises';
import type { Page } from '@playwright/test';
import { electAfterCrash } from './apache';
import { checkScreen, cli, createTopic, expect, produce, stack, startCli, test, unique } from './harness';
import { run, serve, startConsole, stop } from './processes';

const progress = (page: Page) => page.getByTestId('scan-progress');
const markers = (page: Page) => page.locator('tr.marker');
const numbers = (first: number, end: number) => Array.from({ length: end - first }, (_, i) => String(first + i));

async function openTail(page: Page, topic: string, console = '') {
  await page.goto(`${console}/topics/${topic}?from=live`);
  await expect(page.getByText('Waiting for records')).toBeVisible();
}

/** Scrolls through the list, and returns the value of each record and the text of each marker, from the top. */
function readList(page: Page) {
  return page.locator('.messages').evaluate(async (list) => {
    const texts: string[] = [];
    for (let top = 0; top < list.scrollHeight; top += list.clientHeight) {
      list.scrollTop = top;
      await new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)));
      for (const row of list.querySelectorAll('tbody tr[aria-rowindex]'))
        texts[Number(row.ariaRowIndex) - 2] = [...row.querySelectorAll('td:not([class])')].at(-1)!.textContent;
    }
    return texts;
  });
}

async function expectEachOnce(page: Page, count: number) {
  await expect(progress(page).locator('b')).toHaveText(`${count.toLocaleString('en')} records`);
  await expect(progress(page)).toContainText('Live');
  expect((await readList(page)).toSorted()).toEqual(numbers(0, count).toSorted());
}

test('a tail shows a burst whole, and what is written while it is paused', async ({ page }) => {
  const topic = unique('burst');
  await createTopic(topic);
  await openTail(page, topic);
  await produce(topic, numbers(0, 100));
  await expectEachOnce(page, 100);
  await page.getByRole('button', { name: 'Pause' }).click();
  await produce(topic, numbers(100, 120));
  await page.getByRole('button', { name: 'Resume' }).click();
  await expectEachOnce(page, 120);
});

test('a tail shows each record once through a broker’s restart, at 50 records a second', async ({ page }) => {
  const topic = unique('restart');
  // With one replica, the partition has no leader until its broker is back. barnabas dev restarts the broker.
  await cli('topics', ['--create', '--topic', topic, '--replica-assignment', '1,2,3']);
  await openTail(page, topic);
  const producer = startCli('console-producer', [
    ...['--topic', topic, '--reader-property', 'parse.key=true'],
    ...['--command-property', 'retries=1000', '--command-property', 'linger.ms=0'],
  ]);
  for (const n of numbers(0, 750)) {
    producer.stdin.write(`${n}\t${n}\n`);
    if (n === '150') process.kill(stack().pids[1]!, 'SIGKILL');
    await sleep(20);
  }
  producer.stdin.end();
  await expectEachOnce(page, 750);
  await electAfterCrash(stack().bootstrap);
});

test('a tail shows each record once through a broken connection', async ({ page }) => {
  const topic = unique('broken');
  await createTopic(topic);
  const args = ['--bootstrap-server', stack().bootstrap];
  const first = await startConsole(args);
  let { child } = first;
  try {
    await openTail(page, topic, first.url);
    for (const [round, signal] of (['SIGKILL', 'SIGTERM'] as const).entries()) {
      await produce(topic, numbers(200 * round, 200 * round + 100));
      child.kill(signal);
      await stop(child);
      await expect(progress(page)).toContainText('Reconnecting');
      await produce(topic, numbers(200 * round + 100, 200 * round + 200));
      ({ child } = await serve(['console', ...args, '--listen', new URL(first.url).host], /is ready at/));
      await expectEachOnce(page, 200 * round + 200);
    }
  } finally {
    await stop(child);
  }
});

test('above its rate, a tail has a marker with the count at each gap', async ({ page }) => {
  const topic = unique('flood');
  await page.setViewportSize({ width: 1280, height: 2000 });
  await createTopic(topic);
  await openTail(page, topic);
  for (const [first, end] of [
    [0, 30_000],
    [30_000, 40_000],
  ] as const) {
    await produce(topic, numbers(first, end));
    await expect(progress(page)).toContainText(`${end.toLocaleString('en')} matches`);
  }
  const list = await readList(page);
  let next = 39_999;
  for (const text of list) {
    const count = /^([\d,]+) records? left out here/.exec(text)?.[1];
    if (count === undefined) expect(text).toBe(String(next));
    next -= Number(count?.replaceAll(',', '') ?? 1);
  }
  expect(next).toBe(-1);
  expect(list.some((text) => text.includes('faster than'))).toBe(true);
  await expect(markers(page).last()).toContainText('the list keeps the newest 2,000');
  await checkScreen(page, 'messages-gap');
});

test('a tail has a marker where records were deleted before it read them', async ({ page }) => {
  const topic = unique('emptied');
  await createTopic(topic);
  await openTail(page, topic);
  await page.getByRole('button', { name: 'Pause' }).click();
  await produce(topic, numbers(0, 50));
  await run(['topic', 'empty', topic, '--yes', '--bootstrap-server', stack().bootstrap]);
  await produce(topic, numbers(50, 57));
  await page.getByRole('button', { name: 'Resume' }).click();
  await expect(progress(page).locator('b')).toHaveText('7 records');
  const marker = 'Records are missing here: 50 offsets deleted before the live tail could read them.';
  expect(await readList(page)).toEqual([...numbers(50, 57).toReversed(), marker]);

  await page.getByRole('button', { name: 'Produce' }).click();
  await page.setViewportSize({ width: 390, height: 400 });
  await expect(page.getByRole('dialog').locator('footer')).toBeInViewport({ ratio: 0.99 });
});

test('tails in seven tabs take turns with the browser’s connections, and miss nothing', async ({ page, context }) => {
  const topic = unique('tabs');
  await createTopic(topic);
  await openTail(page, topic);
  const others: Page[] = [];
  while (others.length < 6) {
    others.push(await context.newPage());
    await openTail(others.at(-1)!, topic);
  }
  await expect(progress(page)).toContainText('Waiting');
  await produce(topic, numbers(0, 10));
  await expectEachOnce(others.at(-1)!, 10);
  await page.getByText('other tabs are using them').first().click();
  await expectEachOnce(page, 10);
  for (const other of others.slice(1)) await other.goto('about:blank');
  await expectEachOnce(others[0]!, 10);
});
