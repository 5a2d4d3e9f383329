import { GitCommitHorizontal } from 'lucide-react';
import type { Area } from '../ui';
import { TransactionPage } from './TransactionPage';
import { TransactionsPage } from './TransactionsPage';

export const area: Area = {
  nav: [{ label: 'Transactions', to: '/transactions', icon: GitCommitHorizontal, section: 'Data', order: 40, key: 'x' }],
  routes: { '/transactions': TransactionsPage, '/transactions/:id': TransactionPage },
};
