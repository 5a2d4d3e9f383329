// Each request of each screen fails in turn. The page must show that, and claim nothing that depends on the request.
import type { Page, Request } from '@playwright/test';
import { expect, stack, test } from './harness';
import { startConsole, stop } from './processes';
import { openScreen, type Screen, SCREENS, useWorld, type World } from './screens';

const world = useWorld();
const FAILURE = 'This request was made to fail';

/** The GET routes that no page requests. */
const UNUSED = [
  '/api/topics/{topic}/records/{partition}/{offset}', // pages use POST, which takes formats
];

const nameOf = (request: Request) => `${request.method()} ${new URL(request.url()).pathname}`;

/** Follows a page's requests, and fails those with the name in failing. */
async function watch(page: Page) {
  const state = { failing: '', failed: 0, seen: new Set<string>(), open: new Set<Request>(), lastChange: Date.now() };
  const end = (request: Request) => state.open.delete(request) && (state.lastChange = Date.now());
  page.on('requestfinished', end).on('requestfailed', end);
  await page.route('**/api/**', (route) => {
    const name = nameOf(route.request());
    state.seen.add(name);
    state.open.add(route.request());
    if (name !== state.failing) return route.fallback();
    state.failed++;
    return route.fulfill({ status: 503, json: { error_code: 503, message: FAILURE } });
  });
  /** Waits for a pause in the requests, which is longer than the delay with which forms request their previews. */
  const settle = async () => {
    state.lastChange = Date.now();
    await expect.poll(() => state.open.size === 0 && Date.now() - state.lastChange > 450, { intervals: [50] }).toBe(true);
  };
  async function visit(where: World, screen: Screen) {
    await page.goto('about:blank'); // the requests of a page that is left may have no end event
    state.open.clear();
    await openScreen(page, where, screen);
    await expect(page.locator('.shell')).toBeVisible();
    await settle();
    await expect(page.getByRole('group', { name: 'Health' }).getByText('Checking')).toHaveCount(0);
  }
  return { state, settle, visit };
}

/**
 * Returns what the page presents as good, and what it presents as empty or zero. Numbers other than 0 are left
 * out, since they move. goodBeside is the good in a card that also shows the failure.
 */
const readClaims = (page: Page) =>
  page.evaluate((failure) => {
    const textOf = (e: Element) => `${e.closest('.stat')?.ariaLabel ?? ''} ${e.textContent}`.replace(/[1-9][\d.,]*/g, 'N').trim();
    const all = (selector: string) => [...document.querySelectorAll(selector)].filter((e) => e.checkVisibility());
    const good = all('.ok');
    const zeros = all('.stat-value, dd, td').filter((e) => /^(0( B|%|\/s)?|None|Unlimited)$/.test(e.textContent.trim()));
    const titles = all('[title]').map((e) => e.getAttribute('title'));
    return {
      good: good.map(textOf),
      goodBeside: good.filter((e) => e.closest('.card')?.textContent.includes(failure)).map(textOf),
      empty: [...all('.empty > strong'), ...zeros].map(textOf),
      shown: [document.body.innerText, ...titles].join().includes(failure),
    };
  }, FAILURE);

const without = (texts: string[], others: string[]) => [...new Set(texts).difference(new Set(others))];

