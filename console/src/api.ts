// Calls of the member that served the page: etcd's API and cairn's Inspect service, both as JSON.
import { signal } from "@preact/signals";

/** Int64 is a number as JSON has it: a string, which is missing for 0. */
export type Int64 = string | undefined;
export const num = (n: Int64): number => Number(n ?? 0);

// The codes of gRPC: cancelled, unknown, deadline exceeded, internal and unavailable.
const outageCodes = [1, 2, 4, 13, 14];
const refusalsWithSuchCodes = [
  "etcdserver: no leader",
  "etcdserver: unhealthy cluster",
  "raft proposal dropped",
  "cairn: this member cannot serve now, try another one: ",
  "there is no connection available",
];
const reads =
  /^(cairn\/v1\/(inspect\/|limits\/list)|v3\/(kv\/range|auth\/\w+\/(get|list))|ui\/(queue\/count|undo\/(runs|preview)))/;

/** codeOfStatus is for an answer without a code of gRPC. Below 500, HTTP has refused the request. */
const codeOfStatus = (status: number) => (status === 404 ? 12 : status >= 502 ? 14 : status >= 500 ? 2 : 9);

export class CallError extends Error {
  /** The request could change nothing. An action often reads before it asks its question. */
  ofRead = false;

  constructor(
    message: string,
    readonly code: number, // of gRPC
    readonly fromMember = false, // not from a proxy, and not for a missing answer
  ) {
    super(message);
  }
  get signedOut() {
    return this.code === 16 || /user name is empty|invalid auth token|auth: revision/.test(this.message);
  }
  get denied() {
    return this.code === 7;
  }
  /** The member does not know the call: it is older, or it is an etcd. */
  get unknown() {
    return this.code === 12;
  }
  /** The response does not fit into the memory of the member. A smaller page may. */
  get tooLarge() {
    return this.code === 8 && this.message.includes("read them in pages");
  }
  get notFound() {
    return this.code === 5;
  }
  get timedOut() {
    return this.code === 4;
  }
  get unreachable() {
    return this.code === 14;
  }
  /**
   * No answer tells what became of the request: a change may have been made. Each other error is a refusal. This is
   * the rule of OutcomeUnknown in internal/wire/retry.
   */
  get unanswered() {
    if (this.ofRead) return false;
    if (this.fromMember && refusalsWithSuchCodes.some((words) => this.message.startsWith(words))) return false;
    return outageCodes.includes(this.code) || this.message.includes("its answer is not known any more");
  }
}

const tokenName = "cairn-token";
export const token = signal(sessionStorage.getItem(tokenName) ?? "");
/** True while the member refuses calls without a user. */
export const needsLogin = signal(false);

export function setToken(value: string): void {
  token.value = value;
  if (value) sessionStorage.setItem(tokenName, value);
  else sessionStorage.removeItem(tokenName);
}

const answerWithin = 15_000;

const limited = (signal?: AbortSignal, within = answerWithin) =>
  AbortSignal.any([AbortSignal.timeout(within), ...(signal ? [signal] : [])]);

/** The token with which each response was asked for. */
const tokenOf = new WeakMap<Response, string>();

let clockOffset = 0; // milliseconds

/** memberSeconds is the Unix time on the clock of the member, which may differ from that of the browser. */
export const memberSeconds = () => Math.floor((Date.now() + clockOffset) / 1000);

async function request(path: string, init: RequestInit): Promise<Response> {
  const headers: Record<string, string> = { "Content-Type": "application/json" };
  const sent = token.value;
  if (sent) headers.Authorization = sent;
  try {
    const r = await fetch(`../${path}`, {
      credentials: "same-origin",
      cache: "no-store",
      ...init,
      headers: { ...headers, ...(init.headers as object) },
    });
    tokenOf.set(r, sent);
    clockOffset = Date.parse(r.headers.get("Date") ?? "") - Date.now() || 0;
    return r;
  } catch (e) {
    return noAnswer(e as Error);
  }
}

function noAnswer(e: Error): never {
  if (e.name === "AbortError") throw e; // the page no longer needs the answer
  throw new CallError("the member does not answer", 14);
}

/** A connection can also end within the body. */
const bodyOf = async <T>(r: Response): Promise<T> => JSON.parse(await r.text().catch(noAnswer));

async function failure(r: Response): Promise<CallError> {
  const text = await r.text().catch(noAnswer);
  let error = new CallError(text.trim() || r.statusText, codeOfStatus(r.status));
  try {
    const body = JSON.parse(text);
    error = new CallError(body.message ?? text, body.code ?? error.code, typeof body.code === "number");
  } catch {
    // Not JSON: a proxy answered, or a page of the member.
  }
  // The response to a call from before the sign-in says nothing about the new token.
  if (error.signedOut && tokenOf.get(r) === token.value) needsLogin.value = true;
  return error;
}

