// What a second user does to the shared cluster's subjects and connectors.
import { join } from 'node:path';
import { expect, stack, unique } from './harness';

async function send(base: string, method: string, path: string, body?: unknown): Promise<unknown> {
  const response = await fetch(base + path, { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });
  const text = await response.text();
  if (response.status === 404 && method === 'GET') return undefined;
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
  return text === '' ? null : JSON.parse(text);
}

/** A GET of something that does not exist returns undefined. */
export const registry = (method: string, path: string, body?: unknown) => send(stack().registry, method, path, body);
export const worker = (method: string, path: string, body?: unknown) => send(stack().connect, method, path, body);

/** An Avro record with an optional field of each name, so that all such schemas are compatible. */
export const recordWith = (...names: string[]) =>
  JSON.stringify({ type: 'record', name: 'R', fields: names.map((name) => ({ name, type: 'int', default: 0 })) });

export const addVersion = (subject: string, ...names: string[]) =>
  registry('POST', `/subjects/${subject}/versions`, { schema: recordWith(...names) });

export const FILE_SOURCE = 'org.apache.kafka.connect.file.FileStreamSourceConnector';

const connectors: string[] = [];

/** Returns a new name, whose connector deleteConnectors deletes. */
export const connectorName = () => connectors[connectors.push(unique('lines')) - 1]!;

/** A connector that waits or has failed would show in the health that later tests expect. */
export async function deleteConnectors() {
  for (const name of connectors.splice(0)) {
    if (await worker('GET', `/connectors/${name}`)) await worker('DELETE', `/connectors/${name}`);
  }
}

/** Creates a running file source whose file does not exist. */
export async function createFileSource(extra: Record<string, string> = {}) {
  const name = connectorName();
  const file = join(stack().dir, `${name}.txt`);
  await worker('PUT', `/connectors/${name}/config`, { 'connector.class': FILE_SOURCE, topic: name, file, ...extra });
  await expect.poll(() => worker('GET', `/connectors/${name}/status`)).toMatchObject({ tasks: [{ state: 'RUNNING' }] });
  return { name, file };
}
