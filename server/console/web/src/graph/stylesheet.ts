import type { StylesheetJson } from 'cytoscape';
import { tokenColor } from '../ui/theme';
import type { Mark } from './scene';

/** Each mark has its own sign and line, so that it can be told without its colour. */
const MARKS = {
  added: { token: '--color-success', glyph: 'M12 7v10M7 12h10', border: 'solid', line: 'solid' },
  removed: { token: '--color-danger', glyph: 'M7 12h10', border: 'dashed', line: 'dashed' },
  changed: { token: '--color-warning', glyph: 'M12 7l5 9H7z', border: 'double', line: 'dotted' },
} as const satisfies Record<Mark, unknown>;

const PIN_GLYPH = 'M9 6h6M10 6v5l-2 3h8l-2-3V6M12 14v4';

const LOCK_GLYPH = 'M8 11.5h8v5H8zM9.5 11V9a2.5 2.5 0 0 1 5 0v2';

function glyphImage(path: string, color: string, background = ''): string {
  const svg = `<svg xmlns="http://www.w3.org/2000/svg" width="96" height="96" viewBox="0 0 24 24">${background}<path d="${path}" fill="none" stroke="${color}" stroke-width="2" stroke-linecap="round" stroke-linejoin="round"/></svg>`;
  return `data:image/svg+xml,${encodeURIComponent(svg)}`;
}

/**
 * Gives nodes a glyph in their middle. Held nodes have a padlock on their rim as a second image, so
 * that they can be pinned or compared as well.
 */
function glyphStyles(selector: string, glyph: string): StylesheetJson {
  const [hold, surface] = [tokenColor('--color-hold'), tokenColor('--color-surface')];
  const disc = `<circle cx="12" cy="12" r="11" fill="${hold}" stroke="${surface}" stroke-width="2"/>`;
  return [
    { selector, style: { 'background-image': glyph } },
    {
      selector: `${selector}.held`,
      style: { 'background-image': [glyph, glyphImage(LOCK_GLYPH, surface, disc)] },
    },
  ];
}

/** By how much shapes are enlarged at a zoom, so that they remain visible from afar. */
export function magnificationAt(zoom: number): number {
  if (zoom >= 0.5) return 1;
  if (zoom >= 0.22) return 1.5;
  return zoom >= 0.12 ? 1.8 : 2.1;
}

/** The styles of the canvas in the current theme. Text from the graph reaches them only as data. */
export function stylesheet(magnification: number): StylesheetJson {
  const stroke = magnification ** 1.6;
  const [surface, accent, edge, hold] = [
    tokenColor('--color-surface'),
    tokenColor('--color-accent'),
    tokenColor('--color-edge'),
    tokenColor('--color-hold'),
  ];
  const text = {
    label: 'data(caption)',
    'font-family': getComputedStyle(document.body).fontFamily,
    'text-background-color': surface,
    'text-background-padding': '1.5px',
    'text-background-shape': 'roundrectangle',
    'min-zoomed-font-size': 7,
  } as const;
  return [
    {
      selector: 'node',
      style: {
        ...text,
        width: 34 * magnification,
        height: 34 * magnification,
        'background-color': 'data(color)',
        'background-fit': 'contain',
        'border-width': 2,
        'border-color': surface,
        color: tokenColor('--color-text'),
        'font-size': 12 * magnification ** 0.7,
        'font-weight': 500,
        'text-valign': 'bottom',
        'text-margin-y': 5,
        'text-wrap': 'wrap',
        'text-background-opacity': 0.85,
      },
    },
    {
      selector: 'edge',
      style: {
        ...text,
        width: 1.4 * stroke,
        'curve-style': 'bezier',
        'control-point-step-size': 26,
        'line-color': edge,
        'target-arrow-color': edge,
        'target-arrow-shape': 'triangle',
        'arrow-scale': 0.9 / Math.sqrt(magnification),
        color: tokenColor('--color-text-muted'),
        'font-size': 9,
        'text-rotation': 'autorotate',
        'text-background-opacity': 1,
      },
    },
    {
      selector: 'edge.crowded',
      style: { 'curve-style': 'haystack', 'haystack-radius': 0, label: '' },
    },
    { selector: 'node[?hasCaptionAbove]', style: { 'text-valign': 'top', 'text-margin-y': -5 } },
    {
      selector: 'node.held',
      style: {
        'background-fit': ['contain', 'none'],
        'background-clip': ['node', 'none'],
        'background-image-containment': ['inside', 'over'],
        'background-width': ['auto', '62%'],
        'background-height': ['auto', '62%'],
        'background-position-x': ['50%', '175%'],
        'background-position-y': ['50%', '-15%'],
        'bounds-expansion': 14 * magnification ** 1.4,
      },
    },
    {
      selector: 'edge.held',
      style: {
        width: 2.6 * stroke,
        'line-color': hold,
        'target-arrow-color': hold,
        'source-arrow-color': hold,
        'source-arrow-shape': 'square',
        color: hold,
        'font-weight': 600,
      },
    },
    ...glyphStyles('node', 'none'),
    ...glyphStyles('node.pinned', glyphImage(PIN_GLYPH, '#141a29')),
    { selector: 'edge.unchanged', style: { 'line-opacity': 0.7 } },
    {
      selector: 'node.unchanged',
      style: { 'background-opacity': 0.55, color: tokenColor('--color-text-muted') },
    },
    ...Object.entries(MARKS).flatMap(([mark, { token, glyph, border, line }]): StylesheetJson => {
      const color = tokenColor(token);
      const isRemoved = mark === 'removed';
      return [
        ...glyphStyles(`node.${mark}`, glyphImage(glyph, isRemoved ? color : '#141a29')),
        {
          selector: `node.${mark}`,
          style: {
            width: 38 * magnification ** 1.4,
            height: 38 * magnification ** 1.4,
            'border-width': (border === 'double' ? 6 : 3) * stroke,
            'border-style': border,
            'border-color': color,
            'background-opacity': isRemoved ? 0.25 : 1,
            color,
            'font-weight': 600,
          },
        },
        {
          selector: `edge.${mark}`,
          style: {
            width: 2.6 * stroke,
            'line-style': line,
            'line-color': color,
            'target-arrow-color': color,
            color,
            'font-weight': 600,
            'z-index': 1,
          },
        },
      ];
    }),
    { selector: '.unmatched', style: { opacity: 0.18 } },
    {
      selector: '.selected',
      style: {
        'underlay-color': accent,
        'underlay-opacity': 0.28,
        'underlay-padding': 5 * stroke,
        'z-index': 2,
      },
    },
    {
      selector: 'node.selected',
      style: {
        'underlay-shape': 'ellipse',
        'underlay-padding': 9 * stroke,
        'font-size': 12 * magnification ** 2.8,
        'min-zoomed-font-size': 0,
      },
    },
    { selector: ':active', style: { 'overlay-opacity': 0 } },
  ];
}
