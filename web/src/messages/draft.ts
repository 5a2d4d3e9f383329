import type { Datum, Message } from './record';

/** A key or value in the form for producing. */
export interface Input {
  /** A format of the server, "auto" for text that is null if empty, or empty while the topic decides. */
  format: string;
  text: string;
  subject?: string;
  /** These take the place of the subject's latest schema. */
  schemaId?: number;
  schemaGuid?: string;
  message?: string;
  /** What is being produced again. */
  original?: Datum;
}

export interface HeaderInput {
  name: string;
  /** The bytes of a name that is not text, until the name is edited. */
  rawName?: string;
  value: Input;
}

export interface Draft {
  partition: string;
  key: Input;
  value: Input;
  headers: HeaderInput[];
}

/** The formats whose text is JSON that the server converts. */
export const isConverted = (format: string) => ['registry', 'protobuf', 'msgpack'].includes(format);

export const hasSchema = (datum: Datum) => datum.schemaId !== undefined || datum.schemaGuid !== undefined;

export function emptyDraft(topic: string): Draft {
  return {
    partition: '',
    key: { format: '', text: '', subject: `${topic}-key` },
    value: { format: '', text: '', subject: `${topic}-value` },
    headers: [],
  };
}

export function inputOf(original: Datum): Input {
  const { format, text, raw, schemaId, schemaGuid, message } = original;
  if (original.truncated || format === 'integer' || format === 'internal') return { format: 'base64', text: raw ?? '', original };
  return { format: hasSchema(original) ? 'registry' : format, text, schemaId, schemaGuid, message, original };
}

export function draftOf(topic: string, m: Message): Draft {
  return {
    partition: String(m.partition),
    key: { ...inputOf(m.key), subject: `${topic}-key` },
    value: { ...inputOf(m.value), subject: `${topic}-value` },
    headers: m.headers.map(({ name, rawName, value }) => ({ name, rawName, value: inputOf(value) })),
  };
}

/** A text area turns every line end into a line feed. */
const withLineFeeds = (text: string) => text.replace(/\r\n?/g, '\n');

const hasOnlyCrlf = (text: string) => text.includes('\r\n') && !/[\r\n]/.test(text.replaceAll('\r\n', ''));

/** Reports whether the input is an original that was not edited, or whose edits were undone. */
export function isUnchanged(input: Input) {
  if (!input.original) return false;
  const first = inputOf(input.original);
  return (
    (['format', 'schemaId', 'schemaGuid', 'message'] as const).every((field) => input[field] === first[field]) &&
    withLineFeeds(input.text) === withLineFeeds(first.text)
  );
}

/** Says what an edit changes besides what the user sees. */
export function lossOf({ original }: Input) {
  if (!original || inputOf(original).format === 'base64') return undefined;
  if (original.text.includes('\r') && !hasOnlyCrlf(original.text))
    return `It has carriage returns that an edit turns into line feeds. ${original.loss ?? ''}`;
  return original.loss;
}

/** Returns the input as the server takes it. */
export function toRequest(input: Input): Omit<Input, 'original'> {
  const { original, ...typed } = input;
  if (original && isUnchanged(input))
    return original.raw === undefined ? { format: original.format, text: original.text } : { format: 'base64', text: original.raw };
  return original && hasOnlyCrlf(original.text) ? { ...typed, text: withLineFeeds(typed.text).replaceAll('\n', '\r\n') } : typed;
}

/** A key without text is null, unless its format can be empty. */
export function resolveKey(key: Input): Input {
  if (key.text === '' && (key.format === 'auto' || isConverted(key.format))) return { format: 'null', text: '' };
  return key.format === 'auto' ? { ...key, format: 'text' } : key;
}

function beginsWithSchemaId({ format, text }: Input) {
  const start = text.trimStart().slice(0, 40).replace(/\s/g, '');
  return (format === 'hex' && /^(0x)?0[01]/i.test(start)) || (format === 'base64' && /^A[A-Za-f]/.test(start));
}

/** Says why consumers that use the registry could not read a key or value. */
export function framingWarning(part: 'key' | 'value', input: Input, headers: HeaderInput[], subject: string | undefined) {
  const header = `__${part}_schema_id`;
  const inHeader = headers.some(({ name }) => name === header);
  const original = input.original;
  if (input.format === 'null') return undefined;
  if (original && isUnchanged(input)) {
    const lostHeader = hasSchema(original) && original.schemaInHeader && !inHeader;
    return lostHeader ? `The schema of the ${part} is named only in the header ${header}, which you have removed.` : undefined;
  }
  if (input.format === 'registry') return undefined;
  const binary = input.format === 'hex' || input.format === 'base64';
  if (inHeader) return binary ? undefined : `The header ${header} names a schema, but the ${part} is not written with it.`;
  if (beginsWithSchemaId(input)) return undefined;
  if (subject) return `The topic has the subject ${subject}, but the ${part} is written without a schema id.`;
  return original && hasSchema(original) ? `The record’s ${part} has a schema, but this one is written without a schema id.` : undefined;
}
