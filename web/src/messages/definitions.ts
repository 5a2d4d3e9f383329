import { useMemo, useSyncExternalStore } from 'react';
import { api, storageKey, useSession } from '../ui';

/** The content is in base64. */
export interface ProtoFile {
  name: string;
  content: string;
}

/** Uploaded Protobuf definitions of one topic. The server stores nothing, so they go with each request. */
export interface Definitions {
  files: ProtoFile[];
  keyMessage: string;
  valueMessage: string;
}

interface Stored extends Definitions {
  messages: string[];
}

/** What the server knows of a schema in the registry, or of uploaded definitions. */
export interface Encoding {
  format: 'avro' | 'protobuf' | 'jsonschema';
  id?: number;
  messages?: string[];
  message?: string;
  example: string;
}

export const describe = (body: object, signal?: AbortSignal) => api<Encoding>('POST', '/api/encodings/describe', { body, signal });

const CHANGED = 'barnabas-definitions';

function subscribe(listener: () => void) {
  // The event "storage" reports only the changes of other tabs.
  for (const event of ['storage', CHANGED]) addEventListener(event, listener);
  return () => {
    for (const event of ['storage', CHANGED]) removeEventListener(event, listener);
  };
}

function read(key: string) {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // the browser allows no storage
  }
}

function parse(text: string | null) {
  try {
    const stored = JSON.parse(text ?? '{}') as Stored;
    return Array.isArray(stored.files) && Array.isArray(stored.messages) ? stored : undefined;
  } catch {
    return undefined;
  }
}

/** Returns what this browser keeps for the user, cluster and topic. Saving undefined removes it. */
export function useDefinitions(topic: string) {
  const key = storageKey(`protobuf:${topic}:${useSession().user}`);
  const text = useSyncExternalStore(subscribe, () => read(key));
  const stored = useMemo(() => parse(text), [text]);
  function save(next: Stored | undefined) {
    try {
      if (next) localStorage.setItem(key, JSON.stringify(next));
      else localStorage.removeItem(key);
    } catch {
      throw new Error('The browser’s storage is full or turned off. Remove the definitions of another topic.');
    }
    dispatchEvent(new Event(CHANGED));
  }
  return { stored, save };
}
