// The changes of a service: a drain mark, the record of a lost instance, and the end of a halt.
import { call } from "../api.ts";
import { type Bytes, fromText, reveal, toBase64 } from "../bytes.ts";
import { mayReadAll } from "../cluster.ts";
import { deleteKey, getKey, noKey, putKey } from "../kv.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import { pt } from "./texts.ts";
import { askServices, type Instance, type Service } from "./view.ts";

// These keys are those of the packages roster and keylayout.
export const recordRoot = ".cairn/instances/";
export const recordsOf = (service: Service): Bytes => fromText(`${recordRoot}${service.name}/`);
export const recordOf = (service: Service, instance: Instance): Bytes =>
  recordsOf(service) + fromText(instance.address);
export const aliveKeyOf = (service: Service, instance: Instance): Bytes => `${recordOf(service, instance)}/alive`;
export const stateKeyOf = (service: Service): Bytes => `${recordsOf(service)}rollout`;
export const markOf = (service: Service, instance: Instance): Bytes =>
  fromText(`${service.name}/${instance.address}/drained`);

/** isLast asks for the whole service: the filter of the page may hide other instances, and so may a permission. */
async function isLast({ name }: Service, instance: Instance): Promise<boolean> {
  const prefix = fromText(`${name}/`);
  const whole = (await askServices(prefix)).services.find((s) => s.name === name);
  const serves = (other: Instance) => other.listed && !other.mark && other.address !== instance.address;
  return instance.listed && mayReadAll(prefix) && !!whole && !whole.omitted && !whole.instances.some(serves);
}

export async function drain(service: Service, instance: Instance): Promise<void> {
  const last = await isLast(service, instance);
  const text = (
    <>
      <p>{pt.ofService(reveal(service.name))}</p>
      <p>{pt.drainText}</p>
      {last && <p class="bad">{pt.lastInstance}</p>}
    </>
  );
  if (!(await ask(pt.drainQ(reveal(instance.address)), text, pt.drain, last))) return;
  await putKey(noKey(markOf(service, instance)), ""); // a mark that exists is as good
  tell(t.done);
}

export async function restore(address: string, mark: Bytes): Promise<void> {
  if (!(await ask(pt.restoreInstanceQ(reveal(address)), pt.restoreInstanceText, pt.restoreInstance))) return;
  const outcome = await deleteKey(await getKey(mark));
  if (outcome.now?.modified) tell(t.changedMeanwhile, undefined, true);
  else tell(t.done);
}

export async function removeInstance(service: Service, instance: Instance): Promise<void> {
  // Each start writes the record. So the deletion fails if the instance comes back after these reads.
  const record = await getKey(recordOf(service, instance));
  if ((await getKey(aliveKeyOf(service, instance))).modified) return tell(pt.instanceIsBack, undefined, true);
  const title = pt.removeInstanceQ(reveal(instance.address), reveal(service.name));
  if (!(await ask(title, pt.removeInstanceText(reveal(instance.machine ?? "")), pt.remove, true))) return;
  if ((await deleteKey(record)).now?.modified) tell(pt.instanceIsBack, undefined, true);
  else tell(t.done);
}

export async function retryRollout({ name }: Service, why: string): Promise<void> {
  const text = (
    <>
      <p>{why}</p>
      <p>{pt.retryRolloutText}</p>
    </>
  );
  if (!(await ask(pt.retryRolloutQ(reveal(name)), text, pt.retry))) return;
  const { changed } = await call<{ changed: boolean }>("ui/rollout/retry", { service: toBase64(fromText(name)) });
  tell(changed ? pt.rolloutGoesOn : pt.wasNotHalted);
}