/** call sends one request to a path such as "v3/kv/range". */
export async function call<T>(path: string, body: object = {}, signal?: AbortSignal, within?: number): Promise<T> {
  try {
    const r = await request(path, { method: "POST", body: JSON.stringify(body), signal: limited(signal, within) });
    if (!r.ok) throw await failure(r);
    return await bodyOf(r);
  } catch (e) {
    if (e instanceof CallError) e.ofRead = reads.test(path);
    throw e;
  }
}

/** callWith is call with one more header. */
export async function callWith<T>(header: string, value: string, path: string, body: object = {}): Promise<T> {
  const r = await request(path, {
    method: "POST",
    body: JSON.stringify(body),
    headers: { [header]: value },
    signal: limited(),
  });
  if (!r.ok) throw await failure(r);
  return bodyOf(r);
}

export const inspect = <T>(method: string, body: object = {}, signal?: AbortSignal): Promise<T> =>
  call<T>(`cairn/v1/inspect/${method}`, body, signal);

/** stream calls a method with many answers, and gives each one to take. */
export async function stream<T>(method: string, body: object, signal: AbortSignal, take: (part: T) => void) {
  const r = await request(`cairn/v1/inspect/${method}`, { method: "POST", body: JSON.stringify(body), signal });
  if (!r.ok) throw await failure(r);
  const reader = r.body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    const lines = (rest + (value ?? "")).split("\n");
    rest = done ? "" : lines.pop()!;
    for (const line of lines) if (line) take(result<T>(line));
    if (done) return;
  }
}

function result<T>(line: string): T {
  const part = JSON.parse(line);
  if (part.error) throw new CallError(part.error.message, part.error.code, true);
  return part.result;
}

/** follow is stream over a WebSocket. It is for long streams: a browser has only 6 other connections for all its tabs. */
export function follow<T>(method: string, body: object, signal: AbortSignal, take: (part: T) => void): Promise<void> {
  const url = new URL(`../cairn/v1/inspect/${method}`, location.href.split("#")[0]);
  url.protocol = url.protocol.replace("http", "ws");
  return new Promise((ended, failed) => {
    // A browser can set no header here. The server takes the token as the name of a protocol.
    const ws = new WebSocket(url, token.value ? ["Bearer", token.value] : []);
    // Browsers warn of a WebSocket that is closed before it is open.
    signal.addEventListener("abort", () => ws.readyState === WebSocket.OPEN && ws.close());
    ws.onopen = () => (signal.aborted ? ws.close() : ws.send(JSON.stringify(body)));
    ws.onerror = () => failed(new CallError("the member does not answer", 14));
    ws.onclose = () => ended();
    ws.onmessage = (e) => {
      try {
        take(result<T>(e.data));
      } catch (error) {
        failed(error);
        ws.close();
      }
    };
  });
}

/** v2 calls the v2 API, which has its own form of errors. */
export async function v2<T>(path: string, init: RequestInit = {}, signal?: AbortSignal): Promise<T> {
  const r = await request(`v2/${path}`, { ...init, signal: limited(signal) });
  if (r.ok) return bodyOf(r);
  const text = await r.text();
  const code = r.status >= 500 ? 14 : r.status === 401 ? 7 : 9;
  try {
    const { message, cause } = JSON.parse(text);
    throw new CallError(cause ? `${message}: ${cause}` : message, r.status === 404 ? 5 : code);
  } catch (e) {
    throw e instanceof CallError ? e : new CallError(text || r.statusText, r.status === 404 ? 12 : code);
  }
}

/** lacksLeader needs no user. */
export async function lacksLeader(signal: AbortSignal): Promise<boolean> {
  const r = await request("health?exclude=NOSPACE&exclude=CORRUPT", { signal: limited(signal) });
  return (await bodyOf<{ reason?: string }>(r)).reason === "RAFT NO LEADER";
}

export const signIn = (name: string, password: string) =>
  beginSession(() => call("v3/auth/authenticate", { name, password }));

/** The header shows that a script of this page asks, and not a form of another site. */
export const signInWithCertificate = () =>
  beginSession(() => callWith("Cairn-Sign-In", "certificate", "cairn/v1/session/certificate"));

async function beginSession(login: () => Promise<{ token: string }>): Promise<void> {
  const answer = await login();
  setToken(answer.token);
  needsLogin.value = false;
}

const signOutWithin = 3000; // the tab is empty until then

/** endToken returns whether the members refuse the token from now on. The call outlives its tab. */
export async function endToken(): Promise<boolean> {
  const init = { method: "POST", keepalive: true, signal: limited(undefined, signOutWithin) };
  const r = await request("cairn/v1/session/end", init).catch(() => undefined);
  return r?.status === 204 || r?.status === 401;
}
