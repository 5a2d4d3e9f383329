import { api } from '../ui';

export interface Datum {
  format: 'null' | 'text' | 'json' | 'hex' | 'integer' | 'avro' | 'protobuf' | 'jsonschema';
  text: string;
  bytes: number;
  schemaId?: number;
  problem?: string;
  /** Base64, in a whole record whose text differs from its bytes. */
  raw?: string;
}

export interface Message {
  partition: number;
  offset: number;
  timestampMs: number;
  key: Datum;
  value: Datum;
  headers: { name: string; value: Datum }[];
  truncated: boolean;
}

export interface Formats {
  keyFormat: string;
  valueFormat: string;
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
};

/** Reads one whole record. */
export function readRecord(topic: string, partition: number | string, offset: number | string, formats: Formats, signal?: AbortSignal) {
  const path = `/api/topics/${encodeURIComponent(topic)}/records/${Number(partition)}/${Number(offset)}`;
  return api<Message>('POST', path, { body: formats, signal });
}
