import { ApiError, type ServerError } from './errors';
import { readStored, writeStored } from './storage';

const CSRF_KEY = 'retrograph.csrfToken';

export function setCsrfToken(token: string | undefined): void {
  writeStored(CSRF_KEY, token);
}

/** Sends a request with the session's cookie and CSRF token. Any status counts as an answer. */
export async function send(
  path: string,
  init: Omit<RequestInit, 'headers'> & { headers?: Record<string, string> },
): Promise<Response> {
  const headers = { ...init.headers, 'X-CSRF-Token': readStored(CSRF_KEY) ?? '' };
  try {
    return await fetch(path, { ...init, headers, cache: 'no-store' });
  } catch {
    throw interruption(init.signal, 'The server cannot be reached.');
  }
}

/** The error for a request that was cancelled, or else has lost its connection. */
export function interruption(signal: AbortSignal | null | undefined, message: string): ApiError {
  return signal?.aborted
    ? new ApiError('cancelled', '', 'The query was cancelled.')
    : new ApiError('network', '', message);
}

/** The error of a response that is not a success. A proxy may have sent it instead of the server. */
export async function failure(response: Response): Promise<ApiError> {
  const body: { errors?: ServerError[]; _body?: ServerError[] } | null = await response
    .json()
    .catch(() => null);
  const error = (body?.errors ?? body?._body)?.[0];
  const message = error?.message ?? `The server answered with HTTP status ${response.status}.`;
  const kind = response.status === 401 ? 'login' : error ? 'query' : 'network';
  return new ApiError(kind, error?.code ?? '', message, error?.position);
}
