import { Users } from 'lucide-react';
import type { Area } from '../ui';
import { GroupPage } from './GroupPage';
import { GroupsPage } from './GroupsPage';
import './groups.css';

export const area: Area = {
  nav: [{ label: 'Consumer groups', to: '/groups', icon: Users, section: 'Data', order: 30, key: 'g' }],
  routes: { '/groups': GroupsPage, '/groups/:id/:tab?': GroupPage },
};
