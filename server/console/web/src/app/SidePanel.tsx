import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { AskPanel } from '../ask/AskPanel';
import { ChangesPanel } from '../changes/ChangesPanel';
import type { SceneControls } from '../graph/controls';
import { Details } from '../graph/Details';
import { elementsIn, type GraphElement } from '../graph/scene';
import type { Hold } from '../holds/holds';
import { ReceiptPanel } from '../receipts/ReceiptPanel';
import type { Instant, Moment } from '../time/instant';
import { EmptyState } from '../ui/EmptyState';
import { type Tab, TabPanel, Tabs } from '../ui/Tabs';
import type { Question } from './address';
import type { View } from './view';

type TabId = 'details' | 'changes' | 'ask' | 'receipt';

const TABS: Tab<TabId>[] = [
  { id: 'details', label: 'Details', icon: 'info' },
  { id: 'changes', label: 'Changes', icon: 'history' },
  { id: 'ask', label: 'Ask', icon: 'search' },
  { id: 'receipt', label: 'Receipt', icon: 'receipt' },
];

interface SidePanelProps {
  graph: string;
  view: View | undefined;
  /** Where the sliders are. */
  moment: Moment;
  isComparing: boolean;
  element: GraphElement | undefined;
  holds: Hold[];
  controls: SceneControls;
  onGoTo: (at: Instant) => void;
  onShow: (query: Question, moment: Moment) => void;
}

export function SidePanel({
  graph,
  view,
  moment,
  isComparing,
  element,
  holds,
  controls,
  onGoTo,
  onShow,
}: SidePanelProps): JSX.Element {
  const [tab, setTab] = useState<TabId>('details');
  useLayoutEffect(() => {
    if (isComparing) setTab('changes');
  }, [isComparing]);

  // The table can select an element that is hidden in the picture, or did not fit into it.
  const { selectedId } = controls;
  const isUndrawn = view && selectedId !== undefined && !view.scene.elements.has(selectedId);
  const returned =
    isUndrawn && view.answer.isRepeatable
      ? elementsIn(view.result.rows).get(selectedId)
      : undefined;

  return (
    <aside class="explore-side card" aria-label="Inspector">
      <div class="explore-bar">
        <Tabs name="side" label="Inspector" tabs={TABS} selected={tab} onSelect={setTab} />
      </div>
      <TabPanel name="side" selected={tab} class="explore-side-panel">
        {!view && tab === 'details' && (
          <EmptyState icon="graph" title="Run a query to begin">
            Then select a node or a relationship to see its properties, and move the slider to see
            the result as it was.
          </EmptyState>
        )}
        {!view && tab === 'changes' && (
          <EmptyState icon="history" title="Run a query to begin">
            This tab then shows who changed the elements of the result, when, and from which source.
          </EmptyState>
        )}
        {view && tab === 'details' && (
          <Details
            scene={view.scene}
            element={returned ?? element}
            holds={holds}
            isInResult={returned !== undefined}
            controls={controls}
          />
        )}
        {view && tab === 'changes' && (
          <ChangesPanel
            graph={graph}
            scene={view.scene}
            times={view.times}
            element={returned ?? element}
            controls={controls}
            onGoTo={onGoTo}
          />
        )}
        {/* These panels keep their answer and their receipt while another tab is shown. */}
        <div hidden={tab !== 'ask'}>
          <AskPanel
            graph={graph}
            moment={moment}
            isShown={tab === 'ask'}
            revision={view?.answer}
            onShow={onShow}
          />
        </div>
        <div hidden={tab !== 'receipt'}>
          <ReceiptPanel graph={graph} result={view?.result} />
        </div>
      </TabPanel>
    </aside>
  );
}
