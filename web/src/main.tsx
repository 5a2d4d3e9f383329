import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { type Area, queryClient } from './ui';
import { App } from './shell/App';

const areas = Object.values(import.meta.glob<Area>('./*/area.tsx', { eager: true, import: 'area' }));

createRoot(document.getElementById('root')!).render(
  <QueryClientProvider client={queryClient}>
    <App areas={areas} />
  </QueryClientProvider>,
);
