import { api, request } from '../ui';
import type { Definitions } from './definitions';

export interface Datum {
  format: 'null' | 'text' | 'json' | 'hex' | 'integer' | 'avro' | 'protobuf' | 'jsonschema' | 'msgpack' | 'internal';
  text: string;
  bytes: number;
  truncated?: boolean;
  schemaId?: number;
  schemaGuid?: string;
  schemaInHeader?: boolean;
  /** The Protobuf message, or the record type in an internal topic. */
  message?: string;
  problem?: string;
  /** Base64, in a whole record whose text differs from its bytes. */
  raw?: string;
  /** What producing the text in place of the bytes would change. */
  loss?: string;
}

export interface Message {
  partition: number;
  offset: number;
  timestampMs: number;
  key: Datum;
  value: Datum;
  headers: { name: string; rawName?: string; value: Datum }[];
  truncated: boolean;
  /** A whole record can be produced again from its texts and raw fields. */
  hasBytes?: boolean;
}

export interface Formats {
  keyFormat: string;
  valueFormat: string;
  protobuf?: Definitions;
}

export const FORMAT_NAMES = {
  null: 'null',
  text: 'Text',
  json: 'JSON',
  hex: 'Hex',
  integer: 'Integer',
  avro: 'Avro',
  protobuf: 'Protobuf',
  jsonschema: 'JSON Schema',
  msgpack: 'MessagePack',
  internal: 'Internal',
};

export const isJson = ({ format }: Datum) => !['null', 'text', 'hex', 'integer'].includes(format);

export const schemaName = ({ schemaId, schemaGuid }: Datum) =>
  `Schema ${schemaId ?? schemaGuid?.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-')}`;

/** Reads one whole record. */
export function readRecord(topic: string, partition: number | string, offset: number | string, formats: Formats, signal?: AbortSignal) {
  const path = `/api/topics/${encodeURIComponent(topic)}/records/${Number(partition)}/${Number(offset)}`;
  return api<Message>('POST', path, { body: formats, signal });
}

/** Reads the lines that consume prints for records. They stay bytes, because parsing them would round large numbers. */
export async function readLines(topic: string, messages: Message[], formats: Formats, signal: AbortSignal) {
  const records = messages.map(({ partition, offset, timestampMs }) => ({ partition, offset, timestampMs }));
  const response = await request('POST', `/api/topics/${encodeURIComponent(topic)}/download`, { body: { records, ...formats }, signal });
  const lines = await response.blob().catch(() => {
    throw new Error('Nothing was downloaded, because the connection to the console’s server was lost.');
  });
  return { lines, undecoded: Number(response.headers.get('Barnabas-Undecoded-Records')) };
}
