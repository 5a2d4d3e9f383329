import { Layers } from 'lucide-react';
import type { Area } from '../ui';
import { TopicPage } from './Topic';
import { TopicsPage } from './Topics';
import './topics.css';

export const area: Area = {
  nav: [{ label: 'Topics', to: '/topics', icon: Layers, section: 'Data', order: 20, key: 't' }],
  routes: { '/topics': TopicsPage, '/topics/:name/:tab?': TopicPage },
};
