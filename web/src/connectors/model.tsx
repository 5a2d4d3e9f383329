import { Badge, type Tone } from '../ui';

export type Config = Record<string, string>;

export const CLASS_KEY = 'connector.class';
export const OWNER_KEY = 'barnabas.owner';

/** The server's summary of a connector and its tasks. */
export interface Condition {
  label: string;
  tone: Tone;
}

const TONES: Record<string, Tone> = { RUNNING: 'ok', FAILED: 'bad', PAUSED: 'warn', RESTARTING: 'warn' };

export const capitalized = (word: string) => word.charAt(0).toUpperCase() + word.slice(1).toLowerCase();

/** A task that makes no progress keeps its state. Barnabas's worker says so at the start of the trace. */
export const isStalled = (task: { trace: string }) => task.trace.startsWith('stalled: ');

const LOSS = /^(skipped|dropped|altered|gap): /;

/** The lines in which Barnabas's worker counts the records that a task has skipped, dropped, altered or missed. */
export const lossLines = (task: { trace: string }) => task.trace.split('\n').filter((line) => LOSS.test(line));

/** The rest of a trace: a cause of failure, or what the task waits for. */
export const problemOf = (task: { trace: string }) =>
  task.trace
    .split('\n')
    .filter((line) => !LOSS.test(line))
    .join('\n');

export function TaskState({ task }: { task: { state: string; trace: string } }) {
  if (isStalled(task)) return <Badge tone="bad">Stalled</Badge>;
  if (task.state === 'RUNNING' && problemOf(task)) return <Badge tone="warn">Needs attention</Badge>;
  return <Badge tone={TONES[task.state]}>{capitalized(task.state)}</Badge>;
}

/** A class without its Java package. */
export const shortClass = (name: string) => name.slice(name.lastIndexOf('.') + 1);
