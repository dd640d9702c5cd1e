// A process of `retrograph serve`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { programEnvironment, programPath } from './program';

export interface ServerProcess {
  /** The addresses, each as `127.0.0.1:PORT`. */
  bolt: string;
  http: string;
  /** Kills the process and waits for its end. */
  kill(): Promise<void>;
}

const START_MILLISECONDS_MAX = 120_000;

/** Starts a server and waits until it has announced its addresses. */
export async function serve(args: string[]): Promise<ServerProcess> {
  const child = spawn(programPath(), ['serve', ...args], {
    env: programEnvironment(),
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const killNow = (): boolean => child.kill('SIGKILL');
  process.once('exit', killNow);
  const kill = async (): Promise<void> => {
    process.off('exit', killNow);
    if (child.exitCode === null && child.signalCode === null && killNow())
      await once(child, 'exit');
  };

  let log = '';
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve, reject) => {
      const fail = (what: string): void =>
        reject(new Error(`The server ${what}. Its log:\n${log}`));
      timer = setTimeout(() => fail('did not start in time'), START_MILLISECONDS_MAX);
      child.once('error', reject).once('close', (code) => fail(`ended with the status ${code}`));
      child.stderr.setEncoding('utf8').on('data', (text: string) => {
        log += text;
        const [bolt, http] = ['bolt', 'http'].map(
          (scheme) =>
            new RegExp(`^listening on ${scheme}://(127\\.0\\.0\\.1:\\d+)\\D`, 'm').exec(log)?.[1],
        );
        if (bolt && http) resolve({ bolt, http, kill });
      });
    });
  } catch (error) {
    await kill();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}
