import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { type Credentials, logIn, type Session } from '../api/session';
import { Button } from '../ui/Button';
import { Field } from '../ui/Field';
import { Notice } from '../ui/Notice';
import { type Tab, Tabs } from '../ui/Tabs';
import { Gate, GateForm } from './Gate';
import { useAction } from './useAction';

type Method = 'password' | 'token' | 'code';

const METHODS: Tab<Method>[] = [
  { id: 'password', label: 'Account' },
  { id: 'token', label: 'API key' },
  { id: 'code', label: 'One-time code' },
];

interface LoginProps {
  reason: string | undefined;
  onSession: (session: Session) => void;
}

export function Login({ reason, onSession }: LoginProps): JSX.Element {
  const [method, setMethod] = useState<Method>('password');
  const action = useAction();

  function submit(field: (name: string) => string): void {
    const credentials: Record<Method, Credentials> = {
      password: { user: field('user').trim(), password: field('password') },
      token: { token: field('token').trim() },
      code: { code: field('code').trim() },
    };
    action.perform(async () => onSession(await logIn(credentials[method])));
  }

  return (
    <Gate title="Log in">
      {reason && <Notice kind="warning">{reason}</Notice>}
      <Tabs
        name="login"
        label="Way to log in"
        tabs={METHODS}
        selected={method}
        onSelect={setMethod}
      />
      <div role="tabpanel" id="login-panel" aria-labelledby={`login-tab-${method}`}>
        <GateForm key={method} onSubmit={submit}>
          {method === 'password' && (
            <>
              <Field label="User">
                <input
                  name="user"
                  autocomplete="username"
                  autocapitalize="off"
                  spellcheck={false}
                  required
                />
              </Field>
              <Field label="Password">
                <input name="password" type="password" autocomplete="current-password" required />
              </Field>
            </>
          )}
          {method === 'token' && (
            <Field label="Key or bearer token">
              <input name="token" type="password" autocomplete="off" required />
            </Field>
          )}
          {method === 'code' && (
            <>
              <Field label="Code">
                <input name="code" autocomplete="one-time-code" spellcheck={false} required />
              </Field>
              <p class="muted">
                The code is at the end of the address that <code>retrograph console</code> prints.
              </p>
            </>
          )}
          {action.error && <Notice kind="error">{action.error}</Notice>}
          <Button type="submit" variant="primary" aria-disabled={action.isPending}>
            Log in
          </Button>
        </GateForm>
      </div>
    </Gate>
  );
}
