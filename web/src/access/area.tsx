import { Gauge, KeyRound, ShieldCheck } from 'lucide-react';
import type { Area } from '../ui';
import { AclsPage } from './AclsPage';
import { QuotasPage } from './QuotasPage';
import { UsersPage } from './UsersPage';

export const area: Area = {
  nav: [
    { label: 'ACLs', to: '/acls', icon: ShieldCheck, section: 'Security', order: 70, key: 'a' },
    { label: 'Users', to: '/users', icon: KeyRound, section: 'Security', order: 80, key: 'u' },
    { label: 'Quotas', to: '/quotas', icon: Gauge, section: 'Security', order: 90, key: 'q' },
  ],
  routes: { '/acls': AclsPage, '/users': UsersPage, '/quotas': QuotasPage },
};
