import { defineConfig } from 'vite';

export default defineConfig({
  logLevel: 'warn',
  // The server adds a path prefix only to the page, so the other files refer to each other relatively.
  experimental: { renderBuiltUrl: (file, { hostType }) => (hostType === 'html' ? `/${file}` : { relative: true }) },
  build: {
    // The content security policy allows no inline code and no data: URLs.
    assetsInlineLimit: 0,
    modulePreload: false,
    chunkSizeWarningLimit: 1000,
    license: { fileName: 'assets/licenses.txt' },
    rolldownOptions: {
      checks: { moduleLevelDirective: false },
      // The libraries rarely change, so most builds add only the application to the repository.
      output: { codeSplitting: { groups: [{ name: 'libraries', test: /node_modules\/(?!lucide)/ }] } },
    },
  },
});
