/** A refusal by the console's server. The status is 0 if there was no response. */
export class ApiError extends Error {
  readonly status: number;
  /** The status, or the more specific code of the registry. */
  readonly code: number;

  constructor(status: number, message: string, code = status) {
    super(message);
    this.status = status;
    this.code = code;
  }

  /** The same request may succeed later. */
  get mayPass() {
    return this.status === 0 || this.status >= 500;
  }
}

/** Stands for the result of a refresh that is taking too long. */
export class Overdue extends Error {
  constructor() {
    super('The response is taking longer than usual.');
  }
}

/** The end of a change that may or may not have been made. */
export class UnknownOutcome extends ApiError {
  /** Allows the change to be sent again. */
  dismiss = () => {};
}

export async function refusalOf(response: Response) {
  const refusal = (await response.json().catch(() => null)) as { message?: string; error_code?: number } | null;
  return new ApiError(response.status, refusal?.message ?? `HTTP status ${response.status}`, refusal?.error_code);
}
