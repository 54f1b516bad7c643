// The changes of a queue. The member makes them with the code of "cairn queue", in the name of the user.
import { call } from "../api.ts";
import { type Bytes, fromText, reveal, show, toBase64 } from "../bytes.ts";
import { editing, mayWrite, mayWriteBelow } from "../cluster.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { whyNotChanged } from "../parts/form.tsx";
import { pt } from "./texts.ts";
import type { Task } from "./view.ts";

/** keyOf returns the key that has the value of a task. As in package keylayout. */
export const keyOf = (queue: Bytes, { id, state }: Task): Bytes =>
  `${queue}${state === "failed" ? ".failed" : ""}/${id}`;

/** textOf leaves out the line end that "cairn queue add" appends. */
export const textOf = ({ text = "" }: Task): string => reveal(text.replace(/\n$/, ""));

// JSON has this character in the place of a byte that is no text. Such a name is that of another queue.
const replaced = fromText("\ufffd");

export const mayPause = (queue: Bytes) =>
  editing.value && !queue.includes(replaced) && mayWriteBelow(`${queue}.taken/`);

export const mayRetry = (queue: Bytes, task: Task) =>
  task.state === "failed" && mayPause(queue) && mayWrite(keyOf(queue, task)) && mayWrite(`${queue}/${task.id}`);

/** change returns false if somebody else was faster. */
async function change(route: string, queue: Bytes, id?: string): Promise<boolean> {
  return (await call<{ changed: boolean }>(`ui/queue/${route}`, { queue: toBase64(queue), id })).changed;
}

export async function pause(queue: Bytes): Promise<void> {
  if (!(await ask(pt.pauseQ(show(queue)), pt.pauseText, pt.pause))) return;
  tell((await change("pause", queue)) ? pt.isPaused : pt.wasPaused);
}

export async function resume(queue: Bytes): Promise<void> {
  if (!(await ask(pt.resumeQ(show(queue)), pt.resumeText, pt.resume))) return;
  tell((await change("resume", queue)) ? pt.isResumed : pt.wasNotPaused);
}

export async function retry(queue: Bytes, tasks: Task[]): Promise<void> {
  const title = tasks.length === 1 ? pt.retryOneQ(tasks[0].id) : pt.retryQ(tasks.length);
  const which = tasks.length === 1 && tasks[0].text ? `${textOf(tasks[0])} · ` : "";
  if (!(await ask(title, `${which}${pt.ofQueue(show(queue))} ${pt.retryText}`, pt.retry))) return;
  let [moved, gone, failure] = [0, 0, ""];
  try {
    for (const { id } of tasks) {
      if (await change("retry", queue, id)) moved++;
      else gone++;
      tell(pt.retrying(moved + gone, tasks.length));
    }
  } catch (e) {
    failure = whyNotChanged(e);
  }
  const sentences = [moved > 0 && pt.putBack(moved), gone > 0 && pt.notAside(gone), failure];
  tell(sentences.filter(Boolean).join(" "), undefined, moved < tasks.length);
}

interface Contents {
  tasks: number;
  failed: number;
  taken: number;
  others: number;
}

/** contentsOf fails with notFound if there is no such queue. */
export const contentsOf = (queue: Bytes, signal?: AbortSignal) =>
  call<Contents>("ui/queue/count", { queue: toBase64(queue) }, signal);

export const mayRemove = (queue: Bytes) =>
  mayPause(queue) && mayWriteBelow(`${queue}/`) && mayWriteBelow(`${queue}.failed/`);

export async function remove(queue: Bytes): Promise<void> {
  const { tasks, failed, taken, others } = await contentsOf(queue);
  const text = [
    pt.removeQueueText(tasks, failed),
    taken > 0 && pt.workersGoOn(taken),
    others > 0 && pt.othersStay(others),
  ];
  if (!(await ask(pt.removeQueueQ(show(queue)), text.filter(Boolean).join(" "), pt.remove, true))) return;
  const gone = await call<Contents>("ui/queue/remove", { queue: toBase64(queue) });
  tell(pt.queueRemoved(gone.tasks + gone.failed));
}