/** Returns the faults of a screen. */
async function failEachRequest(page: Page, where: World, screen: Screen) {
  const { state, settle, visit } = await watch(page);
  const faults: string[] = [];
  const report = (what: string, texts: string[]) => texts.length > 0 && faults.push(`${state.failing}: ${what}: ${texts.join('; ')}`);
  async function load(shown: Screen, failing: string) {
    state.failing = failing;
    await visit(where, shown);
    return readClaims(page);
  }
  // The requests of the page below a dialog belong to that page's screen.
  if (screen.click) await load({ path: screen.path }, '');
  const below = new Set(state.seen);
  const whole = await load(screen, '');
  expect(state.seen.size).toBeGreaterThan(1);
  // The session has a test of its own.
  for (const name of [...state.seen.difference(below)].filter((seen) => seen !== 'GET /api/session')) {
    const first = await load(screen, name);
    if (!first.shown) report('on the first load', ['the failure is not shown']);
    report('on the first load, it claims', without([...first.good, ...first.empty], [...whole.good, ...whole.empty]));
    report('on the first load, it shows as good beside the failure', first.goodBeside);

    await load(screen, '');
    Object.assign(state, { failing: name, failed: 0 });
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange', { bubbles: true })));
    await settle();
    if (state.failed === 0) continue; // the page does not repeat this request
    const later = await readClaims(page);
    if (!later.shown) report('on a refresh', ['the failure is not shown']);
    // What is good only if the request has succeeded depends on it.
    report('on a refresh, it still shows as good', without(later.good, first.good));
  }
  return faults;
}

for (const [name, screen] of Object.entries(SCREENS)) {
  test(`${name}: a failed request is shown, and nothing that depends on it looks good`, async ({ page }) => {
    expect(await failEachRequest(page, world, screen)).toEqual([]);
  });
}

// A standby would write to the shared cluster, so its report comes from the test.
test('standby: a failed request is shown, and nothing that depends on it looks good', async ({ page }) => {
  const web = await startConsole(['--bootstrap-server', stack().bootstrap, '--standby-url', stack().console]);
  const time = new Date().toISOString();
  const json = { time, completeUpTo: time, appliedPoint: { number: 7, time }, phase: 'following', topics: 3, partitions: 12, problems: [] };
  await page.route('**/api/standby', (route) =>
    route.fulfill({ json: { ...json, backupStore: 's3://logs/', sourceClusterId: 'a', promotedTopics: 0 } }),
  );
  try {
    const requested = page.waitForRequest('**/api/standby');
    expect(await failEachRequest(page, { ...world, url: web.url }, SCREENS.overview!)).toEqual([]);
    await requested;
  } finally {
    await stop(web.child);
  }
});

test('the screens cover each GET route of the OpenAPI document', async ({ page }) => {
  const { state, visit } = await watch(page);
  for (const screen of Object.values(SCREENS)) await visit(world, screen);
  const seen = [...state.seen, 'GET /api/standby'];
  const { paths } = (await (await page.request.get(`${world.url}/openapi.json`)).json()) as { paths: Record<string, object> };
  const uncovered = Object.keys(paths)
    .filter((path) => path.startsWith('/api/') && 'get' in paths[path]!)
    .filter((path) => !seen.some((name) => new RegExp(`^GET ${path.replace(/{\w+}/g, '[^/]+')}$`).test(name)));
  expect(uncovered.toSorted()).toEqual(UNUSED);
});

test('without its session the console shows no page, and later says that it could not be checked', async ({ page }) => {
  const { state } = await watch(page);
  state.failing = 'GET /api/session';
  await page.goto('/brokers');
  await expect(page.getByRole('alert')).toContainText(FAILURE);
  await expect(page.getByRole('navigation')).toHaveCount(0);
  state.failing = '';
  await expect(page.getByRole('heading', { name: 'Brokers' })).toBeVisible();

  state.failing = 'GET /api/session';
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange', { bubbles: true })));
  await expect(page.getByRole('complementary').getByRole('alert')).toContainText('The session could not be checked');
  state.failing = '';
  await expect(page.getByRole('alert')).toHaveCount(0);
});

test('data whose refresh hangs is marked as old, and is no longer green', async ({ page }) => {
  await page.goto('/brokers');
  await expect(page.locator('main .ok').first()).toBeVisible();
  const answered = Promise.withResolvers<void>();
  await page.route('**/api/**', (route) => answered.promise.then(() => route.fallback()));
  await expect(page.getByText('may no longer be true').first()).toBeVisible();
  await expect(page.locator('main .ok')).toHaveCount(0);
  answered.resolve();
  await expect(page.locator('main .ok').first()).toBeVisible();
  await expect(page.getByText('may no longer be true')).toHaveCount(0);
});
