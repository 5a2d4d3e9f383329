import { ArrowLeftRight } from 'lucide-react';
import type { Area } from '../ui';
import { ReassignmentsPage } from './ReassignmentsPage';

export const area: Area = {
  nav: [{ label: 'Reassignments', to: '/reassignments', icon: ArrowLeftRight, section: 'Cluster', order: 18, key: 'r' }],
  routes: { '/reassignments': ReassignmentsPage },
};
