// The program under test, and the demo case that it loads.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, rename, rm, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';

export type DemoSize = 'tiny' | 'small';

/** npm runs its scripts in the folder of the package, so this path is relative to that folder. */
const DEMO_CACHE = resolve('node_modules/.cache/demo');

export function programPath(): string {
  const path = process.env.RETROGRAPH;
  if (!path) throw new Error('Set RETROGRAPH to the path of the program retrograph.');
  return resolve(path);
}

/** The environment without the settings of the developer's own server, such as a collector of traces. */
export function programEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !/^(RETROGRAPH|OTEL)_/.test(name)),
  );
}

/** Runs a command of the program and returns its standard output. Rejects if the command fails. */
export async function runProgram(...args: string[]): Promise<string> {
  const options = { env: programEnvironment(), maxBuffer: 64 << 20 };
  return (await promisify(execFile)(programPath(), args, options)).stdout;
}

/** Fills a data directory with the demo case, which is loaded only once for each build of the program. */
export async function copyDemo(size: DemoSize, data: string): Promise<void> {
  const program = programPath();
  const family = `${size}-${createHash('sha256').update(program).digest('hex').slice(0, 12)}-`;
  const name = `${family}${(await stat(program)).mtimeMs}`;
  const cached = join(DEMO_CACHE, name);
  if (!existsSync(cached)) {
    await mkdir(DEMO_CACHE, { recursive: true });
    const outdated = (await readdir(DEMO_CACHE)).filter(
      (other) => other.startsWith(family) && other !== name,
    );
    for (const other of outdated)
      await rm(join(DEMO_CACHE, other), { recursive: true, force: true });
    await loadDemo(size, cached);
  }
  await cp(cached, data, { recursive: true });
}

async function loadDemo(size: DemoSize, destination: string): Promise<void> {
  const scratch = await mkdtemp(join(DEMO_CACHE, 'loading-'));
  try {
    const data = join(scratch, 'data');
    await runProgram('demo', '--size', size, '--data', data);
    await rename(data, destination).catch((error: unknown) => {
      // Another test file may have finished its own load first.
      if (!existsSync(destination)) throw error;
    });
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
}
