import { FileCode2 } from 'lucide-react';
import type { Area } from '../ui';
import { SchemasPage } from './SchemasPage';
import { SubjectPage } from './SubjectPage';
import './schemas.css';

export const area: Area = {
  nav: [{ label: 'Schemas', to: '/schemas', icon: FileCode2, section: 'Integration', order: 50, key: 's' }],
  routes: { '/schemas': SchemasPage, '/schemas/:subject/:tab?': SubjectPage },
};
