import type { JSX } from 'preact';
import { useCallback, useEffect, useState } from 'preact/hooks';
import { keepDraft } from '../access/draft';
import { toApiError } from '../api/errors';
import { forgetRights } from '../api/rights';
import { currentSession, logIn, logOut, onSessionExpired, type Session } from '../api/session';
import { LoadError } from '../ui/LoadError';
import { useLoad } from '../ui/useLoad';
import { ChangePassword } from './ChangePassword';
import { writeDraft } from './draft';
import { Gate } from './Gate';
import { Login } from './Login';
import { Workspace } from './Workspace';

interface Access {
  session?: Session;
  /** Why the user has to log in. */
  reason?: string;
}

async function firstAccess(code: string | undefined): Promise<Access> {
  if (code === undefined) return { session: await currentSession() };
  try {
    return { session: await logIn({ code }) };
  } catch (cause) {
    if (toApiError(cause).kind === 'network') throw cause;
    return {
      session: await currentSession(),
      reason: 'The code in this link has expired or was used already.',
    };
  }
}

/** Shows the console to a user who is logged in, and the forms that lead there to any other. */
export function App({ loginCode }: { loginCode: string | undefined }): JSX.Element | null {
  const first = useLoad(useCallback(() => firstAccess(loginCode), [loginCode]));
  const [later, setLater] = useState<Access>();
  const setAccess = useCallback((next: Access): void => {
    forgetRights();
    setLater(next);
  }, []);
  const access = later ?? first.value;
  const session = access?.session;

  useEffect(() => {
    if (!session) return;
    return onSessionExpired(() =>
      setAccess({ reason: 'Your login has expired. Log in again to continue with your query.' }),
    );
  }, [session, setAccess]);

  async function leave(): Promise<void> {
    await logOut();
    writeDraft(undefined);
    keepDraft(undefined);
    history.replaceState(null, '', location.pathname + location.search);
    setAccess({});
  }

  if (first.error) {
    return (
      <Gate title="No connection">
        <LoadError title="The console cannot start." loaded={first} />
      </Gate>
    );
  }
  if (!access) return null;
  if (!session)
    return <Login reason={access.reason} onSession={(next) => setAccess({ session: next })} />;
  if (session.mustChangePassword) {
    return (
      <ChangePassword
        user={session.user}
        onSession={(next) => setAccess({ session: next })}
        onLogOut={leave}
      />
    );
  }
  return <Workspace session={session} onLogOut={leave} />;
}
