import { Component, type ReactNode, useEffect, useRef } from 'react';
import {
  type Area,
  Button,
  CLUSTER,
  Empty,
  Link,
  Loaded,
  matchRoute,
  Notice,
  Page,
  ParamsContext,
  type Session,
  SESSION_PATH,
  SessionContext,
  Toasts,
  queryClient,
  useGet,
  useLocation,
} from '../ui';
import { ChooseCluster } from './Clusters';
import { Sidebar } from './Sidebar';
import { ProviderSignIn, SignIn } from './SignIn';
import './shell.css';

export function App({ areas }: { areas: Area[] }) {
  const query = useGet<Session>(SESSION_PATH);
  const session = query.data;
  const signedOut = session !== undefined && session.mechanism !== '' && session.user === '';
  useEffect(() => {
    // The next user must not see what the last one loaded.
    if (signedOut) queryClient.removeQueries({ predicate: ({ queryKey }) => queryKey[0] !== SESSION_PATH });
  }, [signedOut]);
  if (!session)
    return (
      <main className="centered">
        <Loaded query={query}>{() => null}</Loaded>
      </main>
    );
  if (session.cluster === '' && (CLUSTER !== '' || session.clusters.length > 0)) return <ChooseCluster clusters={session.clusters} />;
  if (signedOut) return session.openId ? <ProviderSignIn failure={session.failure} /> : <SignIn mechanism={session.mechanism} />;
  return (
    <SessionContext value={session}>
      <div className="shell">
        <a className="skip" href="#content">
          Skip to content
        </a>
        <Sidebar items={areas.flatMap((area) => area.nav).sort((a, b) => a.order - b.order)} sessionError={query.error} />
        <Content areas={areas} />
      </div>
      <Toasts />
    </SessionContext>
  );
}

function Content({ areas }: { areas: Area[] }) {
  const { path } = useLocation();
  const main = useRef<HTMLElement>(null);
  const lastPath = useRef(path);
  useEffect(() => {
    if (lastPath.current === path) return;
    lastPath.current = path;
    // As after loading a page, keyboard and screen reader start at the top.
    if (!main.current?.contains(document.activeElement)) main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [path]);
  const found = areas
    .flatMap((area) => Object.entries(area.routes))
    .map(([pattern, Screen]) => ({ Screen, params: matchRoute(pattern, path) }))
    .find(({ params }) => params);
  return (
    <main id="content" ref={main} tabIndex={-1}>
      {/* The tabs of one resource share their state; another resource starts afresh. */}
      <Boundary key={path.split('/').slice(0, 3).join('/')}>
        {found?.params ? (
          <ParamsContext value={found.params}>
            <found.Screen />
          </ParamsContext>
        ) : (
          <Page title="Page not found">
            <Empty title="The console has no page at this address">
              Check the link, or go to the <Link to="/">overview</Link>.
            </Empty>
          </Page>
        )}
      </Boundary>
    </main>
  );
}

/** Keeps the navigation usable when a page fails to render. */
class Boundary extends Component<{ children: ReactNode }, { error?: Error }> {
  state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error) {
    return { error };
  }

  render() {
    if (!this.state.error) return this.props.children;
    return (
      <Page title="This page has failed">
        <Notice tone="bad" title={this.state.error.message} action={<Button onClick={() => location.reload()}>Reload</Button>}>
          This is a bug in the console. The command-line tools show the same information.
        </Notice>
      </Page>
    );
  }
}
