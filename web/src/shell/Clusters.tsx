import { ArrowLeftRight, Database } from 'lucide-react';
import { useState } from 'react';
import { baseOf, CLUSTER, Dialog, Notice, ROOT, useLocation, useSession } from '../ui';
import logo from './logo.svg';

/** Plain links, because another cluster needs a new page load. */
function ClusterLinks({ clusters, path }: { clusters: string[]; path: string }) {
  return (
    <nav aria-label="Clusters" className="cluster-links">
      {clusters.map((name) => (
        <a key={name} href={baseOf(name) + path} aria-current={name === CLUSTER ? 'true' : undefined}>
          <Database size={16} aria-hidden />
          {name}
        </a>
      ))}
    </nav>
  );
}

/** The page for an address without a known cluster. It keeps the rest of the address. */
export function ChooseCluster({ clusters }: { clusters: string[] }) {
  const { path, search } = useLocation();
  return (
    <main className="centered">
      <div className="card sign-in">
        <img src={logo} alt="" width={40} height={40} />
        <h1>Choose a cluster</h1>
        {CLUSTER && <Notice tone="warn" title="The console has no cluster with the name in this address." />}
        {clusters.length > 0 ? <ClusterLinks clusters={clusters} path={path + search} /> : <a href={`${ROOT}/`}>Open the console</a>}
      </div>
    </main>
  );
}

/** Shows the current cluster, and leads to the same list in another: its topics and groups differ. */
export function ClusterSwitcher() {
  const { clusters } = useSession();
  const [open, setOpen] = useState(false);
  const list = `/${useLocation().path.split('/')[1]}`;
  return (
    <>
      <button type="button" className="cluster-switcher" title="Switch to another cluster" onClick={() => setOpen(true)}>
        <span>
          <small>Cluster</small> {CLUSTER}
        </span>
        <ArrowLeftRight size={15} aria-hidden />
      </button>
      {open && (
        <Dialog title="Switch to another cluster" onClose={() => setOpen(false)}>
          <ClusterLinks clusters={clusters} path={list} />
        </Dialog>
      )}
    </>
  );
}
