import { useState } from 'react';
import type { Message } from './stream';

export interface Position {
  partition: number;
  offset: number;
}

export interface Selection {
  /** The selected records that are in the list, in its order. */
  positions: Position[];
  has: (position: Position) => boolean;
  set: (positions: Position[], selected: boolean) => void;
  clear: () => void;
}

export const idOf = ({ partition, offset }: Position) => `${partition}-${offset}`;

/** Holds the selected rows of a list. The selection ends when `search`, which identifies the list's content, changes. */
export function useSelection(messages: Message[], search: string): Selection {
  const [state, setState] = useState({ search, ids: new Set<string>() });
  if (state.search !== search) setState({ search, ids: new Set() });
  const has = (position: Position) => state.ids.has(idOf(position));
  return {
    positions: messages.filter(has).map(({ partition, offset }) => ({ partition, offset })),
    has,
    set(positions, selected) {
      const ids = new Set(messages.filter(has).map(idOf));
      for (const position of positions) ids[selected ? 'add' : 'delete'](idOf(position));
      setState({ search, ids });
    },
    clear: () => setState({ search, ids: new Set() }),
  };
}
