import type { JSX } from 'preact';
import { useCallback, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Question } from '../app/address';
import { useTask } from '../receipts/useTask';
import type { Moment } from '../time/instant';
import { Button } from '../ui/Button';
import { countOf } from '../ui/format';
import { LoadError } from '../ui/LoadError';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { useLoad } from '../ui/useLoad';
import { askQuestion, listWordings, momentOf, queryFor, type Reply } from './copilot';
import { ReplyView } from './ReplyView';
import './AskPanel.css';

interface AskPanelProps {
  graph: string;
  moment: Moment;
  /** The wordings are read only while the panel is shown. */
  isShown: boolean;
  /** Changes whenever a statement has run, which may have defined a question. */
  revision: unknown;
  /** Runs a query in the main view, at a moment. */
  onShow: (query: Question, moment: Moment) => void;
}

const HINTS_MAX = 12;

/** The question box. An answer leaves a receipt, so a move of the slider does not ask again. */
export function AskPanel({ graph, moment, isShown, revision, onShow }: AskPanelProps): JSX.Element {
  const [text, setText] = useState('');
  const [reply, setReply] = useState<Reply>();
  const input = useRef<HTMLInputElement>(null);
  const asking = useTask();
  const showing = useTask();
  const wordings = useLoad(
    useCallback(
      async (signal: AbortSignal) => (isShown ? listWordings(graph, signal) : undefined),
      [graph, isShown, revision],
    ),
  );

  // The placeholder of a chosen wording is selected, so that typing replaces it.
  const [hint, setHint] = useState<{ wording: string }>();
  useLayoutEffect(() => {
    if (!hint) return;
    const found = /\{[^{}]*\}/.exec(hint.wording);
    const start = found?.index ?? hint.wording.length;
    input.current?.focus();
    input.current?.setSelectionRange(start, start + (found?.[0].length ?? 0));
  }, [hint]);

  function choose(wording: string): void {
    setText(wording);
    setHint({ wording });
  }

  function ask(question: string): void {
    setReply(undefined);
    asking.run((signal) => askQuestion(graph, question, moment, signal), setReply);
  }

  function submit(event: Event): void {
    event.preventDefault();
    if (text.trim() === '') input.current?.focus();
    else ask(text);
  }

  function show(shown: Reply, ids: string[]): void {
    showing.run(
      (signal) => momentOf(graph, shown, signal),
      (found) => onShow(queryFor(ids), found),
    );
  }

  return (
    <div class="ask-panel">
      <form class="ask-form" onSubmit={submit}>
        <input
          ref={input}
          aria-label="Question"
          placeholder="Ask a question"
          autocomplete="off"
          value={text}
          onInput={(event) => setText(event.currentTarget.value)}
        />
        {asking.isRunning && <Spinner label="Asking" />}
        <Button type="submit" variant="primary">
          Ask
        </Button>
      </form>
      {asking.error && (
        <Notice kind="error" title="The question could not be asked.">
          {asking.error}
        </Notice>
      )}
      {reply && (reply.moment.at !== moment.at || reply.moment.validAt !== moment.validAt) && (
        <Notice
          actions={
            <Button isSmall icon="refresh" onClick={() => ask(reply.question)}>
              Ask again
            </Button>
          }
        >
          The slider has moved since you asked.
        </Notice>
      )}
      {showing.error && (
        <Notice kind="error" title="The graph cannot be shown as it was when you asked.">
          {showing.error}
        </Notice>
      )}
      {reply && <ReplyView graph={graph} reply={reply} onShow={(ids) => show(reply, ids)} />}
      <LoadError title="The wordings cannot be read." loaded={wordings} />
      {wordings.value && <Hints wordings={wordings.value} onChoose={choose} />}
    </div>
  );
}

function Hints({
  wordings,
  onChoose,
}: {
  wordings: string[];
  onChoose: (wording: string) => void;
}): JSX.Element {
  const [isWhole, setWhole] = useState(false);
  if (wordings.length === 0) {
    return (
      <p class="muted">
        This graph has no questions yet. Define one with{' '}
        <code>CALL copilot.define(name, wordings, query)</code>.
      </p>
    );
  }
  return (
    <section class="ask-section" aria-label="Wordings">
      <h2 class="eyebrow">You can ask</h2>
      <ul class="plain-list ask-hints">
        {(isWhole ? wordings : wordings.slice(0, HINTS_MAX)).map((wording) => (
          <li key={wording}>
            <button type="button" onClick={() => onChoose(wording)}>
              {wording}
            </button>
          </li>
        ))}
      </ul>
      {wordings.length > HINTS_MAX && (
        <Button variant="quiet" isSmall onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'Show fewer' : `Show all ${countOf(wordings.length, 'wording')}`}
        </Button>
      )}
    </section>
  );
}
