// Follows an answer through time. Every query here is in read mode.
import { type QueryResult, runQuery } from '../api/query';
import { buildFrame } from '../graph/frame';
import { Reader } from '../graph/reader';
import {
  asDiagramElement,
  elementsIn,
  type Frame,
  type Scene,
  type Step,
  sceneOf,
} from '../graph/scene';
import { type Moment, toOptionalIso } from '../time/instant';
import type { Times } from '../time/Timeline';
import type { Answer } from './useRunner';

/** What the tabs and the side panel show. Its parts always belong to the same times. */
export interface View {
  answer: Answer;
  times: Times;
  result: QueryResult;
  scene: Scene;
  reader: Reader;
}

interface Snapshot {
  reader: Reader;
  result?: QueryResult;
}

function keyOf({ at, validAt }: Moment): string {
  return `${at} ${validAt}`;
}

export class ViewLoader {
  /** What has been read at the one or two moments on screen. */
  private snapshots = new Map<string, Snapshot>();

  constructor(private readonly answer: Answer) {
    this.snapshotAt(answer.moment).result = answer.result;
  }

  async load(wanted: Times, steps: Step[], signal: AbortSignal): Promise<View> {
    const { answer } = this;
    const { from, ...moment }: Times = answer.timeClause ? {} : wanted;
    const earlier = from === undefined ? undefined : { ...moment, at: from };
    const keys = [moment, earlier ?? moment].map(keyOf);
    this.snapshots = new Map([...this.snapshots].filter(([key]) => keys.includes(key)));
    const [shown, compared] = await Promise.all([
      this.frameAt(moment, steps, signal),
      earlier && this.frameAt(earlier, steps, signal),
    ]);
    const { result, reader, frame } = shown;
    return {
      answer,
      times: { ...moment, from },
      result,
      reader,
      scene: sceneOf(frame, compared?.frame),
    };
  }

  private snapshotAt(moment: Moment): Snapshot {
    const { graph, parameters } = this.answer.result.request;
    const { timeClause } = this.answer;
    const snapshot = this.snapshots.get(keyOf(moment)) ?? {
      reader: new Reader({ graph, parameters, timeClause, ...metadataOf(moment) }),
    };
    this.snapshots.set(keyOf(moment), snapshot);
    return snapshot;
  }

  private async frameAt(
    moment: Moment,
    steps: Step[],
    signal: AbortSignal,
  ): Promise<Required<Snapshot> & { frame: Frame }> {
    const { answer } = this;
    const snapshot = this.snapshotAt(moment);
    const { reader } = snapshot;
    if (answer.isRepeatable) {
      snapshot.result ??= await runQuery({
        ...answer.result.request,
        ...metadataOf(moment),
        readOnly: true,
        signal,
      });
    }
    const result = snapshot.result ?? answer.result;
    const returned = elementsIn(result.rows);
    if (answer.isDiagram) {
      const diagram = [...returned.values()].map(asDiagramElement);
      return { result, reader, frame: await buildFrame(diagram, steps, reader, signal) };
    }
    // The elements of a statement that is not run again are looked up, to show them as they were at the moment.
    const isCurrent = snapshot.result !== undefined && !answer.hasWritten;
    const elements = isCurrent
      ? [...returned.values()]
      : await reader.elements([...returned.keys()], signal);
    return { result, reader, frame: await buildFrame(elements, steps, reader, signal) };
  }
}

function metadataOf({ at, validAt }: Moment): {
  asOf: string | undefined;
  validAt: string | undefined;
} {
  return { asOf: toOptionalIso(at), validAt: toOptionalIso(validAt) };
}
