import { Plug } from 'lucide-react';
import type { Area } from '../ui';
import { ConnectorPage } from './ConnectorPage';
import { ConnectorsPage } from './ConnectorsPage';
import './connectors.css';

export const area: Area = {
  nav: [{ label: 'Connectors', to: '/connectors', icon: Plug, section: 'Integration', order: 60, key: 'c' }],
  routes: { '/connectors': ConnectorsPage, '/connectors/:name/:tab?': ConnectorPage },
};
