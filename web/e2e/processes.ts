// Runs the barnabas binary that $BARNABAS names.
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';

export type Child = ChildProcessWithoutNullStreams;

export const start = (args: string[], cwd?: string): Child => spawn(resolve(process.env.BARNABAS ?? '../barnabas'), args, { cwd });

/** Returns the standard output of a command, which must succeed. */
export async function run(args: string[], stdin = ''): Promise<string> {
  const child = start(args);
  let [stdout, stderr] = ['', ''];
  child.stdout.setEncoding('utf8').on('data', (text: string) => (stdout += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (stderr += text));
  child.stdin.on('error', () => {}).end(stdin); // the exit code reports a command that ends early
  const [code] = await once(child, 'close');
  if (code !== 0) throw new Error(`barnabas ${args.join(' ')} exited with ${code}:\n${stdout}${stderr}`);
  return stdout;
}

export async function stop(child: Child) {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  const impatient = setTimeout(() => child.kill('SIGKILL'), 30_000);
  child.kill('SIGTERM');
  await exited;
  clearTimeout(impatient);
}

/** Starts a server and returns once its output matches. */
export function serve(args: string[], ready: RegExp, cwd?: string): Promise<{ child: Child; output: string }> {
  const child = start(args, cwd);
  process.once('exit', () => child.kill());
  let output = '';
  return new Promise((succeed, fail) => {
    const giveUp = (why: string) => fail(new Error(`barnabas ${args.join(' ')} ${why}:\n${output}`));
    setTimeout(giveUp, 180_000, 'is not ready').unref();
    child.on('error', fail).on('exit', () => giveUp('has exited'));
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        if (ready.test((output += text))) succeed({ child, output });
      });
    }
  });
}

export interface Cluster {
  bootstrap: string;
  registry: string;
  connect: string;
  console: string;
  dir: string;
  /** Of the nodes 1, 2 and so on. */
  pids: number[];
}

/** Starts barnabas dev on free ports. Its connectors may use the files in dir. */
export async function startDev(dir: string, args: string[]): Promise<{ child: Child; cluster: Cluster }> {
  const { child, output } = await serve(['dev', '--port', '0', '--dir', dir, ...args], /Ctrl-C/, dir);
  const find = (name: string) => {
    const address = new RegExp(`^ +${name} +((?:http|127)\\S+)$`, 'm').exec(output)?.[1];
    if (!address) throw new Error(`barnabas dev reports no ${name}:\n${output}`);
    return address;
  };
  return {
    child,
    cluster: {
      bootstrap: find('bootstrap'),
      registry: find('schema-registry'),
      connect: find('connect'),
      console: find('console'),
      dir,
      pids: [...output.matchAll(/^ +\d +(\d+) +127/gm)].map((match) => Number(match[1])),
    },
  };
}

/** Starts barnabas console on a free port. */
export async function startConsole(args: string[], address = '127.0.0.1:0'): Promise<{ child: Child; url: string }> {
  const ready = /is ready at (\S+) /;
  const { child, output } = await serve(['console', '--listen', address, ...args], ready);
  return { child, url: ready.exec(output)![1]! };
}
