import { countOf, formatCount } from '../../ui/format';
import { code, epochOf, name, progress, state, text, time } from '../cells';
import type { Panel, Row, Source } from '../panel';

const COMMITS_SEARCHED = 10_000;

/** Short transactions are left out, among them those of the overview itself. */
const TRANSACTIONS = `SHOW TRANSACTIONS YIELD transactionId, database, username, currentQuery, startTime, status, elapsedTime
  WHERE elapsedTime.seconds >= 1
  RETURN 'transaction' AS kind, transactionId AS job, database AS graph, toLower(status) AS state,
    username AS user, startTime AS started, currentQuery AS query`;

const INDEX_BUILDS = `SHOW INDEXES YIELD name, state, populationPercent, failureMessage WHERE state <> 'ONLINE'
  RETURN 'index' AS kind, name AS job, CASE state WHEN 'FAILED' THEN 'failed' ELSE 'running' END AS state,
    populationPercent AS done, 100 AS total, failureMessage AS remark`;

/** The steps of an import are its commits. */
const IMPORTS = `CALL graph.commits(null, null, ${COMMITS_SEARCHED}) YIELD time, actor, actorName, commit
  WHERE commit.job IS NOT NULL
  RETURN 'import' AS kind, commit.job AS job, min(time) AS started, max(time) AS lastStep,
    count(*) AS steps, collect(DISTINCT coalesce(actorName, actor)) AS users`;

export const jobs: Panel = {
  title: 'Jobs',
  icon: 'clock',
  columns: [
    { title: 'Job', cell: (row) => name(row.job) },
    { title: 'Kind', cell: (row) => text(row.kind) },
    { title: 'Graph', cell: (row) => text(row.graph) },
    { title: 'State', cell: (row) => state(row.state) },
    { title: 'Progress', cell: (row) => row.state !== 'complete' && progress(row.done, row.total) },
    { title: 'User', cell: author },
    { title: 'Started', cell: (row) => time(row.started) },
    { title: 'Details', kind: 'text', cell: (row) => code(row.query) || details(row) },
  ],
  empty: 'There are no imports, exports, verifications, index builds or long transactions.',
  forbidden: 'You may not see jobs.',
  async load(source) {
    const transactions = await source.askIfAllowed(TRANSACTIONS, ['read']);
    const { rows, notes } = await source.fromEachGraph('Jobs', (graph) => jobsOf(graph, source));
    const scope = `Transactions are listed after their first second, and imports if they wrote one of a graph’s last ${formatCount(COMMITS_SEARCHED)} commits.`;
    return { rows: [...transactions, ...rows].sort(byUrgency), notes: [...notes, scope] };
  },
};

async function jobsOf(graph: string, source: Source): Promise<Row[]> {
  const recorded = await source.askIfAllowed('CALL graph.jobs()', ['read'], graph);
  // A build appears in the ledger only after its first step, and only to some users.
  const isRecorded = (build: Row): boolean =>
    recorded.some(
      (job) => job.kind === 'index' && job.subject === build.job && job.state === build.state,
    );
  const builds = (await source.askIfAllowed(INDEX_BUILDS, ['read'], graph)).filter(
    (build) => !isRecorded(build),
  );
  return [...recorded, ...builds, ...(await source.askIfAllowed(IMPORTS, ['read-past'], graph))];
}

/** Running jobs come first, and then the latest. */
function byUrgency(left: Row, right: Row): number {
  const running = Number(right.state === 'running') - Number(left.state === 'running');
  return running || (epochOf(right.started) || 0) - (epochOf(left.started) || 0);
}

/** An import may assert another author for each of its commits. */
function author({ user, users }: Row): string {
  return Array.isArray(users) && users.length > 1
    ? countOf(users.length, 'user')
    : text(user ?? users);
}

function details(job: Row): string {
  if (job.kind !== 'import') return text(job.remark);
  return `${countOf(Number(job.steps), 'commit')}, the last at ${time(job.lastStep)}`;
}
