// The state in the URL. All but the graph is in the fragment, which browsers do not send to servers or proxies.
import { mayHoldSecret } from '../api/cypher';
import { EXPANSION_SIZE, type Step } from '../graph/scene';
import { parseInstant, toOptionalIso } from '../time/instant';
import type { Times } from '../time/Timeline';

const PAGES = ['explore', 'views', 'overview', 'access', 'usage'] as const;

export type Page = (typeof PAGES)[number];

/** A query as it is typed. */
export interface Question {
  statement: string;
  parametersText: string;
}

export interface Exploration {
  question: Question;
  times: Times;
  steps: Step[];
  selectedId: string | undefined;
}

export interface Address extends Exploration {
  graph: string | undefined;
  page: Page;
}

export const NO_QUESTION: Question = { statement: '', parametersText: '' };

export function isSecret({ statement, parametersText }: Question): boolean {
  return mayHoldSecret(statement) || mayHoldSecret(parametersText);
}

/** Removes the one-time code from the URL and returns it. */
export function takeLoginCode(): string | undefined {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const code = fragment.get('code');
  if (code === null) return undefined;
  fragment.delete('code');
  const url = new URL(location.href);
  url.hash = fragment.toString();
  history.replaceState(null, '', url);
  return code;
}

/** Parts that are malformed are ignored. */
export function readAddress(): Address {
  const fragment = new URLSearchParams(location.hash.slice(1));
  const [at, from, validAt] = ['at', 'from', 'valid'].map((key) =>
    parseInstant(fragment.get(key) ?? ''),
  );
  return {
    graph: new URLSearchParams(location.search).get('graph') || undefined,
    page: PAGES.find((page) => page === fragment.get('view')) ?? 'explore',
    question: {
      statement: fragment.get('query') ?? '',
      parametersText: fragment.get('parameters') ?? '',
    },
    times: { at, from: from !== undefined && from <= (at ?? from) ? from : undefined, validAt },
    steps: (fragment.get('steps') ?? '').split(' ').flatMap(parseStep),
    selectedId: /^[nr]:\d+$/.exec(fragment.get('select') ?? '')?.[0],
  };
}

/** A new query gets an entry in the browser's history. Other changes replace the current entry. */
export function writeAddress({ graph, page, question, times, steps, selectedId }: Address): void {
  const { statement, parametersText } = isSecret(question) ? NO_QUESTION : question;
  const parts = Object.entries({
    view: page === 'explore' ? undefined : page,
    query: statement,
    parameters: parametersText,
    from: toOptionalIso(times.from),
    at: toOptionalIso(times.at),
    valid: toOptionalIso(times.validAt),
    steps: statement && steps.map(formatStep).join(' '),
    select: statement && selectedId,
  }).filter((part): part is [string, string] => Boolean(part[1]));
  const url = new URL(location.href);
  url.search = graph === undefined ? '' : new URLSearchParams({ graph }).toString();
  url.hash = new URLSearchParams(parts).toString().replaceAll('%3A', ':');
  if (url.href === location.href) return;
  const old = readAddress();
  if (old.question.statement === statement && old.page === page)
    history.replaceState(null, '', url);
  else history.pushState(null, '', url);
}

/** Makes the address that of a graph with no query. */
export function openGraph(graph: string): void {
  history.pushState(null, '', `?${new URLSearchParams({ graph })}`);
}

function formatStep(step: Step): string {
  if (step.kind === 'connect') return step.kind;
  return step.kind === 'expand' ? `expand.${step.id}.${step.limit}` : `${step.kind}.${step.id}`;
}

function parseStep(text: string): Step[] {
  if (text === 'connect') return [{ kind: 'connect' }];
  const [, kind, id = '', limit] = /^(\w+)\.([nr]:\d+)(?:\.(\d{1,4}))?$/.exec(text) ?? [];
  if (kind === 'expand') return [{ kind, id, limit: Number(limit) || EXPANSION_SIZE }];
  return kind === 'add' || kind === 'hide' ? [{ kind, id }] : [];
}
