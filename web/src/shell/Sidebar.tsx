import { Keyboard, LogOut, Menu, Moon, Sun, UserRound, X } from 'lucide-react';
import { useEffect, useState } from 'react';
import {
  api,
  Badge,
  Button,
  CLUSTER,
  Dialog,
  ErrorNotice,
  Facts,
  Link,
  type NavItem,
  navigate,
  Notice,
  ROOT,
  SESSION_PATH,
  setTheme,
  useAction,
  useLocation,
  useSession,
  useTheme,
} from '../ui';
import { ClusterSwitcher } from './Clusters';
import logo from './logo.svg';

const SECTIONS = ['Cluster', 'Data', 'Integration', 'Security'] as const;

export function Sidebar({ items, sessionError }: { items: NavItem[]; sessionError: Error | null }) {
  const session = useSession();
  const { path } = useLocation();
  const first = `/${path.split('/')[1]}`;
  // On a phone, the menu is open until the next navigation.
  const [menu, setMenu] = useState(false);
  const other = useTheme() === 'dark' ? 'light' : 'dark';
  const [help, setHelp] = useState(false);
  const signOut = useAction(() => api('DELETE', SESSION_PATH));
  useShortcuts(items, setHelp);
  return (
    <aside className={menu ? 'sidebar open' : 'sidebar'}>
      <Link to="/" className="brand">
        <img src={logo} alt="" width={26} height={26} />
        Barnabas
      </Link>
      <div className="menu-button">
        <Button icon={menu ? X : Menu} aria-expanded={menu} onClick={() => setMenu(!menu)}>
          Menu
        </Button>
      </div>
      {CLUSTER && <ClusterSwitcher />}
      {session.readOnly && <Badge tone="warn">Read-only mode</Badge>}
      <nav aria-label="Main">
        {SECTIONS.filter((section) => items.some((item) => item.section === section)).map((section) => (
          <div key={section}>
            <div className="section">{section}</div>
            {items
              .filter((item) => item.section === section)
              .map(({ to, label, icon: Icon }) => (
                <Link key={to} to={to} onClickCapture={() => setMenu(false)} aria-current={to === first ? 'page' : undefined}>
                  <Icon size={16} aria-hidden />
                  {label}
                </Link>
              ))}
          </div>
        ))}
      </nav>
      {sessionError && (
        <Notice tone="bad" title="The session could not be checked">
          {sessionError.message}
        </Notice>
      )}
      <ErrorNotice error={signOut.error} />
      {session.user && (
        <div className="sidebar-row">
          <UserRound size={16} aria-hidden />
          <span title={session.user}>{session.user}</span>
          <Button kind="ghost" icon={LogOut} label="Sign out" onClick={() => signOut.mutate()} />
        </div>
      )}
      <div className="sidebar-row muted">
        <span title={session.version}>{session.version}</span>
        <Button kind="ghost" icon={Keyboard} label="Keyboard shortcuts" onClick={() => setHelp(true)} />
        <Button kind="ghost" icon={other === 'dark' ? Moon : Sun} label={`Use the ${other} theme`} onClick={() => setTheme(other)} />
      </div>
      {help && (
        <Dialog
          title="Keyboard shortcuts"
          onClose={() => setHelp(false)}
          footer={<a href={`${ROOT}/assets/licenses.txt`}>Licenses of the libraries</a>}
        >
          <Facts
            items={[
              ['Search this page', <kbd key="key">/</kbd>],
              ['Close a dialog', <kbd key="key">Esc</kbd>],
              ['Show this list', <kbd key="key">?</kbd>],
              ...items
                .filter((item) => item.key)
                .map(
                  (item) =>
                    [
                      item.label,
                      <span key="key">
                        <kbd>g</kbd> then <kbd>{item.key}</kbd>
                      </span>,
                    ] as const,
                ),
            ]}
          />
        </Dialog>
      )}
    </aside>
  );
}

let lastKey = '';

function useShortcuts(items: NavItem[], showHelp: (shown: boolean) => void) {
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      const typing = (event.target as Element).matches('input:not([type=checkbox]), textarea, select');
      if (typing || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) return;
      const item = lastKey === 'g' ? items.find(({ key }) => key === event.key) : undefined;
      lastKey = item ? '' : event.key;
      if (item) navigate(item.to);
      else if (event.key === '/') document.querySelector<HTMLElement>('main input[type=search]')?.focus();
      else if (event.key === '?') showHelp(true);
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, [items, showHelp]);
}
