// The captions and colours of elements. The user's choices are stored for each graph.
import { useMemo, useState } from 'preact/hooks';
import { readStored, writeStored } from '../api/storage';
import { formatValue, type GraphNode } from '../api/values';
import { labelColor } from '../ui/labelColor';
import type { GraphElement } from './scene';

export interface LabelStyle {
  color?: string;
  captionKey?: string;
}

export interface Appearance {
  styleOf(label: string): LabelStyle;
  setStyle(label: string, style: LabelStyle): void;
  colorOfLabel(label: string | undefined): string;
  colorOf(node: GraphNode): string;
  captionOf(element: GraphElement): string;
}

const CAPTION_KEYS = [/^name$/i, /^title$/i, /^(label|caption)$/i, /name$/i, /^id$/i];
const CAPTION_LENGTH_MAX = 120;

/** Shortens a text to a number of characters, and puts it on one line. */
export function shorten(text: string, lengthMax: number): string {
  const characters = [...text.slice(0, 2 * lengthMax + 2).replace(/\s+/g, ' ')];
  return characters.length > lengthMax
    ? `${characters.slice(0, lengthMax - 1).join('')}…`
    : characters.join('');
}

function defaultCaptionKey({ properties }: GraphNode): string | undefined {
  const keys = [...properties.keys()].sort();
  const named = CAPTION_KEYS.flatMap((pattern) => keys.filter((key) => pattern.test(key)));
  return named[0] ?? keys.find((key) => typeof properties.get(key) === 'string') ?? keys[0];
}

function readStyles(storageKey: string): Map<string, LabelStyle> {
  try {
    return new Map(JSON.parse(readStored(storageKey) ?? '[]'));
  } catch {
    return new Map();
  }
}

/** `labels` are those of the schema, from which the default colours follow. */
export function useAppearance(graph: string, labels: unknown): Appearance {
  const storageKey = `retrograph.styles.${graph}`;
  const [styles, setStyles] = useState(() => readStyles(storageKey));
  // The result of labelColor depends on the labels.
  return useMemo(() => {
    const styleOf = (label: string | undefined): LabelStyle =>
      label === undefined ? {} : (styles.get(label) ?? {});
    const chosen = (node: GraphNode, part: keyof LabelStyle): string | undefined =>
      node.labels.map((label) => styleOf(label)[part]).find((choice) => choice !== undefined);
    return {
      styleOf,
      setStyle(label, style) {
        const next = new Map(styles).set(label, style);
        writeStored(storageKey, JSON.stringify([...next]));
        setStyles(next);
      },
      colorOfLabel: (label) => styleOf(label).color ?? labelColor(label),
      colorOf: (node) => chosen(node, 'color') ?? labelColor(node.labels[0]),
      captionOf(element) {
        if (element.kind === 'relationship') return element.type;
        const key = chosen(element, 'captionKey') ?? defaultCaptionKey(element);
        const value = key === undefined ? undefined : element.properties.get(key);
        // A number alone says too little.
        const prefix =
          typeof value === 'bigint' && element.labels[0] ? `${element.labels[0]} ` : '';
        return shorten(prefix + formatValue(value ?? ''), CAPTION_LENGTH_MAX) || element.id;
      },
    };
  }, [storageKey, styles, labels]);
}
