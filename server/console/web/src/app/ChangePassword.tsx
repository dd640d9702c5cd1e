import type { JSX } from 'preact';
import { runQuery } from '../api/query';
import { logIn, type Session } from '../api/session';
import { Button } from '../ui/Button';
import { Field } from '../ui/Field';
import { Notice } from '../ui/Notice';
import { Gate, GateForm } from './Gate';
import { useAction } from './useAction';

interface ChangePasswordProps {
  user: string;
  onSession: (session: Session) => void;
  onLogOut: () => Promise<void>;
}

export function ChangePassword({ user, onSession, onLogOut }: ChangePasswordProps): JSX.Element {
  const action = useAction();

  async function change(field: (name: string) => string): Promise<void> {
    const password = field('new');
    if (password !== field('repeated')) throw new Error('The two new passwords differ.');
    await runQuery({
      graph: 'system',
      statement: 'ALTER CURRENT USER SET PASSWORD FROM $old TO $new',
      parameters: { old: field('old'), new: password },
    });
    // The change has ended the session.
    onSession(await logIn({ user, password }));
  }

  return (
    <Gate title="Choose a new password">
      <p class="muted">The password of {user} must be changed before the account can be used.</p>
      <GateForm onSubmit={(field) => action.perform(() => change(field))}>
        <Field label="Current password">
          <input name="old" type="password" autocomplete="off" required />
        </Field>
        <Field label="New password">
          <input name="new" type="password" autocomplete="new-password" required />
        </Field>
        <Field label="Repeat the new password">
          <input name="repeated" type="password" autocomplete="new-password" required />
        </Field>
        {action.error && <Notice kind="error">{action.error}</Notice>}
        <Button type="submit" variant="primary" aria-disabled={action.isPending}>
          Change the password
        </Button>
        <Button variant="quiet" onClick={() => action.perform(onLogOut)}>
          Log out
        </Button>
      </GateForm>
    </Gate>
  );
}
