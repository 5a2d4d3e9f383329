import { defineConfig } from '@playwright/test';
import { NEED_BARNABAS } from './e2e/apache';

function projects() {
  if (process.env.SITE) return [{ name: 'site', testMatch: 'site.spec.ts' }];
  if (process.env.LONG) return [{ name: 'scale', testMatch: 'scale.spec.ts' }];
  // These run in this order, so no other test meets the cluster during the failover.
  return [
    { name: 'screens', testIgnore: ['failover.spec.ts', 'scale.spec.ts', 'site.spec.ts'] },
    { name: 'failover', testMatch: 'failover.spec.ts' },
  ];
}

// The timeouts are generous because every wait is for a condition; they matter only on a failure.
export default defineConfig({
  testDir: 'e2e',
  projects: projects(),
  globalSetup: process.env.SITE ? [] : './e2e/setup.ts',
  grepInvert: process.env.APACHE_KAFKA ? Object.keys(NEED_BARNABAS).map((title) => new RegExp(title)) : undefined,
  workers: 1,
  retries: 0,
  forbidOnly: true,
  timeout: 240_000,
  expect: { timeout: 60_000 },
  reporter: 'list',
  use: {
    viewport: { width: 1440, height: 900 },
    actionTimeout: 60_000,
    reducedMotion: 'reduce',
    timezoneId: 'UTC',
    ignoreHTTPSErrors: true, // the secured cluster has its own authority
    screenshot: 'only-on-failure',
    launchOptions: { executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium', args: ['--disable-gpu'] },
  },
});
