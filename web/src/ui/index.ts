// What the areas share. An area imports only from here.
import './theme.css';
import './layout.css';
import './fields.css';
import './table.css';
import './status.css';
import './dialog.css';
import './code.css';

export * from './address';
export * from './api';
export * from './button';
export * from './chart';
export * from './code';
export * from './dialog';
export * from './download';
export * from './errors';
export * from './fields';
export * from './format';
export * from './layout';
export * from './reading';
export * from './router';
export * from './settings';
export * from './status';
export * from './table';
export * from './theme';
export * from './toast';
export * from './visible';
