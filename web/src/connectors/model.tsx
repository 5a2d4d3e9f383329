import { Badge, type Tone } from '../ui';

export type Config = Record<string, string>;

export const CLASS_KEY = 'connector.class';
export const OWNER_KEY = 'barnabas.owner';

const TONES: Record<string, Tone> = { RUNNING: 'ok', FAILED: 'bad', PAUSED: 'warn', RESTARTING: 'warn' };

export const stateTone = (state: string) => TONES[state] ?? 'neutral';

export const capitalized = (word: string) => word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();

export const State = ({ state }: { state: string }) => <Badge tone={stateTone(state)}>{capitalized(state)}</Badge>;

/** A task that makes no progress keeps its state. Barnabas's worker says so at the start of the trace. */
export const isStalled = (task: { trace: string }) => task.trace.startsWith('stalled: ');

/** The lines in which Barnabas's worker counts the records that a task has skipped, dropped or altered. */
export const lossLines = (task: { trace: string }) => task.trace.split('\n').filter((line) => /^(skipped|dropped|altered): /.test(line));

/** A class without its Java package. */
export const shortClass = (name: string) => name.slice(name.lastIndexOf('.') + 1);
