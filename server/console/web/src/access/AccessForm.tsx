import type { Diagnostic } from '@codemirror/lint';
import type { EditorView } from '@codemirror/view';
import type { JSX } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { toApiError } from '../api/errors';
import { count } from '../overview/cells';
import { PanelFrame } from '../overview/PanelCard';
import { useTask } from '../receipts/useTask';
import { Button } from '../ui/Button';
import { countOf } from '../ui/format';
import { Notice } from '../ui/Notice';
import { Spinner } from '../ui/Spinner';
import { applyPlan, exportRules, lineOf, type Plan, planFile } from './access';
import { Confirmation } from './Confirmation';
import { keepDraft, keptDraft } from './draft';
import { FileEditor } from './FileEditor';
import { PlanView, summarise } from './PlanView';

/** What the last preview or application of a file has led to. */
interface Outcome {
  file: string;
  plan?: Plan;
  /** Whether the live rules are no longer those from which the edits began. */
  isBehind?: boolean;
  problem?: { title: string; message: string };
  success?: string;
}

async function preview(file: string, base: string, signal: AbortSignal): Promise<Outcome> {
  try {
    const plan = await planFile(file, signal);
    const isBehind = plan.changes.length > 0 && (await exportRules(signal)) !== base;
    const problem = { title: 'This file cannot be applied.', message: plan.obstacle };
    return { file, plan, isBehind, problem: plan.obstacle ? problem : undefined };
  } catch (error) {
    return { file, problem: { title: 'There is no preview.', message: toApiError(error).message } };
  }
}

async function apply(plan: Plan): Promise<Outcome> {
  const { file } = plan;
  try {
    const { changes, version } = await applyPlan(plan);
    return {
      file,
      success: `Applied ${countOf(Number(changes), 'change')} as version ${count(version)} of system.`,
    };
  } catch (cause) {
    const { kind, message } = toApiError(cause);
    const title =
      kind === 'network'
        ? 'It is not known whether the file was applied.'
        : 'The server reports an error.';
    return { file, problem: { title, message } };
  }
}

export function AccessForm({ user, live }: { user: string; live: string }): JSX.Element {
  const [draft, setDraft] = useState(() => keptDraft(user) ?? { user, base: live, file: live });
  const [outcome, setOutcome] = useState<Outcome>();
  const [question, setQuestion] = useState<'apply' | 'reload'>();
  const [isApplying, setApplying] = useState(false);
  const reading = useTask();
  const view = useRef<EditorView>(null);
  useLayoutEffect(() => keepDraft(draft), [draft]);

  const { plan, problem, success } = outcome ?? {};
  const isCurrent = outcome?.file === draft.file;
  const isBusy = reading.isRunning || isApplying;
  const mayApply =
    plan !== undefined && plan.changes.length > 0 && !problem && isCurrent && !isBusy;
  const line = useMemo(
    () => (problem && isCurrent ? lineOf(problem.message, draft.file) : undefined),
    [problem, isCurrent],
  );
  const diagnostics = useMemo<Diagnostic[]>(
    () =>
      line && problem
        ? [{ from: line.from, to: line.to, severity: 'error', message: problem.message }]
        : [],
    [line, problem],
  );

  function edit(file: string): void {
    setDraft((old) => ({ ...old, file }));
    setQuestion(undefined);
  }

  function startPreview(): void {
    if (isApplying) return;
    setQuestion(undefined);
    // The editor may be a keystroke ahead of the last rendering.
    const file = view.current?.state.doc.toString() ?? draft.file;
    reading.run((signal) => preview(file, draft.base, signal), setOutcome);
  }

  function reload(): void {
    setQuestion(undefined);
    reading.run(exportRules, (file) => {
      setDraft({ user, base: file, file });
      setOutcome(undefined);
    });
  }

  async function startApplying(confirmed: Plan): Promise<void> {
    setQuestion(undefined);
    setApplying(true);
    const applied = await apply(confirmed);
    if (applied.success) {
      // The user may have left the page, or taken away their own right to read the rules.
      if (keptDraft(user)?.file === confirmed.file) keepDraft(undefined);
      const base = await exportRules().catch(() => confirmed.file);
      setDraft((old) => ({ user, base, file: old.file === confirmed.file ? base : old.file }));
    }
    setOutcome(applied);
    setApplying(false);
  }

  function goToLine(): void {
    view.current?.dispatch({ selection: { anchor: line?.from ?? 0 }, scrollIntoView: true });
    view.current?.focus();
  }

  const cancel = (): void => setQuestion(undefined);
  return (
    <>
      <PanelFrame title="Rules" icon="shield">
        <FileEditor
          text={draft.file}
          diagnostics={diagnostics}
          view={view}
          onText={edit}
          onPreview={startPreview}
        />
        <div class="access-actions">
          <Button variant="primary" disabled={isApplying} onClick={startPreview}>
            Preview
          </Button>
          <Button disabled={!mayApply} onClick={() => setQuestion('apply')}>
            Apply
          </Button>
          {isBusy && <Spinner label={isApplying ? 'Applying the file' : 'Asking the server'} />}
          <span class="muted" role="status">
            {!plan && 'A preview changes nothing.'}
            {plan &&
              !isCurrent &&
              'The text has changed since the preview. Preview it again to apply it.'}
          </span>
          <Button
            variant="quiet"
            icon="refresh"
            disabled={isApplying}
            onClick={() => (draft.file === draft.base ? reload() : setQuestion('reload'))}
          >
            Load the live rules
          </Button>
        </div>
      </PanelFrame>
      {question === 'reload' && (
        <Confirmation
          title="Discard your edits?"
          verb="Discard them"
          onConfirm={reload}
          onCancel={cancel}
        >
          The editor will show the rules that hold now.
        </Confirmation>
      )}
      {question === 'apply' && mayApply && (
        <Confirmation
          title={`Apply ${countOf(plan.changes.length, 'change')}?`}
          verb="Apply now"
          onConfirm={() => startApplying(plan)}
          onCancel={cancel}
        >
          They take effect at once, in one commit. {summarise(plan)}
        </Confirmation>
      )}
      {reading.error && (
        <Notice kind="error" title="The rules cannot be loaded.">
          {reading.error}
        </Notice>
      )}
      {problem && (
        <Notice
          kind="error"
          title={problem.title}
          actions={
            line && (
              <Button isSmall onClick={goToLine}>
                Go to line {line.number}
              </Button>
            )
          }
        >
          <span class="access-message">{problem.message}</span>
        </Notice>
      )}
      {success && <Notice kind="success">{success}</Notice>}
      {outcome?.isBehind && (
        <Notice kind="warning" title="The live rules have changed since you loaded them.">
          Applying this file would undo what it lacks. Look for changes below that are not yours.
        </Notice>
      )}
      {plan && <PlanView plan={plan} />}
    </>
  );
}
