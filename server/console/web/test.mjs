// Runs tests/*.test.ts, one file after the other: npm test [-- NAME… [--OPTION=VALUE…]]
// A name selects the files whose names contain it. Options go to Node's test runner.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const ROOT = dirname(fileURLToPath(import.meta.url));
const options = process.argv.slice(2).filter((argument) => argument.startsWith('--'));
const names = process.argv.slice(2).filter((argument) => !argument.startsWith('--'));
const files = readdirSync(join(ROOT, 'tests'))
  .filter((file) => file.endsWith('.test.ts'))
  .filter((file) => names.length === 0 || names.some((name) => file.includes(name)))
  .sort();
if (files.length === 0) {
  console.error(`No test file matches "${names.join(' ')}".`);
  process.exit(2);
}

// Each run has a folder of its own, from which Node finds the installed packages.
const cache = join(ROOT, 'node_modules/.cache');
mkdirSync(cache, { recursive: true });
const outdir = mkdtempSync(join(cache, 'tests-'));
try {
  await build({
    absWorkingDir: ROOT,
    entryPoints: files.map((file) => `tests/${file}`),
    outdir,
    outExtension: { '.js': '.mjs' },
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    target: 'node26',
    sourcemap: 'inline',
    loader: { '.css': 'empty' },
  });
  const runner = ['--enable-source-maps', '--test', '--test-concurrency=1', '--test-reporter=spec'];
  const built = files.map((file) => join(outdir, file.replace(/\.ts$/, '.mjs')));
  const { status } = spawnSync(process.execPath, [...runner, ...options, ...built], {
    cwd: ROOT,
    stdio: 'inherit',
  });
  process.exitCode = status ?? 1;
} finally {
  rmSync(outdir, { recursive: true, force: true });
}
