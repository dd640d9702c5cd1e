import { failure, send, setCsrfToken } from './http';

export interface Session {
  user: string;
  loginRequired: boolean;
  mustChangePassword: boolean;
}

export type Credentials = { user: string; password: string } | { token: string } | { code: string };

const PATH = '/console/session';
const listeners = new Set<() => void>();

/** The session of this browser, or undefined if the user has to log in. */
export async function currentSession(): Promise<Session | undefined> {
  const response = await send(PATH, { method: 'GET' });
  if (response.status === 401) return undefined;
  if (!response.ok) throw await failure(response);
  return response.json();
}

/** Wrong credentials give an `ApiError` of the kind `login`. */
export async function logIn(credentials: Credentials): Promise<Session> {
  const response = await send(PATH, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(credentials),
  });
  if (!response.ok) throw await failure(response);
  const { csrfToken, ...session }: Omit<Session, 'loginRequired'> & { csrfToken: string } =
    await response.json();
  setCsrfToken(csrfToken);
  return { loginRequired: true, ...session };
}

export async function logOut(): Promise<void> {
  const response = await send(PATH, { method: 'DELETE' });
  if (!response.ok && response.status !== 401) throw await failure(response);
  setCsrfToken(undefined);
}

/** Calls the listener whenever a query finds that the login has ended. Returns its removal. */
export function onSessionExpired(listener: () => void): () => void {
  listeners.add(listener);
  return () => listeners.delete(listener);
}

export function reportSessionExpired(): void {
  for (const listener of listeners) listener();
}
