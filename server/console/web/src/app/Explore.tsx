import type { JSX } from 'preact';
import { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { runsPrivately } from '../api/cypher';
import { loadSchema } from '../api/schema';
import { QueryEditor } from '../editor/QueryEditor';
import { useAppearance } from '../graph/appearance';
import type { Layout } from '../graph/layout';
import { type GraphElement, isElementId } from '../graph/scene';
import { GraphHolds } from '../holds/HoldNotice';
import { NO_HOLDS } from '../holds/holds';
import { useHolds } from '../holds/useHolds';
import { StartView } from '../start/StartView';
import type { Moment } from '../time/instant';
import { Timeline, type Times } from '../time/Timeline';
import { LoadError } from '../ui/LoadError';
import { assignLabelColors } from '../ui/labelColor';
import { Notice } from '../ui/Notice';
import { useLoad } from '../ui/useLoad';
import {
  type Exploration,
  isSecret,
  NO_QUESTION,
  type Page,
  type Question,
  writeAddress,
} from './address';
import { readDraft, writeDraft } from './draft';
import { Results } from './Results';
import { RunNotice } from './RunNotice';
import { SidePanel } from './SidePanel';
import { type Answer, useRunner } from './useRunner';
import { useSceneControls } from './useSceneControls';
import { useThrottled } from './useThrottled';
import { ViewLoader } from './view';
import './Explore.css';

interface ExploreProps {
  graph: string;
  user: string;
  /** The view keeps its state while another page is shown. */
  page: Page;
  initial: Exploration;
  layout: Layout;
  /** The number of statements that have written. */
  writeCount: number;
  onWrite: () => void;
}

/** While a thumb is dragged, the query is run at most this often. */
const LOAD_MILLISECONDS = 150;
/** Safari refuses more than 100 changes of the address in 30 seconds. */
const ADDRESS_MILLISECONDS = 350;

export function Explore({
  graph,
  user,
  page,
  initial,
  layout,
  writeCount,
  onWrite,
}: ExploreProps): JSX.Element {
  const [typed, setTyped] = useState(() => readDraft(graph, initial.question));
  const [answer, setAnswer] = useState<Answer>();
  const [times, setTimes] = useState(initial.times);
  const changeTimes = useCallback(
    (changed: Times) => setTimes((old) => ({ ...old, ...changed })),
    [],
  );

  const schema = useLoad(
    // A write may have changed the schema.
    useCallback(
      async (signal: AbortSignal) => {
        const loaded = await loadSchema(graph);
        if (!signal.aborted) assignLabelColors(loaded.labels.map(({ name }) => name));
        return loaded;
      },
      [graph, writeCount],
    ),
  );
  // A write whose answer was lost has made a commit too.
  const revision = useMemo(() => ({}), [answer, writeCount]);
  const loadedHolds = useHolds(graph, answer);
  const holds = loadedHolds.lastValue ?? NO_HOLDS;
  const appearance = useAppearance(graph, schema.value?.labels);
  const controls = useSceneControls(initial, appearance, layout);
  const { steps, selectedId } = controls;

  const asked = answer?.question ?? initial.question;
  const runner = useRunner(graph, user, showAnswer, onWrite);
  function showAnswer(next: Answer): void {
    const { statement, parametersText } = next.question;
    if (statement !== asked.statement || parametersText !== asked.parametersText) controls.clear();
    if (next.hasWritten) onWrite();
    setAnswer(next);
  }
  // The query of a link is run once.
  useLayoutEffect(() => {
    if (initial.question.statement) runner.run(initial.question, initial.times, 'link');
  }, []);

  const loader = useMemo(() => answer && new ViewLoader(answer), [answer]);
  const loadedTimes = useThrottled(times, LOAD_MILLISECONDS);
  const view = useLoad(
    useCallback(
      async (signal: AbortSignal) => loader?.load(loadedTimes, steps, signal),
      [loader, loadedTimes, steps],
    ),
  );
  const isBusy = view.isLoading || loadedTimes !== times;

  // The selection stays when it leaves the picture, so that its history can be followed.
  const lastSeen = useRef<GraphElement | undefined>(undefined);
  const drawn = selectedId === undefined ? undefined : view.value?.scene.elements.get(selectedId);
  const element = drawn ?? (lastSeen.current?.id === selectedId ? lastSeen.current : undefined);
  lastSeen.current = element;

  // A statement that writes is not a view to share.
  const question = answer?.hasWritten || isSecret(asked) ? NO_QUESTION : asked;
  const address = useThrottled(
    useMemo(
      () => ({ graph, page, question, times, steps, selectedId }),
      [graph, page, question, times, steps, selectedId],
    ),
    ADDRESS_MILLISECONDS,
  );
  useLayoutEffect(() => writeAddress(address), [address]);
  useEffect(
    () => writeDraft({ graph, addressed: address.question.statement, typed }),
    [graph, address, typed],
  );

  function ask(statement: string): void {
    const next: Question = { ...typed, statement };
    setTyped(next);
    runner.run(next, times, 'user');
  }

  function show(query: Question, { at, validAt }: Moment): void {
    // The editor must not show another query than the one that is running.
    if (runner.isRunning) return;
    setTyped(query);
    setTimes({ at, validAt });
    runner.run(query, { at, validAt }, 'user');
  }

  return (
    <main class="explore" hidden={page !== 'explore'}>
      <h1 class="visually-hidden">Explore {graph}</h1>
      <section class="explore-editor" aria-label="Editor">
        <div class="card">
          <QueryEditor
            graph={graph}
            user={user}
            schema={schema.value}
            text={typed.statement}
            onText={(statement) => setTyped((old) => ({ ...old, statement }))}
            parametersText={typed.parametersText}
            onParametersText={(parametersText) => setTyped((old) => ({ ...old, parametersText }))}
            onRun={() => runner.run(typed, times, 'user')}
            onCancel={runner.cancel}
            isRunning={runner.isRunning}
            error={runner.error}
          />
        </div>
        <RunNotice runner={runner} />
        {runner.isWithheld && (
          <Notice kind="warning" title="The statement in this link was not run.">
            It may{' '}
            {runsPrivately(initial.question.statement)
              ? 'spend privacy budget'
              : 'change something'}
            . Read it, and run it yourself if you trust it.
          </Notice>
        )}
        <GraphHolds holds={holds} />
        {/* The other parts of the page already report a lost connection or login. */}
        {loadedHolds.error?.kind === 'query' && (
          <LoadError title="The legal holds cannot be read." loaded={loadedHolds} />
        )}
      </section>
      {answer ? (
        <Results view={view} isBusy={isBusy} holds={holds} controls={controls} />
      ) : (
        <section class="explore-result card" aria-label="Start">
          <LoadError title="The schema cannot be read." loaded={schema} />
          {!schema.error && <StartView graph={graph} schema={schema.value} onAsk={ask} />}
        </section>
      )}
      <Timeline
        graph={graph}
        revision={revision}
        times={times}
        holds={holds}
        selection={
          selectedId === undefined || !isElementId(selectedId)
            ? undefined
            : { id: selectedId, caption: element ? appearance.captionOf(element) : selectedId }
        }
        isBusy={isBusy}
        onChange={changeTimes}
      />
      <SidePanel
        graph={graph}
        view={view.value}
        moment={times}
        isComparing={times.from !== undefined}
        element={element}
        holds={holds}
        controls={controls}
        onGoTo={(at) => changeTimes({ at })}
        onShow={show}
      />
    </main>
  );
}
