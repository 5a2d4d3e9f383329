import type { LucideIcon } from 'lucide-react';
import { type AnchorHTMLAttributes, type ComponentType, createContext, useContext } from 'react';
import { BASE } from './address';
import { createStore } from './store';

export interface NavItem {
  label: string;
  to: string;
  icon: LucideIcon;
  section: 'Cluster' | 'Data' | 'Integration' | 'Security';
  order: number;
  /** Pressed after "g", this key opens the page. */
  key?: string;
}

/** What src/NAME/area.tsx exports. A route is a pattern such as /groups/:id/:tab?. */
export interface Area {
  nav: NavItem[];
  routes: Record<string, ComponentType>;
}

// The paths of this file leave out the prefix and the cluster.
const current = () => ({ path: location.pathname.slice(BASE.length) || '/', search: location.search });
const store = createStore(current());
addEventListener('popstate', () => store.set(current()));

export const useLocation = store.useValue;

export function navigate(to: string, options: { replace?: boolean } = {}) {
  history[options.replace ? 'replaceState' : 'pushState'](null, '', BASE + to);
  store.set(current());
}

// Browsers resolve the segments "." and "..", even when they are percent-encoded. Such names, and
// the empty one, get the prefix "@", which encodeURIComponent never leaves in a name.
const encode = (name: string) => (/^\.{0,2}$/.test(name) ? `@${name}` : encodeURIComponent(name));

function decode(segment: string) {
  try {
    return /^@\.{0,2}$/.test(segment) ? segment.slice(1) : decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

/** Returns the path with these segments, which may hold any character. */
export const href = (...segments: (string | number)[]) => `/${segments.map((s) => encode(String(s))).join('/')}`;

export type Params = Record<string, string | undefined>;

export function matchRoute(pattern: string, path: string): Params | undefined {
  const wanted = pattern.split('/').filter(Boolean);
  const given = path.split('/').filter(Boolean);
  if (given.length > wanted.length) return undefined;
  const params: Params = {};
  for (const [i, part] of wanted.entries()) {
    const segment = given[i];
    if (segment === undefined ? !part.endsWith('?') : !part.startsWith(':') && part !== segment) return undefined;
    if (segment !== undefined && part.startsWith(':')) params[part.replace(/[:?]/g, '')] = decode(segment);
  }
  return params;
}

export const ParamsContext = createContext<Params>({});
export const useParams = () => useContext(ParamsContext);

/** Changes parameters of the query string. An empty value removes one. */
export function setSearch(changes: Record<string, string>) {
  const search = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(changes)) {
    if (value === '') search.delete(name);
    else search.set(name, value);
  }
  navigate(current().path + (search.size > 0 ? `?${search}` : ''), { replace: true });
}

/** State in the query string, so that a link restores it. A change returns a table to its first page. */
export function useSearch(name: string, fallback = ''): [string, (value: string) => void] {
  const value = new URLSearchParams(useLocation().search).get(name) ?? fallback;
  return [value, (next) => setSearch({ page: '', [name]: next === fallback ? '' : next })];
}

export function Link({ to, children, ...rest }: { to: string } & AnchorHTMLAttributes<HTMLAnchorElement>) {
  return (
    <a
      {...rest}
      href={BASE + to}
      onClick={(event) => {
        if (event.metaKey || event.ctrlKey || event.shiftKey || event.altKey) return;
        event.preventDefault();
        navigate(to);
      }}
    >
      {children}
    </a>
  );
}
