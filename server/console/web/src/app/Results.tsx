import type { JSX } from 'preact';
import { useMemo, useRef, useState } from 'preact/hooks';
import { runsPrivately } from '../api/cypher';
import type { SceneControls } from '../graph/controls';
import type { Drawing } from '../graph/drawing';
import { GraphView } from '../graph/GraphView';
import { elementsIn } from '../graph/scene';
import type { Hold } from '../holds/holds';
import { WithheldNotice } from '../receipts/WithheldNotice';
import { DownloadMenu } from '../results/DownloadMenu';
import { hasPlan, PlanView } from '../results/PlanView';
import { ResultFooter } from '../results/ResultFooter';
import { ResultTable } from '../results/ResultTable';
import { formatInstant } from '../time/instant';
import { Badge } from '../ui/Badge';
import { Button } from '../ui/Button';
import { countOf } from '../ui/format';
import { Icon } from '../ui/Icon';
import { LoadError } from '../ui/LoadError';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { type Tab, TabPanel, Tabs } from '../ui/Tabs';
import type { Loaded } from '../ui/useLoad';
import type { Answer } from './useRunner';
import type { View } from './view';

type TabId = 'graph' | 'table' | 'plan';

const TABS: Tab<TabId>[] = [
  { id: 'graph', label: 'Graph', icon: 'graph' },
  { id: 'table', label: 'Table', icon: 'table' },
  { id: 'plan', label: 'Plan', icon: 'plan' },
];

interface ResultsProps {
  view: Loaded<View | undefined>;
  isBusy: boolean;
  holds: Hold[];
  controls: SceneControls;
}

function firstTab({ result, isRepeatable }: Answer): TabId {
  if (hasPlan(result)) return 'plan';
  const mayHaveElements =
    result.rows.length === 0 ? isRepeatable : elementsIn(result.rows).size > 0;
  return mayHaveElements ? 'graph' : 'table';
}

export function Results({ view: loaded, isBusy, holds, controls }: ResultsProps): JSX.Element {
  const view = loaded.value;
  const answer = view?.answer;
  const drawing = useRef<Drawing | undefined>(undefined);
  const [chosen, setChosen] = useState<{ statement: string | undefined; tab: TabId }>();
  const statement = answer?.question.statement;
  const suggested = useMemo(() => (answer ? firstTab(answer) : 'graph'), [answer]);
  const tab = chosen && chosen.statement === statement ? chosen.tab : suggested;
  const choose = (next: TabId): void => setChosen({ statement, tab: next });
  const picture = (): Promise<Blob> =>
    drawing.current?.toPng() ?? Promise.reject(new Error('No graph is shown.'));

  return (
    <section class="explore-result card" aria-label="Result" aria-busy={isBusy}>
      <div class="explore-bar">
        <Tabs
          name="result"
          label="Form of the result"
          tabs={TABS.filter(({ id }) => id !== 'plan' || (view && hasPlan(view.result)))}
          selected={tab}
          onSelect={choose}
        />
        {isBusy && <Spinner label="Loading the result" />}
        {view?.times.at !== undefined && (tab === 'graph' || answer?.isRepeatable) && (
          <span class="explore-moment">
            <Badge tone="past">
              <Icon name="history" size={13} />
              {formatInstant(view.times.at)}
            </Badge>
          </span>
        )}
        {view && (
          <DownloadMenu
            result={view.result}
            picture={tab === 'graph' && view.scene.elements.size > 0 ? picture : undefined}
          />
        )}
      </div>
      <TabPanel name="result" selected={tab} class="explore-panel">
        <LoadError title="This view cannot be shown." loaded={loaded} />
        {loaded.error && controls.steps.length > 0 && (
          <Notice
            actions={
              <Button isSmall icon="undo" onClick={controls.undo}>
                Undo
              </Button>
            }
          >
            If your last step in the picture caused this, you can take it back.
          </Notice>
        )}
        {view && <TimeNotice view={view} />}
        {view && tab === 'graph' && (
          <>
            <SizeNotice view={view} onShowTable={() => choose('table')} />
            <GraphView
              scene={view.scene}
              source={view.answer}
              reader={view.reader}
              holds={holds}
              controls={controls}
              drawing={drawing}
            />
          </>
        )}
        {view && tab === 'table' && <WithheldNotice result={view.result} />}
        {view && tab === 'table' && (
          <ResultTable
            result={view.result}
            onSelectElement={view.answer.isDiagram ? undefined : ({ id }) => controls.select(id)}
          />
        )}
        {view && tab === 'plan' && <PlanView result={view.result} />}
      </TabPanel>
      {view && <ResultFooter result={view.result} />}
    </section>
  );
}

/** Says so if the result does not simply follow the sliders. */
function TimeNotice({ view: { answer, times } }: { view: View }): JSX.Element | null {
  const { timeClause, isRepeatable, moment } = answer;
  if (timeClause) {
    return <Notice>This query sets its own time. Remove its time clause to use the slider.</Notice>;
  }
  if (
    isRepeatable ||
    (times.at === moment.at && times.validAt === moment.validAt && times.from === undefined)
  )
    return null;
  if (runsPrivately(answer.question.statement)) {
    return (
      <Notice>
        A private query spends budget, so it is not run again. The table keeps its result.
      </Notice>
    );
  }
  return (
    <Notice>
      This statement may change something, so it is not run again. The table keeps its result, and
      the graph shows the elements that it returned as they were at this moment.
    </Notice>
  );
}

function SizeNotice({
  view: { scene, result },
  onShowTable,
}: {
  view: View;
  onShowTable: () => void;
}): JSX.Element | null {
  const { nodes, relationships } = scene.leftOut;
  const parts = [
    nodes > 0 && countOf(nodes, 'node'),
    relationships > 0 && countOf(relationships, 'relationship'),
  ].filter(Boolean);
  const sentences = [
    parts.length > 0 &&
      `The picture leaves out ${scene.isPartlyConnected ? 'at least ' : ''}${parts.join(' and ')}.`,
    result.isTruncated && `Only the first ${countOf(result.rows.length, 'row')} were read.`,
  ].filter(Boolean);
  if (sentences.length === 0) return null;
  const action = (
    <Button isSmall icon="table" onClick={onShowTable}>
      Show the table
    </Button>
  );
  return (
    <Notice kind="warning" actions={action}>
      This is too large to draw in full. {sentences.join(' ')}
    </Notice>
  );
}
