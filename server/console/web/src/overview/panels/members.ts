import { isTagged } from '../../api/values';
import { countOf } from '../../ui/format';
import { bytes, code, count, name, state, text } from '../cells';
import type { Panel, Row, Source } from '../panel';

export const members: Panel = {
  title: 'Members',
  icon: 'server',
  columns: [
    { title: 'Member', cell: (row) => name(row.id) },
    { title: 'State', cell: (row) => state(stateOf(row)) },
    { title: 'Role', cell: (row) => text(row.role) },
    { title: 'Bolt address', cell: (row) => code(row.bolt) },
    { title: 'Cluster address', cell: (row) => code(row.address) },
    { title: 'Region', cell: (row) => text(row.region) },
    { title: 'Release', cell: (row) => text(row.version) },
    {
      title: 'Clock ahead',
      kind: 'number',
      cell: (row) => count(row.clockOffsetMs) && `${count(row.clockOffsetMs)} ms`,
    },
    { title: 'Behind', kind: 'text', cell: lag },
  ],
  empty: 'The server reports no members.',
  forbidden: 'Only administrators can see the members.',
  needs: 'admin',
  async load(source) {
    const rows = (await source.hasProcedure('cluster.members'))
      ? await source.ask('CALL cluster.members()', ['admin'])
      : await singleServer(source);
    const load = await source.askIfAllowed('CALL server.load()', ['read']);
    return { rows, notes: load.map(describeLoad) };
  },
};

async function singleServer(source: Source): Promise<Row[]> {
  const servers = await source.ask('SHOW SERVERS YIELD address AS bolt, version', ['admin']);
  return servers.map((server) => ({
    ...server,
    id: location.host,
    isUp: true,
    role: 'single server',
  }));
}

function stateOf(member: Row): string {
  if (!member.isUp) return 'down';
  return member.isDrained ? 'drained' : 'up';
}

function lag({ behind }: Row): string {
  if (!isTagged(behind) || behind.kind !== 'map') return '';
  return Array.from(
    behind.entries,
    ([graph, versions]) => `${countOf(Number(versions), 'version')} of ${graph}`,
  ).join(', ');
}

function describeLoad(load: Row): string {
  return `Queries on this server: ${count(load.running)} running and ${count(load.waiting)} waiting, with ${bytes(load.memoryBytes)} of ${bytes(load.memoryBytesMax)} of memory.`;
}
