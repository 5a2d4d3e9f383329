// The open record is in the page's address, and has its own entry in the browser's history, so that Back closes it.
import { navigate, setSearch, useLocation } from '../ui';
import { idOf, type Position } from './selection';

const OWN_ENTRY = 'record';

export function useOpenRecord() {
  const { path, search } = useLocation();
  const params = new URLSearchParams(search);
  const [, partition, offset] = /^(\d+)-(\d+)$/.exec(params.get('record') ?? '') ?? [];
  return {
    opened: partition && offset ? { partition, offset } : undefined,
    open(position: Position) {
      params.set('record', idOf(position));
      navigate(`${path}?${params}`);
      history.replaceState(OWN_ENTRY, '');
    },
    close() {
      // A record that a link has opened has no list before it.
      const hasOwnEntry = history.state === OWN_ENTRY;
      setSearch({ record: '' });
      if (hasOwnEntry) history.back();
    },
  };
}
