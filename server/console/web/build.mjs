// Builds the six files that the server embeds: node build.mjs [--out DIR]
// The same sources and lock file give the same bytes, in any folder.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { build, transform } from 'esbuild';

const ROOT = dirname(fileURLToPath(import.meta.url));
const COMPRESSED_BYTES_MAX = 500_000;
const OUTPUT = { format: 'esm', target: ['es2022', 'chrome111', 'firefox115', 'safari16.4'] };
const BUNDLE = {
  ...OUTPUT,
  absWorkingDir: ROOT,
  bundle: true,
  write: false,
  metafile: true,
  preserveSymlinks: true,
  // The licences are given in full in licenses.txt.
  legalComments: 'none',
  logLevel: 'warning',
};

const read = (...path) => readFileSync(join(ROOT, ...path), 'utf8');

/** Leaves the imports of libraries in the output. Their style sheets are bundled. */
const externalLibraries = {
  name: 'external-libraries',
  setup(plugin) {
    plugin.onResolve({ filter: /^[^./]/ }, ({ path }) =>
      path.endsWith('.css') ? undefined : { path, external: true },
    );
  },
};

/** The pairs of exported and local name in an import clause as esbuild prints it. */
function bindings(clause) {
  const [outside, inside = ''] = clause.split(/[{}]/);
  const parts = (list) => list.split(',').flatMap((part) => part.trim() || []);
  const whole = parts(outside).map((part) =>
    part.startsWith('* as ') ? part.split(' as ') : ['default', part],
  );
  const named = parts(inside).map((part) =>
    part.includes(' as ') ? part.split(' as ') : [part, part],
  );
  return [...whole, ...named];
}

/**
 * Points the imports of a bundle at vendor.js, and gives the source of that file. The source
 * depends only on the set of imported names, so most changes of the console leave it as it is.
 */
function separateLibraries(bundle) {
  const exports = new Set();
  const app = bundle.replace(/^import (?:([^;"]+) from )?"([^"]+)";$/gm, (_, clause, library) => {
    if (clause === undefined) {
      exports.add(`import "${library}";`);
      return 'import "./vendor.js";';
    }
    const imports = bindings(clause).map(([name, local]) => {
      const alias = `${library}/${name}`.replace(/\W/g, '_');
      const exported = name === '*' ? `* as ${alias}` : `{ ${name} as ${alias} }`;
      exports.add(`export ${exported} from "${library}";`);
      return `${alias} as ${local}`;
    });
    return `import { ${imports.join(', ')} } from "./vendor.js";`;
  });
  return { app, vendor: [...exports].sort().join('\n') };
}

/** The folders of the packages that contribute at least one byte to the outputs. */
function bundledPackages(results) {
  const folders = results
    .flatMap((result) => Object.values(result.metafile.outputs))
    .flatMap((output) => Object.entries(output.inputs))
    .filter(([, input]) => input.bytesInOutput > 0)
    .flatMap(([path]) => path.match(/^.*node_modules\/(?:@[^/]+\/)?[^/]+/) ?? []);
  return [...new Set(folders)].sort();
}

/** The text of licenses.txt. scripts/notices.py reads its sections. */
function licences(folders) {
  const sections = folders.map((folder) => {
    const { name, version, license } = JSON.parse(read(folder, 'package.json'));
    const files = readdirSync(join(ROOT, folder)).filter((file) =>
      /^(licen[cs]e|notice)/i.test(file),
    );
    if (files.length === 0 || typeof license !== 'string') {
      throw new Error(`The package ${name} comes without a licence.`);
    }
    const texts = files.sort().map((file) => read(folder, file).replaceAll('\r', '').trim());
    const title = `${name} ${version} (${license})`;
    return ['='.repeat(80), title, '-'.repeat(80), texts.join('\n\n'), ''].join('\n');
  });
  return ['The Retrograph console contains the following libraries.\n', ...sections].join('\n');
}

async function buildFiles() {
  const own = await build({
    ...BUNDLE,
    entryPoints: { app: './src/main.tsx' },
    outdir: 'out',
    plugins: [externalLibraries],
  });
  const text = (suffix) => own.outputFiles.find((file) => file.path.endsWith(suffix)).text;
  const minify = async (code, loader) =>
    (await transform(code, { ...OUTPUT, loader, minify: true })).code;
  const { app, vendor } = separateLibraries(text('.js'));
  const libraries = await build({
    ...BUNDLE,
    stdin: { contents: vendor, resolveDir: ROOT },
    minify: true,
  });
  return {
    'index.html': read('src/index.html'),
    'app.js': await minify(app, 'js'),
    'vendor.js': libraries.outputFiles[0].text,
    'app.css': await minify(text('.css'), 'css'),
    'favicon.svg': read('src/favicon.svg'),
    'licenses.txt': licences(bundledPackages([own, libraries])),
  };
}

const { values } = parseArgs({ options: { out: { type: 'string' } } });
const out = values.out ?? join(ROOT, '../dist');
const files = await buildFiles();
const kilobytes = (bytes) => `${(bytes / 1000).toFixed(1).padStart(7)} KB`;
let total = 0;
mkdirSync(out, { recursive: true });
for (const [name, content] of Object.entries(files)) {
  writeFileSync(join(out, name), content);
  const compressed = gzipSync(content).length;
  total += compressed;
  console.log(
    `${name.padEnd(12)} ${kilobytes(Buffer.byteLength(content))} ${kilobytes(compressed)} compressed`,
  );
}
console.log(`${'total'.padEnd(23)} ${kilobytes(total)} compressed`);
if (total > COMPRESSED_BYTES_MAX) {
  console.error(
    `The console must not exceed ${kilobytes(COMPRESSED_BYTES_MAX).trim()} compressed.`,
  );
  process.exitCode = 1;
}
