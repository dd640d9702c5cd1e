import {
  acceptCompletion,
  autocompletion,
  type CompletionSource,
  closeBrackets,
  closeBracketsKeymap,
  closeCompletion,
} from '@codemirror/autocomplete';
import { defaultKeymap, history, historyKeymap } from '@codemirror/commands';
import { bracketMatching } from '@codemirror/language';
import { nextDiagnostic } from '@codemirror/lint';
import { EditorState, type Extension, Prec, type Transaction } from '@codemirror/state';
import { Decoration, EditorView, keymap, placeholder } from '@codemirror/view';
import { suggest, type Vocabulary } from './suggestions';
import { styledTokens } from './syntax';
import { theme } from './theme';

export interface EditorHooks {
  vocabulary: Vocabulary;
  onRun: () => void;
}

export const RUN_KEYS = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘+Enter' : 'Ctrl+Enter';

const highlighting = EditorView.decorations.compute(['doc'], ({ doc }) =>
  Decoration.set(
    styledTokens(doc.toString()).map(({ token, style }) =>
      Decoration.mark({ class: `syntax-${style}` }).range(token.from, token.to),
    ),
  ),
);

const languageData = EditorState.languageData.of(() => [
  {
    closeBrackets: { brackets: ['(', '[', '{', "'", '"', '`'] },
    commentTokens: { line: '//', block: { open: '/*', close: '*/' } },
  },
]);

/**
 * When typing replaces coloured text, Chromium tries to keep the colour in a style attribute, which
 * violates the CSP. The editor therefore makes such a change itself.
 */
export const typingOverSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data, cancelable }, view) {
    if (inputType !== 'insertText' || !data || !cancelable) return false;
    // The editor learns of a new selection by this event, which the browser may not have sent yet.
    document.dispatchEvent(new Event('selectionchange'));
    const { state } = view;
    const { from, to } = state.selection.main;
    if (from === to) return false;
    const insert = (): Transaction =>
      state.update(state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
    const handlers = state.facet(EditorView.inputHandler);
    if (!handlers.some((handler) => handler(view, from, to, data, insert))) view.dispatch(insert());
    return true;
  },
});

/** The behaviour of the editor. `hooks` gives the current ones at each use. */
export function extensions(hooks: () => EditorHooks): Extension {
  const complete: CompletionSource = ({ state, pos, explicit }) => {
    const { from, to, options } = suggest(state.doc.toString(), pos, hooks().vocabulary, explicit);
    const completions = options.map(({ text, ...option }) => ({ ...option, apply: text }));
    return { from, to, options: completions, filter: false };
  };
  const run = (view: EditorView): boolean => {
    closeCompletion(view);
    hooks().onRun();
    return true;
  };
  return [
    Prec.highest(
      keymap.of([
        { key: 'Mod-Enter', run },
        { key: 'Ctrl-Enter', run },
      ]),
    ),
    // Tab is taken only while completions are offered, so it always leads out of the editor.
    keymap.of([
      { key: 'Tab', run: acceptCompletion },
      { key: 'F8', run: nextDiagnostic },
      ...closeBracketsKeymap,
      ...defaultKeymap,
      ...historyKeymap,
    ]),
    history(),
    autocompletion({ override: [complete], icons: false }),
    closeBrackets(),
    bracketMatching(),
    languageData,
    highlighting,
    typingOverSelection,
    theme,
    placeholder(`Write a Cypher query, and run it with ${RUN_KEYS}.`),
    EditorView.lineWrapping,
    // The explicit tab stop tells checkers of accessibility that the keyboard can scroll the text.
    EditorView.contentAttributes.of({ 'aria-label': 'Query', tabindex: '0' }),
  ];
}
