import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { HoldSign } from '../holds/HoldSign';
import { Button } from '../ui/Button';
import { Field } from '../ui/Field';
import { formatCount } from '../ui/format';
import type { Appearance } from './appearance';
import { MarkSign } from './MarkSign';
import { Dot } from './Swatch';
import { nodesOf, type Scene } from './scene';
import './Legend.css';

interface LegendProps {
  scene: Scene;
  appearance: Appearance;
}

/** The labels in the picture and its marks. A label opens the choice of its colour and caption. */
export function Legend({
  scene,
  appearance,
  heldCount,
}: LegendProps & { heldCount: number }): JSX.Element {
  const [edited, setEdited] = useState<string>();
  const counts = new Map<string, number>();
  for (const label of nodesOf(scene)
    .flatMap(({ labels }) => labels)
    .sort())
    counts.set(label, (counts.get(label) ?? 0) + 1);
  const marks = [...scene.marks.values()];
  return (
    <section class="legend" aria-label="Legend">
      <div class="legend-labels">
        {[...counts].map(([label, count]) => (
          <button
            key={label}
            type="button"
            title="Choose the colour and the caption"
            aria-expanded={label === edited}
            onClick={() => setEdited(label === edited ? undefined : label)}
          >
            <Dot color={appearance.colorOfLabel(label)} />
            <span class="truncate">{label}</span> <span class="muted">{formatCount(count)}</span>
          </button>
        ))}
      </div>
      {edited !== undefined && counts.has(edited) && (
        <StyleEditor
          label={edited}
          scene={scene}
          appearance={appearance}
          onClose={() => setEdited(undefined)}
        />
      )}
      {heldCount > 0 && (
        <p class="legend-held">
          <HoldSign />
          {formatCount(heldCount)} held
        </p>
      )}
      {scene.before && (
        <p class="legend-marks" role="status">
          {(['added', 'removed', 'changed'] as const).map((mark) => (
            <span key={mark}>
              <MarkSign mark={mark} />
              {formatCount(marks.filter((each) => each === mark).length)} {mark}
            </span>
          ))}
        </p>
      )}
    </section>
  );
}

function StyleEditor({
  label,
  scene,
  appearance,
  onClose,
}: LegendProps & { label: string; onClose: () => void }): JSX.Element {
  const style = appearance.styleOf(label);
  const nodes = nodesOf(scene).filter(({ labels }) => labels.includes(label));
  const keys = new Set(nodes.flatMap(({ properties }) => [...properties.keys()]));
  if (style.captionKey !== undefined) keys.add(style.captionKey);
  return (
    <fieldset
      class="legend-editor card"
      aria-label={`Style of ${label}`}
      onKeyDown={(event) => event.key === 'Escape' && onClose()}
    >
      <Field label="Colour">
        <input
          type="color"
          value={appearance.colorOfLabel(label)}
          onChange={(event) =>
            appearance.setStyle(label, { ...style, color: event.currentTarget.value })
          }
        />
      </Field>
      <Field label="Caption">
        <select
          value={style.captionKey ?? ''}
          onChange={(event) =>
            appearance.setStyle(label, {
              ...style,
              captionKey: event.currentTarget.value || undefined,
            })
          }
        >
          <option value="">Automatic</option>
          {[...keys].sort().map((key) => (
            <option key={key} value={key}>
              {key}
            </option>
          ))}
        </select>
      </Field>
      <Button onClick={() => appearance.setStyle(label, {})}>Reset</Button>
      <Button variant="quiet" icon="close" label="Close" onClick={onClose} />
    </fieldset>
  );
}
