// The editor is in a shadow root, which the page's style sheet does not reach; its variables do.
import { EditorView } from '@codemirror/view';

const wavy = (color: string): Record<string, string> => ({
  backgroundImage: 'none',
  paddingBottom: '0',
  textDecoration: `underline wavy var(${color}) 1px`,
  textDecorationSkipInk: 'none',
  textUnderlineOffset: '3px',
});

export const theme = EditorView.theme({
  '&': { minHeight: 'inherit', maxHeight: '32vh', color: 'var(--color-text)' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { flexGrow: '1', fontFamily: 'var(--font-code)', lineHeight: '20px' },
  '.cm-content': { padding: '14px 0', caretColor: 'var(--color-text)' },
  '.cm-line': { padding: '0 var(--space-2) 0 var(--space-4)' },
  '.cm-placeholder': { color: 'var(--color-text-muted)', fontFamily: 'var(--font-text)' },
  '&.cm-focused .cm-matchingBracket': {
    backgroundColor: 'var(--color-accent-soft)',
    outline: '1px solid var(--color-border-strong)',
  },
  '&.cm-focused .cm-nonmatchingBracket': { backgroundColor: 'transparent' },

  '.syntax-keyword': { color: 'var(--color-syntax-keyword)' },
  '.syntax-string': { color: 'var(--color-syntax-string)' },
  '.syntax-number, .syntax-parameter': { color: 'var(--color-syntax-number)' },
  '.syntax-name': { color: 'var(--color-syntax-name)' },
  '.syntax-comment': { color: 'var(--color-text-muted)', fontStyle: 'italic' },

  '.cm-lintRange-error': wavy('--color-danger'),
  '.cm-lintRange-warning': wavy('--color-warning'),
  '.cm-diagnostic': { maxWidth: 'min(560px, 80vw)', padding: 'var(--space-2) var(--space-3)' },
  '.cm-diagnostic-error': { borderLeft: '3px solid var(--color-danger)' },
  '.cm-diagnostic-warning': { borderLeft: '3px solid var(--color-warning)' },

  '.cm-tooltip': {
    border: '1px solid var(--color-border)',
    borderRadius: 'var(--radius-small)',
    backgroundColor: 'var(--color-surface-raised)',
    boxShadow: 'var(--shadow-raised)',
  },
  '.cm-tooltip.cm-tooltip-autocomplete > ul': {
    minWidth: '240px',
    maxWidth: 'min(420px, 90vw)',
    maxHeight: '244px',
    padding: 'var(--space-1)',
    fontFamily: 'var(--font-code)',
    '& > li': {
      display: 'flex',
      gap: 'var(--space-4)',
      padding: '2px var(--space-2)',
      borderRadius: '4px',
      lineHeight: '20px',
    },
    '& > li[aria-selected]': {
      background: 'var(--color-accent-soft)',
      color: 'var(--color-accent)',
    },
  },
  '.cm-completionLabel': { flex: '1', overflow: 'hidden', textOverflow: 'ellipsis' },
  '.cm-completionDetail': {
    color: 'var(--color-text-muted)',
    font: 'var(--text-small) / 20px var(--font-text)',
  },
  // On a narrow screen the description would cover the list.
  '.cm-completionInfo-left-narrow, .cm-completionInfo-right-narrow': { visibility: 'hidden' },
  '.cm-tooltip.cm-completionInfo': {
    padding: 'var(--space-2) var(--space-3)',
    fontSize: 'var(--text-small)',
  },
});
