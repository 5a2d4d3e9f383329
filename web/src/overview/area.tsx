import { LayoutDashboard, Server } from 'lucide-react';
import type { Area } from '../ui';
import { BrokerPage, BrokersPage } from './Brokers';
import { OverviewPage } from './Overview';
import './overview.css';

export const area: Area = {
  nav: [
    { label: 'Overview', to: '/', icon: LayoutDashboard, section: 'Cluster', order: 10, key: 'o' },
    { label: 'Brokers', to: '/brokers', icon: Server, section: 'Cluster', order: 15, key: 'b' },
  ],
  routes: { '/': OverviewPage, '/brokers': BrokersPage, '/brokers/:id': BrokerPage },
};
