// A server with the console, on a data directory of its own and on free loopback ports.

import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import neo4j, { type Driver } from 'neo4j-driver';
import { type ServerProcess, serve } from './process';
import { copyDemo, type DemoSize } from './program';

export interface Credentials {
  user: string;
  password: string;
}

export interface ServerOptions {
  /** The size of the demo case, `tiny` by default. With `none`, the server starts on an empty directory. */
  demo?: DemoSize | 'none';
  /** Whether users must log in, as they do by default. */
  logins?: boolean;
  /** Further arguments of `retrograph serve`. */
  args?: string[];
  /** Work on the data directory before the server starts. */
  prepare?: (data: string) => Promise<unknown>;
}

export interface BoltOptions {
  /** The default is `harbor`. */
  graph?: string;
  /** The default is the administrator. */
  as?: Credentials;
  /** Whether the server keeps a receipt of the statement. */
  receipt?: boolean;
}

/** The organisation that the restricted user cannot see. */
export const HIDDEN_ORGANISATION = 'Heron Holdings SA';

export class TestServer {
  /** A Bolt driver for the administrator. It returns integers as `bigint`. */
  readonly driver: Driver;

  private constructor(
    /** A temporary folder that is removed with the server. It contains the data directory. */
    readonly folder: string,
    readonly admin: Credentials,
    private readonly args: string[],
    private process: ServerProcess,
  ) {
    this.driver = this.connect(admin);
  }

  static async start({
    demo = 'tiny',
    logins = true,
    args = [],
    prepare,
  }: ServerOptions = {}): Promise<TestServer> {
    const folder = await mkdtemp(join(tmpdir(), 'retrograph-console-'));
    const data = join(folder, 'data');
    try {
      if (demo !== 'none') await copyDemo(demo, data);
      await prepare?.(data);
      const all = ['--data', data, '--http-console', ...(logins ? [] : ['--no-auth']), ...args];
      const process = await serve([
        ...all,
        '--listen',
        '127.0.0.1:0',
        '--http-listen',
        '127.0.0.1:0',
      ]);
      const credential = logins ? await readFile(join(data, 'admin.credential'), 'utf8') : '';
      return new TestServer(
        folder,
        { user: 'admin', password: credential.trim().slice('admin:'.length) },
        all,
        process,
      );
    } catch (error) {
      await rm(folder, { recursive: true, force: true });
      throw error;
    }
  }

  /** The origin of the console, such as `http://127.0.0.1:40123`. */
  get origin(): string {
    return `http://${this.process.http}`;
  }

  get data(): string {
    return join(this.folder, 'data');
  }

  /** Runs a statement over Bolt and returns its rows. */
  async run<Row = Record<string, unknown>>(
    statement: string,
    parameters: Record<string, unknown> = {},
    { graph = 'harbor', as, receipt }: BoltOptions = {},
  ): Promise<Row[]> {
    const driver = as ? this.connect(as) : this.driver;
    const session = driver.session({ database: graph });
    try {
      return (
        await session.run(statement, parameters, receipt ? { metadata: { receipt } } : {})
      ).records.map((record) => record.toObject() as Row);
    } finally {
      await session.close();
      if (as) await driver.close();
    }
  }

  async createUser(
    user: string,
    roles: string[],
    { mustChangePassword = false } = {},
  ): Promise<Credentials> {
    const password = 'correct horse';
    const change = mustChangePassword ? 'REQUIRED' : 'NOT REQUIRED';
    await this.administer(`CREATE USER ${user} SET PASSWORD '${password}' CHANGE ${change}`);
    if (roles.length > 0) await this.administer(`GRANT ROLES ${roles.join(', ')} TO ${user}`);
    return { user, password };
  }

  /** Creates a reader with the role `analyst`, who sees neither `HIDDEN_ORGANISATION` nor any date of birth. */
  async createRestrictedUser(user = 'ana'): Promise<Credentials> {
    await this.administer('CREATE ROLE analyst IF NOT EXISTS');
    await this.administer(
      `DENY TRAVERSE ON GRAPH harbor FOR (o:Organisation) WHERE o.name = '${HIDDEN_ORGANISATION}' TO analyst`,
    );
    await this.administer('DENY READ {born} ON GRAPH harbor NODES Person TO analyst');
    return this.createUser(user, ['reader', 'analyst']);
  }

  /** Kills the server, as a crash would. */
  kill(): Promise<void> {
    return this.process.kill();
  }

  /** Starts the server again, on the same ports and data. */
  async restart(): Promise<void> {
    await this.kill();
    this.process = await serve([
      ...this.args,
      '--listen',
      this.process.bolt,
      '--http-listen',
      this.process.http,
    ]);
  }

  async close(): Promise<void> {
    await this.driver.close();
    await this.kill();
    await rm(this.folder, { recursive: true, force: true });
  }

  private async administer(statement: string): Promise<void> {
    await this.run(statement, {}, { graph: 'system' });
  }

  private connect({ user, password }: Credentials): Driver {
    const options = { useBigInt: true, telemetryDisabled: true };
    return neo4j.driver(`bolt://${this.process.bolt}`, neo4j.auth.basic(user, password), options);
  }
}
