import type { JSX } from 'preact';
import { countOf } from '../ui/format';
import { Notice } from '../ui/Notice';
import { type Hold, periodOf } from './holds';
import './HoldNotice.css';

const BANNER_HOLDS_MAX = 3;

/** Names the holds of an element. */
export function ElementHolds({ holds }: { holds: Hold[] }): JSX.Element | null {
  if (holds.length === 0) return null;
  return (
    <Notice kind="hold" title="This element is under a legal hold.">
      <HoldList holds={holds} />
    </Notice>
  );
}

/** Names the holds that no element is marked for. */
export function GraphHolds({ holds }: { holds: Hold[] }): JSX.Element {
  const unmarked = holds.filter(({ elementIds }) => !elementIds);
  const banners = [
    {
      title: 'The whole graph is under a legal hold.',
      named: unmarked.filter(({ elementCount }) => elementCount === undefined),
    },
    {
      title:
        'Some elements are under a legal hold. They are not marked, because a policy applies to you.',
      named: unmarked.filter(({ elementCount }) => elementCount !== undefined),
    },
  ];
  return (
    <>
      {banners
        .filter(({ named }) => named.length > 0)
        .map(({ title, named }) => (
          <Notice key={title} kind="hold" title={title}>
            <HoldList holds={named.slice(0, BANNER_HOLDS_MAX)} />
            {named.length > BANNER_HOLDS_MAX && (
              <p>
                <code>SHOW HOLDS</code> lists{' '}
                {countOf(named.length - BANNER_HOLDS_MAX, 'more hold')}.
              </p>
            )}
          </Notice>
        ))}
    </>
  );
}

function HoldList({ holds }: { holds: Hold[] }): JSX.Element {
  return (
    <ul class="plain-list hold-list">
      {holds.map((hold) => (
        <li key={hold.id}>
          Hold <code>{hold.id}</code>, case <bdi>{hold.case}</bdi>, authority{' '}
          <bdi>{hold.authority}</bdi>, {periodOf(hold)}
        </li>
      ))}
    </ul>
  );
}
