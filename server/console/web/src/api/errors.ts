/** A place in a statement. `offset` and `length` count code points; `offset` starts at 0. */
export interface Position {
  line: number;
  column: number;
  offset: number;
  length?: number;
}

/** An error as the server sends it. */
export interface ServerError {
  code: string;
  message: string;
  position?: Position;
}

export type ErrorKind = 'query' | 'login' | 'network' | 'cancelled';

export class ApiError extends Error {
  override readonly name = 'ApiError';

  /** `code` is Neo4j's status code, or empty if the error does not come from the server. */
  constructor(
    readonly kind: ErrorKind,
    readonly code: string,
    message: string,
    readonly position?: Position,
  ) {
    super(message);
  }
}

/** The error to report for anything that a request has thrown. */
export function toApiError(cause: unknown): ApiError {
  if (cause instanceof ApiError) return cause;
  return new ApiError('query', '', cause instanceof Error ? cause.message : String(cause));
}

export function isForbidden(error: unknown): error is ApiError {
  return error instanceof ApiError && error.code.endsWith('.Forbidden');
}
